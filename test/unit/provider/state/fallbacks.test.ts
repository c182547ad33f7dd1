import assert from "node:assert/strict";
import fc from "fast-check";
import {
  attemptAnnotation,
  type Fallback,
  fallbackAnnotation,
} from "../../../../provider/model/fallback";
import type { Node } from "../../../../provider/model/node";
import {
  type AnnotatedNode,
  type FallbackSources,
  hasRecovered,
  isOpen,
  readAttempt,
  readFallback,
  readUpgradeAnnotations,
  unresolvedFallbacks,
} from "../../../../provider/state/fallbacks";
import { buildNode, buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { fallbackOf, imageOf, nextImage, withFallbacks } from "../plan/fallbacks/fallbacks-builder";
import { buildAnnotatedNode } from "./build-record";

const name = "demo-worker-1";
const foreignId = "cd".repeat(32);
const foreign = { id: foreignId, factory: undefined };
const gvisor = [{ name: "gvisor", version: "1" }];
const unreachable = { name, address: "10.5.1.2", role: undefined, reason: "silent" };

describe("unresolvedFallbacks", () => {
  const namesOf = (...given: Parameters<typeof unresolvedFallbacks>) =>
    unresolvedFallbacks(...given).map(({ node }) => node);

  it("combines annotations, state and run records, sorted by node", () => {
    const annotated = withFallbacks(buildSnapshot(), fallbackOf("demo-worker-2"));
    const fallback = JSON.stringify(fallbackOf("demo-control-plane-1"));
    const recorded = [buildAnnotatedNode({ node: "demo-control-plane-1", fallback })];
    const unresolved = unresolvedFallbacks(annotated, { stored: [fallbackOf(name)], recorded });
    assert.deepEqual(unresolved, [
      { ...fallbackOf("demo-control-plane-1"), isHint: true },
      fallbackOf(name),
      fallbackOf("demo-worker-2"),
    ]);
  });

  it("prefers the annotation to the state, and the state to a record", () => {
    const [first, second, third] = ["1.13.1", "1.13.2", "1.13.3"].map((version) =>
      fallbackOf(name, { image: imageOf(version) }),
    );
    assert.ok(first && second && third);
    const sources = {
      stored: [second],
      recorded: [buildAnnotatedNode({ fallback: JSON.stringify(third) })],
    };
    const annotated = withFallbacks(buildSnapshot(), first);
    assert.deepEqual(unresolvedFallbacks(annotated, sources), [first]);
    assert.deepEqual(unresolvedFallbacks(buildSnapshot(), sources), [second]);
  });

  it("drops a fallback once the node runs the image", () => {
    const there = withNode(buildSnapshot(), name, { talosVersion: "1.13.0" });
    assert.deepEqual(namesOf(there, { stored: [fallbackOf(name)] }), []);
    assert.deepEqual(namesOf(withFallbacks(there, fallbackOf(name))), []);
  });

  it("drops a fallback if the node never rebooted", () => {
    const { bootId } = buildNode({ role: "worker", number: 1 });
    const unseen = fallbackOf(name, { kind: "not-back", bootId });
    const isUnresolved = (fallback: Fallback, snapshot = buildSnapshot()) =>
      namesOf(snapshot, { stored: [fallback] }).length === 1;
    assert.equal(isUnresolved(unseen), false);
    assert.equal(isUnresolved({ ...unseen, bootId: "gone" }), true);
    assert.equal(isUnresolved({ ...unseen, kind: "old-slot" }), true);
    const withoutBootId = withNode(buildSnapshot(), name, { bootId: "" });
    assert.equal(isUnresolved({ ...unseen, bootId: "" }, withoutBootId), true);
  });

  it("drops a fallback when the node leaves the cluster, but not while it is unreachable", () => {
    const gone = { ...buildSnapshot(), nodes: [] };
    const recorded = [buildAnnotatedNode({ fallback: JSON.stringify(fallbackOf(name)) })];
    for (const sources of [{ stored: [fallbackOf(name)] }, { recorded }] as FallbackSources[]) {
      assert.deepEqual(namesOf(gone, sources), []);
      assert.deepEqual(namesOf({ ...gone, unreadable: [unreachable] }, sources), [name]);
    }
  });
});

describe("a fallback known only from a run record", () => {
  const recordedFallback = { kind: "old-slot", image: nextImage, bootId: "boot-7" };
  const attemptOf = (image: string) => JSON.stringify({ image, bootId: "before" });
  const fellBack = { fallback: JSON.stringify(recordedFallback) };
  const tried = { attempt: attemptOf(nextImage) };
  const from = (facts: object) => ({
    fallback: JSON.stringify({ ...recordedFallback, from: "1.12.0", ...facts }),
  });
  const elsewhere: Partial<Node> = { talosVersion: "1.13.2" };

  type Case = readonly [string, Partial<AnnotatedNode>, Partial<Node>, string | undefined, boolean];
  const cases: readonly Case[] = [
    ["a fallback whose annotation is gone", fellBack, {}, "boot-7", true],
    ["an attempt that fell back unobserved", tried, {}, "after", true],
    ["an attempt that has not booted yet", tried, { bootId: "before" }, undefined, true],
    ["an attempt that booted", tried, { talosVersion: "1.13.0" }, undefined, false],
    ["a resolved fallback", fellBack, { talosVersion: "1.13.0" }, undefined, false],
    [
      "a fallback followed by an attempt that booted",
      { ...fellBack, attempt: attemptOf(imageOf("1.13.1")) },
      { talosVersion: "1.13.1" },
      undefined,
      false,
    ],
    [
      "any record if the Node has an attempt annotation",
      { ...fellBack, ...tried },
      { attempt: { image: imageOf("1.13.1"), bootId: "after" } },
      undefined,
      false,
    ],
    ["a node that has booted another image since", from({}), elsewhere, undefined, false],
    ["a node that runs its previous Talos version", from({}), {}, "boot-7", true],
    [
      "a node with the right version and a different schematic",
      from({ kind: "other-schematic", image: imageOf("1.13.0", foreignId) }),
      { talosVersion: "1.13.0" },
      "boot-7",
      true,
    ],
    [
      "a node that has not rebooted since the fallback",
      from({}),
      { ...elsewhere, bootId: "boot-7" },
      "boot-7",
      true,
    ],
    [
      "a node whose previous Talos version is unknown",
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
      { fallback: JSON.stringify({ ...recordedFallback, image: "" }) },
      {},
      undefined,
      false,
    ],
    ["malformed JSON", { fallback: "[" }, {}, undefined, false],
  ];
  for (const [what, annotations, facts, foundIn, open] of cases) {
    const effect = foundIn === undefined ? "does not block the node" : "blocks the node";
    it(`${effect}${open ? " and stays in the record" : ""}: ${what}`, () => {
      const seen = withNode(buildSnapshot(), name, { bootId: "after", ...facts });
      const annotated = buildAnnotatedNode(annotations);
      const unresolved = unresolvedFallbacks(seen, { recorded: [annotated] });
      assert.deepEqual(
        unresolved.map(({ bootId, isHint }) => [bootId, isHint]),
        foundIn === undefined ? [] : [[foundIn, true]],
      );
      assert.equal(isOpen(annotated, seen), open);
    });
  }

  it("stays in the record for an unreachable node, but not for a removed one", () => {
    const gone = { ...buildSnapshot(), nodes: [] };
    const unread = { ...gone, unreadable: [unreachable] };
    const open = [unread, gone].flatMap((snapshot) =>
      [fellBack, tried].map((annotations) => isOpen(buildAnnotatedNode(annotations), snapshot)),
    );
    assert.deepEqual(open, [true, false, false, false]);
  });

  it("tolerates arbitrary annotation values", () => {
    const annotation = fc.option(fc.oneof(fc.string(), fc.json()), { nil: undefined });
    fc.assert(
      fc.property(annotation, annotation, (attempt, fallback) => {
        const recorded = [buildAnnotatedNode({ attempt, fallback })];
        assert.ok(unresolvedFallbacks(buildSnapshot(), { recorded }).length <= 1);
      }),
    );
  });
});

describe("hasRecovered", () => {
  const there = buildNode({ role: "worker", number: 1, talosVersion: "1.13.0" });
  const lost = (...extensions: string[]) =>
    fallbackOf(name, { kind: "lost-extensions", extensions });
  for (const [what, node, fallback, expected] of [
    ["the same version and schematic", there, fallbackOf(name), true],
    ["another schematic", there, fallbackOf(name, { image: imageOf("1.13.0", foreignId) }), false],
    ["an unknown image", there, fallbackOf(name, { image: "" }), false],
    [
      "a version past both slots",
      there,
      fallbackOf(name, { image: imageOf("1.12.4"), from: "1.12.0" }),
      true,
    ],
    [
      "the old slot of a rollback",
      there,
      fallbackOf(name, { image: imageOf("1.12.4"), from: "1.13.0" }),
      false,
    ],
    ["an unknown old slot", there, fallbackOf(name, { image: imageOf("1.12.4") }), false],
    ["an extension that is missing", there, lost("gvisor"), false],
    ["an extension that is back", { ...there, extensions: gvisor }, lost("gvisor"), true],
    [
      "an extension that was renamed",
      { ...there, extensions: [{ name: "i915", version: "1" }] },
      lost("i915-ucode"),
      true,
    ],
    [
      "lost extensions whose names were not recorded",
      { ...there, extensions: gvisor },
      fallbackOf(name, { kind: "lost-extensions" }),
      false,
    ],
  ] as const) {
    it(`is ${String(expected)} for ${what}`, () => {
      assert.equal(hasRecovered(node, fallback), expected);
    });
  }
});

describe("readUpgradeAnnotations", () => {
  const node = buildNode({ role: "worker", number: 1 }, { bootId: "after" });
  const upgraded = { ...node, talosVersion: "1.13.0" } as const;
  const attempt = { image: nextImage, bootId: "before" };
  const withExtensions = { ...attempt, extensions: ["gvisor", "iscsi-tools"] };
  const earlier = { kind: "not-back", image: imageOf("1.12.9"), bootId: "" } as const;
  const read = (tried: object, booted: Node) =>
    readUpgradeAnnotations(
      { [fallbackAnnotation]: JSON.stringify(earlier), [attemptAnnotation]: JSON.stringify(tried) },
      booted,
    );

  it("returns nothing for a node without annotations", () => {
    assert.deepEqual(readUpgradeAnnotations({}, node), { fallback: undefined });
  });

  for (const [what, tried, booted] of [
    ["has not booted since", attempt, { ...node, bootId: "before" }],
    [
      "has not reported all of its extensions yet",
      withExtensions,
      { ...upgraded, stage: "booting" },
    ],
  ] as const) {
    it(`keeps an earlier fallback while the node ${what}`, () => {
      assert.deepEqual(read(tried, booted), {
        fallback: { node: name, ...earlier },
        attempt: tried,
      });
    });
  }

  for (const [what, tried, booted] of [
    ["the requested image", attempt, upgraded],
    ["its extensions", { ...attempt, extensions: ["gvisor"] }, { ...upgraded, extensions: gvisor }],
    [
      "an extension that was renamed",
      { ...attempt, extensions: ["i915-ucode"] },
      { ...upgraded, extensions: [{ name: "i915", version: "1" }] },
    ],
    ["an image without a version", { ...attempt, image: "a.test/b:latest" }, node],
  ] as const) {
    it(`drops an earlier fallback if the node came back with ${what}`, () => {
      assert.deepEqual(read(tried, booted), { fallback: undefined, attempt: tried });
    });
  }

  for (const [kind, what, tried, booted] of [
    ["old-slot", "another version", attempt, node],
    ["other-schematic", "another schematic", attempt, { ...upgraded, schematic: foreign }],
    [
      "old-slot",
      "its previous schematic",
      { ...attempt, schematic: foreignId },
      { ...upgraded, schematic: foreign },
    ],
    ["lost-extensions", "fewer extensions", withExtensions, { ...upgraded, extensions: gvisor }],
  ] as const) {
    it(`detects a fallback if the node came back with ${what}`, () => {
      const extensions = "extensions" in tried ? { extensions: tried.extensions } : {};
      const fallback = { node: name, kind, image: nextImage, bootId: "after", ...extensions };
      assert.deepEqual(read(tried, booted), { fallback, attempt: tried });
    });
  }
});

describe("readFallback", () => {
  const read = (annotation: object) => readFallback("cp-1", JSON.stringify(annotation));

  it("parses the annotation and skips malformed fields", () => {
    const annotation = { kind: "lost-extensions", image: "a.test/a:v1", bootId: "b" } as const;
    assert.deepEqual(read(annotation), { node: "cp-1", ...annotation });
    assert.deepEqual(read({ ...annotation, extensions: ["gvisor", 7] })?.extensions, ["gvisor"]);
    const versions = ["1.12.0", "old", 7].map((from) => read({ ...annotation, from })?.from);
    assert.deepEqual(versions, ["1.12.0", undefined, undefined]);
    assert.equal(readFallback("cp-1", undefined), undefined);
  });

  for (const annotation of ["", "{", "null", "[]", "7", '"text"', '{"kind":"later","image":7}']) {
    it(`treats the malformed annotation ${JSON.stringify(annotation)} as a fallback of an unknown image`, () => {
      const unknown = { node: "cp-1", kind: "old-slot", image: "", bootId: "" };
      assert.deepEqual(readFallback("cp-1", annotation), unknown);
    });
  }
});

describe("readAttempt", () => {
  it("parses the annotation and skips malformed fields", () => {
    const minimal = { image: nextImage, bootId: "b" };
    const complete = { ...minimal, schematic: "ab", extensions: ["gvisor"] };
    for (const attempt of [minimal, complete])
      assert.deepEqual(readAttempt(JSON.stringify(attempt)), attempt);
    const odd = JSON.stringify({ ...complete, schematic: 7, extensions: [7] });
    assert.deepEqual(readAttempt(odd), { ...minimal, extensions: [] });
  });

  for (const annotation of [undefined, "", "{", "null", "[]", "7", '{"image":7,"bootId":"b"}']) {
    it(`returns undefined for ${String(annotation)}`, () => {
      assert.equal(readAttempt(annotation), undefined);
    });
  }
});

describe("an attempt whose outcome no run observed", () => {
  const [before, wanted, other] = ["a", "b", "c"].map((digit) => digit.repeat(64));
  const attempt = {
    image: `factory.talos.dev/installer/${wanted}:v1.12.0`,
    bootId: "old",
    schematic: before,
  };
  for (const [name, facts, runs, bootId, expected] of [
    ["runs its previous schematic", {}, before, "new", "old-slot"],
    ["runs a third schematic", {}, other, "new", "other-schematic"],
    [
      "runs no schematic, and had none",
      { schematic: undefined },
      undefined,
      "new",
      "other-schematic",
    ],
    [
      "was upgraded further",
      { image: imageOf("1.11.5"), from: "1.11.0" },
      before,
      "new",
      undefined,
    ],
    [
      "fell back from a rollback",
      { image: imageOf("1.11.5"), from: "1.12.0" },
      before,
      "new",
      "old-slot",
    ],
    ["runs the image", {}, wanted, "new", undefined],
    ["has no known boot id", {}, before, "", undefined],
    ["has an annotation without a boot id", { bootId: undefined }, before, "new", undefined],
  ] as const)
    it(`is ${expected ?? "no fallback"} if the node ${name}`, () => {
      const schematic = runs === undefined ? undefined : { id: runs, factory: "factory.talos.dev" };
      const node = {
        name: "w-1",
        stage: "running",
        talosVersion: "1.12.0",
        extensions: [],
        schematic,
        bootId,
      } as const;
      const annotations = { [attemptAnnotation]: JSON.stringify({ ...attempt, ...facts }) };
      assert.equal(readUpgradeAnnotations(annotations, node).fallback?.kind, expected);
    });
});
