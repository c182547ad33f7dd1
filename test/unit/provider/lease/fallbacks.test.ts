import assert from "node:assert/strict";
import fc from "fast-check";
import { attemptMark, type Fallback, fallbackMark } from "../../../../provider/model/fallback";
import type { Node } from "../../../../provider/model/node";
import {
  type FallbackSources,
  hasOvercome,
  isOpen,
  readAttempt,
  readFallback,
  readMarks,
  standingFallbacks,
} from "../../../../provider/lease/fallbacks";
import type { MarkedNode } from "../../../../provider/lease/lease-record";
import { buildNode, buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { fallbackOf, imageOf, nextImage, withFallbacks } from "../plan/fallbacks/fallbacks-builder";
import { buildMarkedNode } from "./build-record";

const name = "demo-worker-1";
const foreignId = "cd".repeat(32);
const foreign = { id: foreignId, factory: undefined };
const gvisor = [{ name: "gvisor", version: "1" }];
const silent = { name, address: "10.5.1.2", role: undefined, reason: "silent" };

describe("standingFallbacks", () => {
  const namesOf = (...given: Parameters<typeof standingFallbacks>) =>
    standingFallbacks(...given).map(({ node }) => node);

  it("are those of the marks, of the state and of records, by name", () => {
    const marked = withFallbacks(buildSnapshot(), fallbackOf("demo-worker-2"));
    const fallback = JSON.stringify(fallbackOf("demo-control-plane-1"));
    const recorded = [buildMarkedNode({ node: "demo-control-plane-1", fallback })];
    const standing = standingFallbacks(marked, { stored: [fallbackOf(name)], recorded });
    assert.deepEqual(standing, [
      { ...fallbackOf("demo-control-plane-1"), isHint: true },
      fallbackOf(name),
      fallbackOf("demo-worker-2"),
    ]);
  });

  it("believe the mark before the state, and the state before a record", () => {
    const [first, second, third] = ["1.13.1", "1.13.2", "1.13.3"].map((version) =>
      fallbackOf(name, { image: imageOf(version) }),
    );
    assert.ok(first && second && third);
    const sources = {
      stored: [second],
      recorded: [buildMarkedNode({ fallback: JSON.stringify(third) })],
    };
    const marked = withFallbacks(buildSnapshot(), first);
    assert.deepEqual(standingFallbacks(marked, sources), [first]);
    assert.deepEqual(standingFallbacks(buildSnapshot(), sources), [second]);
  });

  it("end when the node runs what it fell back from", () => {
    const there = withNode(buildSnapshot(), name, { talosVersion: "1.13.0" });
    assert.deepEqual(namesOf(there, { stored: [fallbackOf(name)] }), []);
    assert.deepEqual(namesOf(withFallbacks(there, fallbackOf(name))), []);
  });

  it("are none where the node is still in the boot that it was told to leave", () => {
    const { bootId } = buildNode({ role: "worker", number: 1 });
    const unseen = fallbackOf(name, { kind: "not-back", bootId });
    const stands = (fallback: Fallback, snapshot = buildSnapshot()) =>
      namesOf(snapshot, { stored: [fallback] }).length === 1;
    assert.equal(stands(unseen), false);
    assert.equal(stands({ ...unseen, bootId: "gone" }), true);
    assert.equal(stands({ ...unseen, kind: "old-slot" }), true);
    const untold = withNode(buildSnapshot(), name, { bootId: "" });
    assert.equal(stands({ ...unseen, bootId: "" }, untold), true);
  });

  it("end when the node left the cluster, and not while it does not answer", () => {
    const gone = { ...buildSnapshot(), nodes: [] };
    const recorded = [buildMarkedNode({ fallback: JSON.stringify(fallbackOf(name)) })];
    for (const sources of [{ stored: [fallbackOf(name)] }, { recorded }] as FallbackSources[]) {
      assert.deepEqual(namesOf(gone, sources), []);
      assert.deepEqual(namesOf({ ...gone, unreadable: [silent] }, sources), [name]);
    }
  });
});

describe("what only the record of a run tells of a node", () => {
  const told = { kind: "old-slot", image: nextImage, bootId: "boot-7" };
  const attemptOf = (image: string) => JSON.stringify({ image, bootId: "before" });
  const fellBack = { fallback: JSON.stringify(told) };
  const tried = { attempt: attemptOf(nextImage) };
  const from = (facts: object) => ({
    fallback: JSON.stringify({ ...told, from: "1.12.0", ...facts }),
  });
  const elsewhere: Partial<Node> = { talosVersion: "1.13.2" };

  type Case = readonly [string, Partial<MarkedNode>, Partial<Node>, string | undefined, boolean];
  const cases: readonly Case[] = [
    ["a fallback whose mark is gone", fellBack, {}, "boot-7", true],
    ["an attempt that fell back unseen", tried, {}, "after", true],
    ["an attempt that has not booted yet", tried, { bootId: "before" }, undefined, true],
    ["an attempt that was booted", tried, { talosVersion: "1.13.0" }, undefined, false],
    ["a fallback that was overcome", fellBack, { talosVersion: "1.13.0" }, undefined, false],
    [
      "a fallback before an attempt that was booted",
      { ...fellBack, attempt: attemptOf(imageOf("1.13.1")) },
      { talosVersion: "1.13.1" },
      undefined,
      false,
    ],
    [
      "anything beside the mark of an attempt",
      { ...fellBack, ...tried },
      { attempt: { image: imageOf("1.13.1"), bootId: "after" } },
      undefined,
      false,
    ],
    ["a node that has booted another image since", from({}), elsewhere, undefined, false],
    ["a node that is back on the Talos from before", from({}), {}, "boot-7", true],
    [
      "a node with the version and another schematic",
      from({ kind: "other-schematic", image: imageOf("1.13.0", foreignId) }),
      { talosVersion: "1.13.0" },
      "boot-7",
      true,
    ],
    [
      "a node in the boot in which it was found",
      from({}),
      { ...elsewhere, bootId: "boot-7" },
      "boot-7",
      true,
    ],
    [
      "a node whose Talos from before is not known",
      from({ from: undefined }),
      elsewhere,
      "boot-7",
      true,
    ],
    [
      "an image without a version",
      from({ image: "a.test/installer:latest" }),
      elsewhere,
      "boot-7",
      true,
    ],
    [
      "an unknown image",
      { fallback: JSON.stringify({ ...told, image: "" }) },
      {},
      undefined,
      false,
    ],
    ["no JSON", { fallback: "[" }, {}, undefined, false],
  ];
  for (const [what, marks, facts, foundIn, open] of cases) {
    const does = foundIn === undefined ? "does not hold it back" : "holds it back";
    it(`${does}${open ? ", and is kept" : ""}: ${what}`, () => {
      const seen = withNode(buildSnapshot(), name, { bootId: "after", ...facts });
      const marked = buildMarkedNode(marks);
      const standing = standingFallbacks(seen, { recorded: [marked] });
      assert.deepEqual(
        standing.map(({ bootId, isHint }) => [bootId, isHint]),
        foundIn === undefined ? [] : [[foundIn, true]],
      );
      assert.equal(isOpen(marked, seen), open);
    });
  }

  it("is kept of a node that cannot be read where it fell back, and of none that left", () => {
    const gone = { ...buildSnapshot(), nodes: [] };
    const unread = { ...gone, unreadable: [silent] };
    const open = [unread, gone].flatMap((snapshot) =>
      [fellBack, tried].map((marks) => isOpen(buildMarkedNode(marks), snapshot)),
    );
    assert.deepEqual(open, [true, false, false, false]);
  });

  it("is read whatever it is", () => {
    const mark = fc.option(fc.oneof(fc.string(), fc.json()), { nil: undefined });
    fc.assert(
      fc.property(mark, mark, (attempt, fallback) => {
        const recorded = [buildMarkedNode({ attempt, fallback })];
        assert.ok(standingFallbacks(buildSnapshot(), { recorded }).length <= 1);
      }),
    );
  });
});

describe("hasOvercome", () => {
  const there = buildNode({ role: "worker", number: 1, talosVersion: "1.13.0" });
  const lost = (...extensions: string[]) =>
    fallbackOf(name, { kind: "lost-extensions", extensions });
  for (const [what, node, fallback, expected] of [
    ["version and schematic", there, fallbackOf(name), true],
    ["another schematic", there, fallbackOf(name, { image: imageOf("1.13.0", foreignId) }), false],
    ["an unknown image", there, fallbackOf(name, { image: "" }), false],
    ["an extension that is missing", there, lost("gvisor"), false],
    ["an extension that is back", { ...there, extensions: gvisor }, lost("gvisor"), true],
    [
      "an extension that was renamed",
      { ...there, extensions: [{ name: "i915", version: "1" }] },
      lost("i915-ucode"),
      true,
    ],
    [
      "extensions of which no names were kept",
      { ...there, extensions: gvisor },
      fallbackOf(name, { kind: "lost-extensions" }),
      false,
    ],
  ] as const) {
    it(`is ${String(expected)} by ${what}`, () => {
      assert.equal(hasOvercome(node, fallback), expected);
    });
  }
});

describe("readMarks", () => {
  const node = buildNode({ role: "worker", number: 1 }, { bootId: "after" });
  const upgraded = { ...node, talosVersion: "1.13.0" } as const;
  const attempt = { image: nextImage, bootId: "before" };
  const withExtensions = { ...attempt, extensions: ["gvisor", "iscsi-tools"] };
  const earlier = { kind: "not-back", image: imageOf("1.12.9"), bootId: "" } as const;
  const read = (tried: object, booted: Node) =>
    readMarks(
      { [fallbackMark]: JSON.stringify(earlier), [attemptMark]: JSON.stringify(tried) },
      booted,
    );

  it("tells nothing of a node without marks", () => {
    assert.deepEqual(readMarks({}, node), { fallback: undefined });
  });

  for (const [what, tried, booted] of [
    ["has not booted since", attempt, { ...node, bootId: "before" }],
    ["has not told all of its extensions yet", withExtensions, { ...upgraded, stage: "booting" }],
  ] as const) {
    it(`keeps an earlier fallback while the node ${what}`, () => {
      assert.deepEqual(read(tried, booted), {
        fallback: { node: name, ...earlier },
        attempt: tried,
      });
    });
  }

  for (const [what, tried, booted] of [
    ["what it was given", attempt, upgraded],
    ["its extensions", { ...attempt, extensions: ["gvisor"] }, { ...upgraded, extensions: gvisor }],
    [
      "an extension that was renamed",
      { ...attempt, extensions: ["i915-ucode"] },
      { ...upgraded, extensions: [{ name: "i915", version: "1" }] },
    ],
    ["an image that does not tell its version", { ...attempt, image: "a.test/b:latest" }, node],
  ] as const) {
    it(`forgets an earlier fallback when the node came back with ${what}`, () => {
      assert.deepEqual(read(tried, booted), { fallback: undefined, attempt: tried });
    });
  }

  for (const [kind, what, tried, booted] of [
    ["old-slot", "another version", attempt, node],
    ["other-schematic", "another schematic", attempt, { ...upgraded, schematic: foreign }],
    [
      "old-slot",
      "the schematic that it ran before",
      { ...attempt, schematic: foreignId },
      { ...upgraded, schematic: foreign },
    ],
    ["lost-extensions", "fewer extensions", withExtensions, { ...upgraded, extensions: gvisor }],
  ] as const) {
    it(`knows a node that came back with ${what}`, () => {
      const extensions = "extensions" in tried ? { extensions: tried.extensions } : {};
      const fallback = { node: name, kind, image: nextImage, bootId: "after", ...extensions };
      assert.deepEqual(read(tried, booted), { fallback, attempt: tried });
    });
  }
});

describe("readFallback", () => {
  const read = (mark: object) => readFallback("cp-1", JSON.stringify(mark));

  it("reads what a run of ours has written, and leaves out what it cannot read", () => {
    const mark = { kind: "lost-extensions", image: "a.test/a:v1", bootId: "b" } as const;
    assert.deepEqual(read(mark), { node: "cp-1", ...mark });
    assert.deepEqual(read({ ...mark, extensions: ["gvisor", 7] })?.extensions, ["gvisor"]);
    const versions = ["1.12.0", "old", 7].map((from) => read({ ...mark, from })?.from);
    assert.deepEqual(versions, ["1.12.0", undefined, undefined]);
    assert.equal(readFallback("cp-1", undefined), undefined);
  });

  for (const mark of ["", "{", "null", "[]", "7", '"text"', '{"kind":"later","image":7}']) {
    it(`takes the unreadable mark ${JSON.stringify(mark)} for a fallback of an unknown image`, () => {
      const unknown = { node: "cp-1", kind: "old-slot", image: "", bootId: "" };
      assert.deepEqual(readFallback("cp-1", mark), unknown);
    });
  }
});

describe("readAttempt", () => {
  it("reads what a run of ours has written, and leaves out what it cannot read", () => {
    const least = { image: nextImage, bootId: "b" };
    const whole = { ...least, schematic: "ab", extensions: ["gvisor"] };
    for (const attempt of [least, whole])
      assert.deepEqual(readAttempt(JSON.stringify(attempt)), attempt);
    const odd = JSON.stringify({ ...whole, schematic: 7, extensions: [7] });
    assert.deepEqual(readAttempt(odd), { ...least, extensions: [] });
  });

  for (const mark of [undefined, "", "{", "null", "[]", "7", '{"image":7,"bootId":"b"}']) {
    it(`tells nothing of ${String(mark)}`, () => {
      assert.equal(readAttempt(mark), undefined);
    });
  }
});
