import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { dataPods, localDataKept } from "../../../../simulator/invariants/local-data";
import { worker } from "../cluster/faults/fixture";
import { cordon, type SmallCluster } from "../cluster/fixtures/small-cluster";
import { describeInvariant } from "./fixture";
import { evictPod } from "../../../../simulator/cluster/kubernetes/pdbs";
import { nodeOf } from "../../../../simulator/cluster/defects/workload-defects";

function withData(volume: "emptyDir" | "hostPath") {
  return ({ sim }: SmallCluster): void => {
    injectDefect(sim, { kind: "data-on-node", node: worker, volume });
  };
}

function drain({ sim, clock }: SmallCluster): void {
  cordon(sim, worker);
  for (const { name } of dataPods(sim))
    evictPod(sim, { namespace: "default", name: name.replace("default/", "") });
  clock.advance(120_000);
}

describeInvariant(localDataKept, {
  "is broken by evicting a pod with an emptyDir": {
    before: withData("emptyDir"),
    act: drain,
    found: [/loses its emptyDir/],
  },
  "is broken by a reboot under it": {
    before: withData("emptyDir"),
    act: ({ sim }) => reboot(sim, nodeOf(sim, worker), "default"),
    found: [/loses its emptyDir/],
  },
  "is broken by moving a pod with a hostPath": {
    sim: { workers: 2 },
    before: withData("hostPath"),
    act: drain,
    found: [/hostPath/],
  },
  "holds with consent": {
    before: withData("emptyDir"),
    act: drain,
    options: { dataMayGo: [`default/dashboards-${worker}`] },
  },
});
