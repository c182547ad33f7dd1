import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { V1Node } from "@kubernetes/client-node";
import { noSignals, readSignals } from "../../../cli/all-stacks/stored-signals";
import { nodeFacts } from "../../../provider/adapters/kubernetes/facts";
import { readStackState, type StoredCluster } from "../../../provider/gate/stack-state";
import { parseMatrixAdditions } from "../../../provider/inputs/support-matrix-file";
import { withoutScaleDownProtection } from "../../../provider/run/cluster/cordon/autoscalers";
import { manifestText, parseManifest } from "../../../provider/backup/manifest";
import {
  journalIn,
  type ConfigMapObject,
} from "../../../provider/adapters/kubernetes/kubernetes-journals";
import {
  leaseFacts,
  leaseObject,
  type LeaseObject,
} from "../../../provider/adapters/kubernetes/kubernetes-leases";
import type { Lifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import { readStoredState } from "../../../provider/lifecycle/engine/stored-state";
import { cordonAnnotation } from "../../../provider/model/node";
import { attemptAnnotation, fallbackAnnotation } from "../../../provider/model/fallback";
import { readAttempt, readFallback } from "../../../provider/state/fallbacks";
import { parseRecord, recordText } from "../../../provider/state/run-record";
import {
  inFlightOn,
  progressOn,
  progressText,
  stopRequestedOn,
} from "../../../provider/lease/lease";
import { projectRoot } from "../../../scripts/project-root";
import { oldFile } from "./old-files";
import { holderIdentity, parseHolder } from "../../../provider/model/holder";

type Fields = Readonly<Record<string, unknown>>;

const textOf = (name: string): string =>
  readFileSync(join(projectRoot(), "test/integration/compatibility/version-1", name), "utf8");
const read = (name: string): unknown => JSON.parse(textOf(name));

/** Asserts that every stored field is preserved. The current code may add others. */
const assertKept = (written: unknown, found: unknown): void => {
  const names = Object.keys(written as Fields);
  const kept = Object.fromEntries(names.map((name) => [name, (found as Fields)[name]]));
  assert.deepEqual(kept, written);
};

/** Data that the first release wrote during one upgrade. Users have such files, so the fixtures never change. */
describe("data stored by the first release", () => {
  it("keeps the outputs in Pulumi's state", () => {
    const state = read("state.json") as Fields;
    const { nodes, clusterUid, kubernetesVersion, plan, lastUpgrade, talosctl, fallbacks } = state;
    const found = readStoredState(state);
    const written = { nodes, clusterUid, kubernetesVersion, plan, lastUpgrade, talosctl };
    assertKept(written, found);
    const [fallback] = fallbacks as readonly Fields[];
    assert.ok(fallback);
    assertKept(fallback, found.fallbacks[0]);
  });

  it("resolves the serialized provider in Pulumi's state to the current code", async () => {
    const made: { handler?: () => Lifecycle } = {};
    // Evaluated as Pulumi's provider process does it. The source does not run in strict mode.
    new Function("exports", "require", textOf("provider.txt"))(made, require);
    const provider = made.handler?.();
    const calls = ["check", "diff", "create", "read", "update", "delete"];
    assert.deepEqual(Object.keys(provider ?? {}), calls);
    const checked = await provider?.check({}, { talosVersion: "latest" });
    assert.ok(checked?.failures.some(({ reason }) => reason.startsWith("talosVersion ")));
  });

  it("keeps the journal", () => {
    const text = journalIn(read("journal.json") as ConfigMapObject) ?? "";
    const journal = parseRecord(text);
    assert.ok(journal);
    // `isShared` described the journal file, which is no longer written.
    const { isShared: _isShared, ...written } = JSON.parse(text) as Fields;
    assertKept({ ...written, version: 2 }, JSON.parse(recordText(journal)));
  });

  it("keeps the Lease, its holder and the stop request", () => {
    const written = read("lease.json") as LeaseObject;
    const lease = leaseFacts(written);
    assertKept(written, JSON.parse(JSON.stringify(leaseObject(lease))));
    const holder = parseHolder(lease.holder);
    assert.ok(holder);
    assert.equal(holderIdentity(holder), lease.holder);
    assert.equal(inFlightOn(lease), "demo-control-plane-1");
    assert.deepEqual(stopRequestedOn(lease), { by: "operator@laptop", at: lease.renewedAt });
  });

  it("keeps the Node annotations", () => {
    const ofRun = read("marks-of-run.json") as Record<string, string>;
    const ofFallback = read("marks-of-fallback.json") as Record<string, string>;
    assert.deepEqual(Object.keys(ofRun), [cordonAnnotation, attemptAnnotation]);
    assert.deepEqual(Object.keys(ofFallback), [fallbackAnnotation]);
    const attempt = ofRun[attemptAnnotation] ?? "";
    assertKept(JSON.parse(attempt), readAttempt(attempt));
    const fallback = ofFallback[fallbackAnnotation] ?? "";
    assertKept(JSON.parse(fallback), readFallback("demo-worker-1", fallback));
  });

  it("keeps the manifest of a backup", () => {
    const text = textOf("manifest.json");
    const manifest = parseManifest(text);
    assert.ok(manifest);
    assertKept(JSON.parse(text), JSON.parse(manifestText(manifest)));
  });
});

describe("data stored by release 0.2.0", () => {
  const stored = JSON.parse(oldFile("lease")) as LeaseObject;
  const lease = leaseFacts(stored);
  const annotation = (name: string): string =>
    lease.annotations[`talos-upgrade.pulumi.com/${name}`] ?? "";

  it("keeps the Lease, its holder and the change in flight", () => {
    assertKept(stored, JSON.parse(JSON.stringify(leaseObject(lease))));
    const holder = parseHolder(lease.holder);
    assert.ok(holder);
    assert.equal(holderIdentity(holder), lease.holder);
    assert.equal(inFlightOn(lease), annotation("in-flight"));
  });

  it("keeps the run record on the Lease", () => {
    const record = parseRecord(annotation("run"));
    assert.ok(record);
    assertKept(
      { ...(JSON.parse(annotation("run")) as Fields), version: 2 },
      JSON.parse(recordText(record)),
    );
  });

  it("keeps the progress on the Lease", () => {
    assertKept(JSON.parse(annotation("progress")), JSON.parse(progressText(progressOn(lease))));
  });

  for (const output of [
    "clusterUid",
    "nodes",
    "kubernetesVersion",
    "plan",
    "lastUpgrade",
    "talosctl",
    "fallbacks",
    "report",
  ]) {
    it(`keeps the output ${output} in Pulumi's state`, () => {
      const state = JSON.parse(oldFile("state")) as Fields;
      const found: Fields = { ...readStoredState(state) };
      assert.notEqual(state[output], undefined);
      assert.deepEqual(found[output], state[output]);
    });
  }

  it("keeps the manifest of a backup", () => {
    const manifest = parseManifest(oldFile("manifest"));
    assert.ok(manifest);
    assertKept(JSON.parse(oldFile("manifest")), JSON.parse(manifestText(manifest)));
  });
});

/**
 * Written by that package while it upgraded a simulated canary: its Lease and workers while the first one rebooted, its
 * exported state afterwards, and that of a stack that waits for it. Only the user, host and directories were changed.
 */
describe("data stored by the package of commit ce5ae69", () => {
  const fileOf = (name: string): string =>
    readFileSync(
      join(projectRoot(), "test/integration/compatibility/commit-ce5ae69", `${name}.json`),
      "utf8",
    );
  const clusterOf = (stack: string): StoredCluster => {
    const state = readStackState({ kind: "state", text: fileOf(stack) });
    assert.ok(state.kind === "clusters" && state.clusters[0]);
    return state.clusters[0];
  };
  const [rebooting, waiting] = (JSON.parse(fileOf("nodes")) as V1Node[]).map(nodeFacts);
  assert.ok(rebooting && waiting);

  for (const stack of ["canary", "production"])
    it(`keeps the version history of ${stack}, for itself and for later rings`, () => {
      const { outputs, history } = clusterOf(stack);
      assertKept(outputs["versionHistory"], history);
      assertKept(outputs["versionHistory"], readStoredState(outputs).versionHistory);
    });

  it("keeps the report and the last upgrade", () => {
    const { outputs } = clusterOf("canary");
    const { report, lastUpgrade } = outputs;
    assertKept({ report, lastUpgrade }, readStoredState(outputs));
  });

  it("takes a closed gate for neither a pause nor an outage", () => {
    const cluster = clusterOf("production");
    assert.equal((cluster.outputs["gate"] as Fields)["state"], "waiting");
    assert.deepEqual(readSignals(cluster), noSignals);
  });

  it("keeps the run record, with its target and taints", () => {
    const { annotations } = leaseFacts(JSON.parse(fileOf("lease")) as LeaseObject);
    const text = annotations["talos-upgrade.pulumi.com/run"] ?? "";
    const record = parseRecord(text);
    assert.ok(record);
    assertKept({ ...(JSON.parse(text) as Fields), version: 2 }, JSON.parse(recordText(record)));
  });

  it("recognizes its taint", () => {
    assert.deepEqual([rebooting.hasWaitingTaint, waiting.hasWaitingTaint], [undefined, true]);
  });

  it("restores the autoscaler annotations", () => {
    assert.deepEqual(withoutScaleDownProtection(rebooting), {
      "cluster-autoscaler.kubernetes.io/scale-down-disabled": null,
      "karpenter.sh/do-not-disrupt": null,
      "talos-upgrade.pulumi.com/autoscaler-annotations": null,
    });
  });

  it("accepts its release data as a supportMatrix file", () => {
    const written = JSON.parse(fileOf("releases")) as Record<string, readonly unknown[]>;
    const parsed = parseMatrixAdditions(fileOf("releases"), "releases.json");
    assert.ok(!Array.isArray(parsed), JSON.stringify(parsed));
    for (const list of ["talos", "kubernetes", "advisories"] as const)
      assert.equal(parsed[list]?.length, written[list]?.length ?? NaN);
  });
});
