// After a failure in a Talos hop that also changes kubelets: whether the kubelet is tested before Talos goes back.
import { kubeletsOfTalosHop, type PatchChange } from "../../../model/changes/hop-changes";
import { configuredVersion } from "../../../model/changes/kubernetes-images";
import { lossSignals, type SignalName } from "../../../model/regression";
import { findMachine } from "../../../model/unresolved";
import { unlessPortError } from "../../../ports";
import type { ObservedRegression } from "../../job/owners/judge";
import type { RunState } from "../../job/run-state";

/** What no kubelet can break. */
const signalsOfTalos: readonly SignalName[] = [
  "boots",
  ...lossSignals.filter((signal) => signal !== "pod-network"),
];

/** A changed node on which something has failed. */
export interface FailingNode {
  readonly hasNewKubelet: boolean;
  /** Its etcd is not healthy, or its Talos API does not respond. */
  readonly hasFailedService: boolean;
  /** Its boot has activated a staged configuration, whose rollback would bring its own kubelet. */
  readonly hasNewConfiguration: boolean;
}

export interface FaultFacts {
  /** A node has not come back from its reboot as it should. */
  readonly isOfBoot: boolean;
  readonly signals: readonly SignalName[];
  readonly nodes: readonly FailingNode[];
}

/** A fault that any node shows with its old kubelet is not the kubelet's. */
export function mayBeOfKubelet({ isOfBoot, signals, nodes }: FaultFacts): boolean {
  if (isOfBoot || signals.some((signal) => signalsOfTalos.includes(signal))) return false;
  const isSuspect = (node: FailingNode): boolean =>
    node.hasNewKubelet && !node.hasFailedService && !node.hasNewConfiguration;
  return nodes.length > 0 && nodes.every(isSuspect);
}

/** The kubelets of the nodes on which these regressions show, if they may be the cause. */
export async function findSuspectKubelets(
  run: RunState,
  regressions: readonly ObservedRegression[],
  { isOfBoot }: Pick<FaultFacts, "isOfBoot">,
): Promise<readonly PatchChange[]> {
  const failing = new Set(regressions.flatMap(({ nodes }) => nodes));
  const kubelets = kubeletsOfTalosHop(run.hopRecord.current).filter(
    (each) => failing.has(each.node) && wasApplied(run, each),
  );
  if (kubelets.length === 0) return [];
  const nodes: FailingNode[] = [];
  for (const name of failing) {
    const kubelet = kubelets.find(({ node }) => node === name);
    nodes.push({
      hasNewKubelet: kubelet !== undefined,
      hasNewConfiguration: run.changes.of(name)?.staged !== undefined,
      hasFailedService: kubelet !== undefined && (await hasFailedService(run, kubelet)),
    });
  }
  const signals = regressions.map(({ signal }) => signal);
  return mayBeOfKubelet({ isOfBoot, signals, nodes }) ? kubelets : [];
}

/** A run that was killed during the patch has not recorded its result. */
function wasApplied({ snapshot }: RunState, changed: PatchChange): boolean {
  const node = findMachine(changed, snapshot.nodes);
  const configured = node && configuredVersion(node, "kubelet");
  return changed.patched.isApplied ?? configured === changed.to;
}

/** No kubelet can be reverted on a node that does not respond. */
async function hasFailedService(run: RunState, changed: PatchChange): Promise<boolean> {
  const node = findMachine(changed, run.snapshot.nodes);
  const services =
    node && (await unlessPortError(run.ports.talos.services(run.addresses.of(node))));
  return (
    services?.some(({ id, running, healthy }) => id === "etcd" && !(running && healthy)) ?? true
  );
}
