import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSavedCluster } from "../../../cli/rehearse/copy/schema";
import { manifestText, parseManifest } from "../../../provider/backup/manifest";
import { readStoredState } from "../../../provider/lifecycle/engine/stored-state";
import { type Fields, fieldsOf, isFields } from "../../../provider/model/fields";
import { readRebootAnnotations } from "../../../provider/model/reboot-request";
import type { BegunHop } from "../../../provider/model/unresolved";
import { readReport } from "../../../provider/report/report";
import { withoutScaleDownProtection } from "../../../provider/run/cluster/cordon/autoscalers";
import { BaselineAnnotations } from "../../../provider/run/job/owners/baseline-annotations";
import { loadBaseline } from "../../../provider/run/cluster/workloads/stored-baselines";
import { readAttempt, readFallback } from "../../../provider/state/fallbacks";
import { unpackHop } from "../../../provider/state/fit-hop";
import { withEntriesOfNodes } from "../../../provider/state/recorded-nodes";
import { parseRecord, recordText } from "../../../provider/state/run-record";
import { projectRoot } from "../../../scripts/project-root";

function samplesOf(name: string): readonly string[] {
  const path = join(projectRoot(), "test/integration/compatibility/commit-45a68bd", name);
  return readFileSync(`${path}.jsonl`, "utf8").trimEnd().split("\n");
}

function parse(text: string): Fields {
  return fieldsOf(JSON.parse(text));
}

/** The paths of the stored values that `found` lacks or has changed. Today's code may add others. */
function lostPaths(stored: unknown, found: unknown, path = ""): readonly string[] {
  if (typeof stored !== "object" || stored === null)
    return stored === (found ?? null) ? [] : [path];
  const other = typeof found === "object" && found !== null ? (found as Fields) : {};
  return Object.entries(stored).flatMap(([key, value]) =>
    lostPaths(value, other[key], `${path}.${key}`),
  );
}

/** A record without what is only its encoding: the version, the compression, and the key of patched nodes. */
function recordContent(text: string): Fields {
  const { version: _version, hop, ...record } = parse(text);
  const unpacked = unpackHop(hop);
  if (!isFields(unpacked)) return record;
  const { packed: _packed, patchedNodes, nodes, ...others } = unpacked;
  return { ...record, hop: { ...others, nodes: patchedNodes ?? nodes } };
}

/** What each format has stored, and what today's code makes of it. */
const formats: Readonly<Record<string, (text: string) => readonly [unknown, unknown]>> = {
  "run-records": (text) => [
    recordContent(text),
    recordContent(recordText(parseRecord(text) ?? assert.fail(text))),
  ],
  outputs: (text) => {
    // The gate is evaluated again by every update.
    const { schemaVersion: _version, gate: _gate, ...stored } = parse(text);
    return [stored, readStoredState(parse(text))];
  },
  reports: (text) => [parse(text), readReport(parse(text))],
  manifests: (text) => {
    const { version: _version, ...stored } = parse(text);
    return [stored, parse(manifestText(parseManifest(text) ?? assert.fail(text)))];
  },
  "saved-clusters": (text) => [{ kind: "copy", copy: parse(text) }, parseSavedCluster(text)],
  "node-annotations": readAnnotation,
};

function readAnnotation(sample: string): readonly [unknown, unknown] {
  const annotations = JSON.parse(sample) as Record<string, string>;
  const [key, text] = Object.entries(annotations)[0] ?? assert.fail();
  const node = { metadata: { name: "worker-0", uid: "uid", annotations } };
  const stored = parse(text);
  switch (key.replace(/^.*\/|\.\w+$/g, "")) {
    case "upgrade-attempt":
      return [stored, readAttempt(text)];
    case "fallback":
      return [stored, readFallback("worker-0", text)];
    case "reboot-request":
      return [stored, readRebootAnnotations(annotations).rebootRequests?.[key]];
    case "autoscaler-annotations": {
      const ours = Object.fromEntries(Object.keys(stored).map((each) => [each, "true"]));
      return [
        stored,
        withoutScaleDownProtection({ role: "worker", annotations: { ...annotations, ...ours } }),
      ];
    }
    case "belongings": {
      // The copy for a Node that is gone becomes part of the baseline.
      const { uid: _uid, ...copy } = fieldsOf(Object.values(fieldsOf(stored["copies"]))[0]);
      const { copies: _copies, ...own } = stored;
      const run = { baselineAnnotations: new BaselineAnnotations() };
      return [{ ...own, ...copy }, loadBaseline(run, node, [node])];
    }
    case "change":
      return [
        stored,
        withEntriesOfNodes(hopWithEntriesOnNodes(), [{ name: "worker-0", storedChange: text }])
          .nodes[0],
      ];
    default:
      return assert.fail(key);
  }
}

function hopWithEntriesOnNodes(): BegunHop {
  const hops = samplesOf("run-records").map((text) => parseRecord(text)?.hop);
  return hops.find((hop) => hop?.onNodes !== undefined) ?? assert.fail();
}

/**
 * Written by that package, one sample on each line. They were collected from its simulations and specs until no field was
 * new, and its rarest fields were filled in and passed through its writers. Only the directory was changed.
 */
describe("data stored by the package of commit 45a68bd", () => {
  for (const [name, read] of Object.entries(formats))
    it(`opens without loss: ${name}`, () => {
      const lost = samplesOf(name).flatMap((text, index) =>
        lostPaths(...read(text), `line ${index + 1}: `),
      );
      // That a pod works on other changed nodes is no longer evidence.
      const isObsolete = (path: string): boolean => path.endsWith(".evidence.worksElsewhere");
      assert.deepEqual(
        lost.filter((path) => !isObsolete(path)),
        [],
      );
    });
});
