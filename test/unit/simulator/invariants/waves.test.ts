import { installObjects } from "../../../../simulator/cluster/add-ons/install-objects";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { recordMutation } from "../../../../simulator/cluster/record";
import type { WorkloadOptions } from "../../../../simulator/cluster/types";
import {
  wavesEmptyNoDaemonSet,
  wavesEmptyNoZone,
  wavesStayInOneZone,
  wavesGrowGradually,
  wavesShareNoStatefulSet,
} from "../../../../simulator/invariants/waves";
import { application, labelNode } from "../../../simulation/waves/wave-cluster";
import type { SmallCluster } from "../cluster/fixtures/small-cluster";
import { describeInvariant } from "./fixture";

/** Boots the workers of each wave into a new version together. Their pods stay on them. */
const upgrade =
  (...waves: readonly (readonly number[])[]) =>
  ({ sim, clock, worker, rest }: SmallCluster): void => {
    for (const wave of waves) {
      clock.advance(600_000);
      for (const node of wave.map(worker)) {
        recordMutation(sim, { node: node.name, action: "cordon", detail: "" });
        node.bootTarget = { ...node.running, talosVersion: "1.13.9" };
      }
      for (const node of wave.map(worker)) reboot(sim, node, "force");
      rest();
    }
  };

function appsOn(...workers: readonly number[]): readonly WorkloadOptions[] {
  return workers.map((number) => ({
    namespace: "default",
    name: `app-${number}`,
    replicas: 1,
    minAvailable: undefined,
    node: `demo-worker-${number}`,
  }));
}

describeInvariant(wavesGrowGradually, {
  "holds for one worker and then two": {
    sim: { workers: 3, workloads: appsOn(1, 2, 3) },
    act: upgrade([1], [2, 3]),
  },
  "fails if two go first": {
    sim: { workers: 3, workloads: [] },
    act: upgrade([1, 2]),
    found: [/demo-worker-1, demo-worker-2 are down, but only 0 workers have booted/],
  },
  "fails if three follow two": {
    sim: { workers: 5, workloads: [] },
    act: upgrade([1], [2], [3, 4, 5]),
    found: [/only 2 workers have booted/],
  },
  "fails if two with applications follow an empty one": {
    sim: { workers: 3, workloads: appsOn(2, 3) },
    act: upgrade([1], [2, 3]),
    found: [/only 0 workers have run applications/],
  },
});

const queue = { namespace: "default", name: "queue", replicas: 2, minAvailable: undefined };

describeInvariant(wavesShareNoStatefulSet, {
  "holds for a Deployment": { sim: { workers: 2, workloads: [queue] }, act: upgrade([1, 2]) },
  "holds for members that go in turn": {
    sim: { workers: 2, workloads: [{ ...queue, kind: "StatefulSet" }] },
    act: upgrade([1], [2]),
  },
  "fails for members that go together": {
    sim: { workers: 2, workloads: [{ ...queue, kind: "StatefulSet" }] },
    act: upgrade([1, 2]),
    found: [/share the StatefulSet default\/queue/],
  },
});

const inZones = {
  sim: { workers: 4, workloads: [] },
  before: (at: SmallCluster): void => {
    for (const [index, zone] of ["a", "a", "b", "b"].entries())
      labelNode(at, at.worker(index + 1).name, { "topology.kubernetes.io/zone": zone });
  },
};

describeInvariant(wavesEmptyNoZone, {
  "holds for one worker of each zone": { ...inZones, act: upgrade([1, 3]) },
  "fails for both workers of a zone": { ...inZones, act: upgrade([1, 2]), found: [/zone a/] },
});

const keepsToZone = { ...inZones, options: { wavesKeepToZone: true } };

describeInvariant(wavesStayInOneZone, {
  "holds for the workers of one zone": { ...keepsToZone, act: upgrade([1, 2]) },
  "holds for two zones if the user has set the limit": { ...inZones, act: upgrade([1, 3]) },
  "fails for two zones": { ...keepsToZone, act: upgrade([1, 3]), found: [/several zones/] },
});

const onEdge = {
  sim: { workers: 3, workloads: [] },
  before: (at: SmallCluster): void => {
    for (const number of [1, 2]) labelNode(at, at.worker(number).name, { edge: "true" });
    const pod = { nodeSelector: { edge: "true" } };
    installObjects(at.sim, [application("DaemonSet", "ingress", { pod })]);
  },
};

describeInvariant(wavesEmptyNoDaemonSet, {
  "holds for one of its nodes": { ...onEdge, act: upgrade([1, 3]) },
  "fails for both": { ...onEdge, act: upgrade([1, 2]), found: [/default\/ingress/] },
});
