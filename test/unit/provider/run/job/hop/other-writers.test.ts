import assert from "node:assert/strict";
import {
  blameOtherWriter,
  requireNoOtherWriter,
  watchOtherWriters,
} from "../../../../../../provider/run/job/hop/other-writers";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { createStopping } from "../../../../../../provider/run/job/stopping";
import { buildSnapshot, withNode } from "../../../../../support/snapshot-builder";
import type { ClusterSnapshot } from "../../../../../../provider/model/snapshot";
import { sampleError } from "../../../../../support/sample-error";
import { jobStateAfter } from "../../job-state";

interface Situation {
  /** The configured Kubernetes version at the second observation. It is 1.34.1 at the first. */
  readonly to: string;
  /** The version that the run itself installs. */
  readonly own?: string;
  readonly hasLostLease?: boolean;
}

function configuredWith(version: string): ClusterSnapshot {
  const images = { kubelet: `ghcr.io/siderolabs/kubelet:v${version}` };
  const configuration = {
    images,
    documentKinds: [],
    settings: [],
    installsExtensions: false,
    shape: "",
  };
  return withNode(buildSnapshot(), "demo-worker-1", { configuration });
}

async function observeTwice({ to, own, hasLostLease = false }: Situation) {
  const snapshots = ["1.34.1", to].map(configuredWith);
  const stopping = createStopping({ clock: { now: () => 0 } });
  const { changes, progress } = jobStateAfter() as RunState;
  const next = () => Promise.resolve(snapshots.shift() ?? assert.fail());
  const observe = watchOtherWriters({ observe: next, stopping }, { changes, progress });
  await observe();
  if (own)
    changes.begun.push({ kind: "upgrade-kubernetes", from: "1.34.1", to: own, prune: false });
  if (hasLostLease) stopping.requestStop({ cause: "lease-lost", reason: "bob has it" });
  await observe();
  return { progress, stopping };
}

describe("watchOtherWriters", () => {
  for (const [name, situation, cause] of [
    ["no version changes", { to: "1.34.1" }, undefined],
    ["the run changes the version", { to: "1.35.1", own: "1.35.1" }, undefined],
    ["someone else changes it", { to: "1.35.1" }, "versions-changed"],
    [
      "someone else sets another one than the run",
      { to: "1.34.0", own: "1.35.1" },
      "versions-changed",
    ],
    [
      "the run that has taken over the Lease changes it",
      { to: "1.35.1", hasLostLease: true },
      "lease-lost",
    ],
  ] as const)
    it(`${cause === "versions-changed" ? "stops the run" : "blames nobody"} if ${name}`, async () => {
      const run = await observeTwice(situation);
      assert.equal(run.stopping.reason()?.cause, cause);
      const require = (): void => {
        requireNoOtherWriter(run);
      };
      if (cause === "versions-changed") assert.throws(require, { code: "VERSIONS_CHANGED" });
      else assert.doesNotThrow(require);
    });
});

describe("blameOtherWriter", () => {
  for (const [to, code, values, expected] of [
    ["1.34.1", "CHECKS_FAILED", {}, "CHECKS_FAILED"],
    ["1.35.1", "CHECKS_FAILED", { node: "" }, "VERSIONS_CHANGED"],
    ["1.35.1", "NODE_NOT_BACK", { node: "w-1" }, "NODE_NOT_BACK"],
    ["1.35.1", "WORKERS_FAILED", { nodes: "w-1, w-2" }, "WORKERS_FAILED"],
    ["1.35.1", "LEASE_LOST", {}, "LEASE_LOST"],
  ] as const)
    it(`reports ${code} as ${expected} if the configured version is ${to}`, async () => {
      const error = sampleError(code, { values });
      assert.equal(blameOtherWriter(await observeTwice({ to }), error).code, expected);
    });
});
