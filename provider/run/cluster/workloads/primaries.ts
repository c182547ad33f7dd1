import { knownAddOns } from "../../../add-ons/catalogue";
import { applicationName, findAddOn, findPrimaryRule } from "../../../add-ons/match";
import type { UpgradeError } from "../../../errors/upgrade-error";
import { groupBy, listed } from "../../../model/text";
import { PortError } from "../../../ports";
import { waitUntilResolved } from "../../../verify/wait-for";
import { jobCache, type RunState } from "../../job/run-state";
import { isActive, type PodFacts } from "../../../workloads/pod";

/** Pods by the namespace and name of their application. */
type Applications = ReadonlyMap<string, readonly PodFacts[]>;

/** The namespaces of the applications that have a primary, once they have been read. */
const searched = jobCache((): { namespaces?: readonly string[] } => ({}));

/**
 * The number of primaries on each node right now. Those nodes go last, so that a primary moves to a node that is
 * already upgraded. Also reports each switchover since the previous call. Empty if the pods cannot be read, because the
 * order does not affect safety.
 */
export async function locatePrimaries(run: RunState): Promise<ReadonlyMap<string, number>> {
  const addOns = knownAddOns(run.request);
  try {
    const primaries = [...(await readApplications(run))].flatMap(([application, pods]) => {
      const found = pods.filter((pod) => findPrimaryRule(addOns, pod));
      recordPrimaries(run, application, found);
      return found;
    });
    const byNode = groupBy(primaries, ({ node }) => node);
    return new Map([...byNode].map(([node, pods]) => [node, pods.length]));
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    run.ports.reporter.emit({
      kind: "status",
      text: `cannot find the nodes with primaries: ${error.message}`,
    });
    return new Map();
  }
}

/** A promotion takes a few seconds. If none happens, waiting only prolongs the outage. */
const switchoverMs = 30_000;

/**
 * Waits briefly until the primaries that were on this drained node have successors. An operator may release the old
 * primary before it has promoted a replica. If the node is also the leader of kube-controller-manager, its reboot would
 * keep the Service from following the promotion until the next election.
 *
 * @throws UpgradeError from `interruption`.
 */
export async function awaitSwitchovers(
  run: RunState,
  node: string,
  interruption: () => UpgradeError | undefined,
): Promise<void> {
  const addOns = knownAddOns(run.request);
  const moving = [...run.inFlight.primaries].flatMap(([application, pods]) => {
    const pod = pods.find((each) => each.node === node);
    const switches = pod !== undefined && findPrimaryRule(addOns, pod)?.switchover !== "never";
    return switches ? [application] : [];
  });
  if (moving.length === 0) return;
  await waitUntilResolved(run.ports, {
    node,
    what: "the switchover",
    deadlineMs: switchoverMs,
    intervalMs: 1_000,
    interruption,
    findProblem: async () => {
      const applications = await readApplications(run);
      const waiting = moving.filter((application) => {
        const ready = applications.get(application)?.filter((pod) => pod.ready) ?? [];
        const primaries = ready.filter((pod) => findPrimaryRule(addOns, pod));
        recordPrimaries(run, application, primaries);
        return ready.length > 0 && primaries.length === 0;
      });
      return waiting.length === 0 ? undefined : `no primary of ${listed(waiting)} is ready`;
    },
  });
}

/**
 * The pods of each application that can have a primary. Lists all pods once per run. After that, a cluster without such
 * applications costs no request.
 */
async function readApplications(run: RunState): Promise<Applications> {
  const { kubernetes } = run.ports;
  const known = searched(run);
  const addOns = knownAddOns(run.request);
  const isMember = (pod: PodFacts): boolean => findAddOn(addOns, pod)?.primary !== undefined;
  if (known.namespaces === undefined) {
    const members = (await kubernetes.listPods({})).filter(isMember);
    known.namespaces = [...new Set(members.map(({ namespace }) => namespace))];
  }
  const pods = await Promise.all(known.namespaces.map((name) => kubernetes.podsIn(name)));
  return groupBy(
    pods.flat().filter((pod) => isActive(pod) && isMember(pod)),
    (pod) => `${pod.namespace}/${applicationName(addOns, pod)}`,
  );
}

function recordPrimaries(run: RunState, application: string, primaries: readonly PodFacts[]): void {
  if (run.inFlight.notePrimaries(application, primaries))
    run.ports.reporter.emit({ kind: "switched-over", application });
}
