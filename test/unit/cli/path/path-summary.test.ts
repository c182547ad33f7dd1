import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import fc from "fast-check";
import {
  defaultSize,
  describePath,
  type PathSummary,
  pathSummaryJson,
  summarizePath,
  pairsAfter,
  pathFailureAsJson,
  readPair,
  readSize,
} from "../../../../cli/path/path-summary";
import { colouredPaint, plainPaint } from "../command-line/paint";
import { assertLike } from "../../../support/assert-like";
import { bundledPatch, newestPair } from "../../../support/releases";
import { summary, refusal } from "./example-summary";

const { from, to, size, hops, hazards } = summary;
const plan = { changes: [], hops, hazards, lines: [] };

describe("summarizePath", () => {
  it("takes the hops and hazards of a plan", () => {
    assert.deepEqual(summarizePath({ kind: "plan", plan }, { from, to, size }), summary);
  });

  it("keeps the known hops of a refused plan", () => {
    const refused = { kind: "refused", refusals: [refusal], plan } as const;
    const expected = { ...summary, refusals: [refusal] };
    assert.deepEqual(summarizePath(refused, { from, to, size }), expected);
  });
});

describe("pairsAfter", () => {
  it("moves one component a hop", () => {
    assert.deepEqual(pairsAfter(summary), [
      { talos: "1.12.0", kubernetes: "1.35.1" },
      { talos: "1.13.0", kubernetes: "1.35.1" },
    ]);
  });
});

const lines = (wanted: Partial<PathSummary> = {}) =>
  describePath({ ...summary, ...wanted }, plainPaint).split("\n");

describe("describePath", () => {
  it("matches the golden output: every hop with its reason and hazards, then the totals", () => {
    assert.deepEqual(lines(), [
      "Talos 1.12.0 with Kubernetes 1.34.1 → Talos 1.13.0 with Kubernetes 1.35.1",
      "on 1 control-plane node",
      "",
      "1. Kubernetes 1.34.1 → 1.35.1",
      "   the requested version",
      "2. Talos 1.12.0 → 1.13.0",
      "   the requested version",
      "   nothing stable of 1.13 is known here",
      "   hazard control-plane-downtime: etcd and the Kubernetes API are down while a control-plane node reboots",
      "",
      "2 hops, 1 reboot, ~8 min: Kubernetes 1.34.1 → 1.35.1, Talos 1.12.0 → 1.13.0",
      "",
    ]);
  });

  it("keeps numbers in a column", () => {
    const [hop] = summary.hops;
    assert.ok(hop);
    const numbered = lines({ hops: Array.from({ length: 10 }, () => hop) });
    assert.equal(numbered[3], " 1. Kubernetes 1.34.1 → 1.35.1");
    assert.equal(numbered[4], "    the requested version");
    assert.equal(numbered[21], "10. Kubernetes 1.34.1 → 1.35.1");
  });

  it("mentions workers if there are any", () => {
    assert.equal(
      lines({ size: { controlPlaneNodes: 3, workers: 1 } })[1],
      "on 3 control-plane nodes and 1 worker",
    );
  });

  it("reports that there is nothing to do", () => {
    assertLike(lines({ from: summary.to, hops: [], hazards: [] }), [
      "Nothing to do … Talos 1.13.0 … Kubernetes 1.35.1.",
      "",
    ]);
  });

  it("prints nothing for a refusal without hops", () => {
    assert.equal(describePath({ ...summary, hops: [], refusals: [refusal] }, plainPaint), "");
  });

  it("prints the same text with colours", () => {
    const coloured = describePath(summary, colouredPaint);
    assert.notEqual(coloured, lines().join("\n"));
    assert.equal(stripVTControlCharacters(coloured), lines().join("\n"));
  });
});

describe("pathSummaryJson", () => {
  it("lists the initial versions first", () => {
    assert.deepEqual(pathSummaryJson(summary), {
      hops: [
        { talos: "1.12.0", kubernetes: "1.34.1", reason: "the start" },
        { talos: "1.12.0", kubernetes: "1.35.1", reason: "the requested version" },
        {
          talos: "1.13.0",
          kubernetes: "1.35.1",
          reason: "the requested version; nothing stable of 1.13 is known here",
        },
      ],
      hazards: ["control-plane-downtime"],
      refusals: [],
      advisories: [],
    });
  });

  it("lists refusals with the nearest versions, or null", () => {
    const nearest = { talos: "1.12.4", kubernetes: "1.35.1" };
    const refusals = [refusal, { ...refusal, code: "TALOS_UNKNOWN", nearest }];
    assert.deepEqual(pathSummaryJson({ ...summary, refusals }).refusals, [
      { code: "CONTROL_PLANE_DOWNTIME", message: "The API would be down.", nearest: null },
      { code: "TALOS_UNKNOWN", message: "The API would be down.", nearest },
    ]);
  });
});

describe("pathFailureAsJson", () => {
  it("has the same shape, with no hops", () => {
    assert.deepEqual(pathFailureAsJson({ code: "COMMAND_LINE_WRONG", message: "It is wrong." }), {
      hops: [],
      hazards: [],
      refusals: [{ code: "COMMAND_LINE_WRONG", message: "It is wrong.", nearest: null }],
      advisories: [],
    });
  });
});

const versions = fc
  .tuple(fc.integer({ min: 9, max: 99 }), fc.integer({ min: 0, max: 99 }))
  .map(([minor, patch]) => `1.${String(minor)}.${String(patch)}`);
const kubernetesVersions = fc
  .tuple(fc.integer({ min: 27, max: 99 }), fc.integer({ min: 0, max: 99 }))
  .map(([minor, patch]) => `1.${String(minor)}.${String(patch)}`);

const reasonsOf = (flag: "--from" | "--to", text?: string) => {
  const read = readPair(flag, text);
  return read.kind === "pair"
    ? []
    : read.validationErrors.map(({ property, reason }) => `${property} ${reason}`);
};

describe("readPair", () => {
  it("reads Talos and Kubernetes, each with or without v", () => {
    const prefix = fc.constantFrom("", "v");
    fc.assert(
      fc.property(versions, kubernetesVersions, prefix, prefix, (talos, kubernetes, one, other) => {
        const read = readPair("--to", `${one}${talos}/${other}${kubernetes}`);
        assert.deepEqual(read, { kind: "pair", pair: { talos, kubernetes } });
      }),
    );
  });

  it("accepts old versions and pre-releases for --from", () => {
    assert.deepEqual(readPair("--from", "1.7.0-beta.1/1.20.0"), {
      kind: "pair",
      pair: { talos: "1.7.0-beta.1", kubernetes: "1.20.0" },
    });
    assert.deepEqual(reasonsOf("--from", "1.7.0-beta.1/1.20.0"), []);
  });

  it("shows the format if the value is missing or malformed", () => {
    assertLike(reasonsOf("--from"), ["--from … required … --from 1.9.5/1.30.4"]);
    for (const text of ["1.13.0", "1.13.0/", "/1.36.1", "1.13.0/1.36.1/3", "/"]) {
      assertLike(reasonsOf("--to", text), [`--to "${text}" … pair … --to 1.13.14/1.36.8`]);
    }
  });

  it("reports errors in both versions at once", () => {
    assertLike(reasonsOf("--from", "1.9/latest"), [
      `--from Talos "1.9" … minor … "${bundledPatch("talos", "1.9")}"`,
      `--from Kubernetes "latest" … "${newestPair.kubernetes}"`,
    ]);
  });

  it("validates --to like a stack's request", () => {
    assertLike(reasonsOf("--to", "1.14.0-rc.1/1.36.1+k3s1"), [
      `--to Talos "1.14.0-rc.1" … pre-release … "${bundledPatch("talos", "1.14")}"`,
      '--to Kubernetes "1.36.1+k3s1" … suffix … "1.36.1"',
    ]);
  });

  it("never throws", () => {
    fc.assert(
      fc.property(fc.string(), (text) => {
        assert.ok(["pair", "invalid"].includes(readPair("--to", text).kind));
      }),
    );
  });
});

describe("readSize", () => {
  it("reads control-plane nodes and workers", () => {
    const numbers = fc.tuple(fc.integer({ min: 1, max: 99 }), fc.integer({ min: 0, max: 9999 }));
    fc.assert(
      fc.property(numbers, ([controlPlaneNodes, workers]) => {
        const size = { controlPlaneNodes, workers };
        assert.deepEqual(readSize(`${String(controlPlaneNodes)}+${String(workers)}`), size);
      }),
    );
  });

  it("reads control-plane nodes alone", () => {
    assert.deepEqual(readSize("1"), { controlPlaneNodes: 1, workers: 0 });
  });

  it("reads nothing else", () => {
    for (const text of ["", "0", "0+1", "+2", "3+", "3-2", "3+2+1", "-1", "1.5", "100", "three"]) {
      assert.equal(readSize(text), undefined, text);
    }
  });
});

describe("defaultSize", () => {
  it("tolerates the loss of one control-plane node", () => {
    assert.deepEqual(defaultSize, { controlPlaneNodes: 3, workers: 0 });
  });
});
