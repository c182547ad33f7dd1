import { knownAddOns } from "../../../add-ons/catalogue";
import {
  consentFor,
  type DataLoss,
  describeLosses,
  findDataLosses,
  keepDataAdvice,
  mayLoseData,
  replicatedDirectories,
} from "../../../disruption/local-data";
import { permittedListing, readVolumeSpec } from "../../../disruption/volume-servers";
import { msg } from "../../../errors/message";
import { UpgradeError } from "../../../errors/upgrade-error";
import { offerToAllow } from "../../../model/allow";
import { fieldsOf, textIn } from "../../../model/fields";
import { nameOf } from "../../../model/text";
import { unlessForbidden } from "../../../storage/attached-volumes";
import { withRetry } from "../../../verify/wait-for";
import { needsEviction, type PodFacts } from "../../../workloads/pod";
import { workloadName, workloadOf } from "../../../workloads/workload";
import { isReverting, jobCache, type RunState } from "../../job/run-state";
import { liveScheduler } from "./assess";
import { unlessPortError } from "../../../ports";
import { noteEffect } from "../../job/allow/allow-effects";

/** The directory of each bound claim that was read, or undefined if its volume is no hostPath. By pod UID and claim. */
const hostPaths = jobCache(() => new Map<string, string | undefined>());

/** What each pod loses. Pods that lose nothing are absent. */
type Losses = ReadonlyMap<PodFacts, readonly DataLoss[]>;

/** The known data that these pods would lose without the user's consent. Throws PortError. */
export function readUnacceptedLosses(run: RunState, pods: readonly PodFacts[]): Promise<Losses> {
  return readLosses(
    run,
    pods.filter((pod) => !mayLoseData(pod, run.request)),
  );
}

async function readLosses(run: RunState, pods: readonly PodFacts[]): Promise<Losses> {
  const { request } = run;
  const losses = new Map<PodFacts, readonly DataLoss[]>();
  for (const pod of pods) {
    const claims = await readHostPaths(run, pod);
    const hasMembers = replicatedDirectories(pod, knownAddOns(request)).length > 0;
    const pods = hasMembers ? await run.ports.kubernetes.podsIn(pod.namespace) : [];
    const view = { request, pods, hostPathOf: (claim: string) => claims.get(claim) };
    const ifMoved = findDataLosses(pod, { ...view, mayMove: () => true });
    const ifPinned = findDataLosses(pod, { ...view, mayMove: () => false });
    // Few pods need the scheduler, which reads all nodes.
    const isSame = describeLosses(ifMoved) === describeLosses(ifPinned);
    const found = isSame || (await mayMove(run, pod)) ? ifMoved : ifPinned;
    if (found.length > 0) losses.set(pod, found);
  }
  return losses;
}

async function readHostPaths(
  run: RunState,
  { uid, namespace, mountedClaims = [] }: PodFacts,
): Promise<ReadonlyMap<string, string | undefined>> {
  const known = hostPaths(run);
  const paths = new Map<string, string | undefined>();
  for (const name of mountedClaims) {
    const key = `${uid} ${name}`;
    if (!known.has(key)) {
      const spec = await readVolumeSpec(permittedListing(run.ports.kubernetes), {
        namespace,
        name,
      });
      if (spec !== undefined) known.set(key, textIn(fieldsOf(spec["hostPath"])["path"]));
    }
    paths.set(nameOf({ namespace, name }), known.get(key));
  }
  return paths;
}

async function mayMove({ ports, request }: RunState, pod: PodFacts): Promise<boolean> {
  const facts = await ports.kubernetes.scheduling([pod.namespace]).catch(unlessForbidden);
  if (facts === undefined) return true;
  const placed = facts.pods.find(({ uid }) => uid === pod.uid);
  return (
    placed !== undefined && liveScheduler({ ...facts, addOns: request.addOns }).mayMove(placed)
  );
}

/** A node that is about to be drained, and perhaps to reboot. */
interface Disruption {
  readonly node: string;
  /** A reboot also ends the pods that the drain leaves. */
  readonly reboots: boolean;
}

async function readLossesOn(run: RunState, { node, reboots }: Disruption): Promise<Losses> {
  const pods = await run.ports.kubernetes.podsOnNode(node);
  const ending = pods.filter((pod) => reboots || (needsEviction(pod) && !pod.staysOnNode));
  return readLosses(run, ending);
}

/**
 * Refuses to take known data from a pod without consent. An automatic rollback is never refused: see `announceLosses`.
 * Returns the losses that `allow` accepts.
 *
 * @throws UpgradeError DRAIN_REFUSED, CLUSTER_CALL_FAILED.
 */
export async function requireDataConsent(run: RunState, disruption: Disruption): Promise<Losses> {
  const { request } = run;
  const { node } = disruption;
  if (isReverting(run) || request.drain.localData === "evict") return new Map();
  const losses = await withRetry(run.ports, {
    node,
    what: "the volumes of its pods to be read",
    request: () => readLossesOn(run, disruption),
  });
  const refused = [...losses].filter(([pod]) => !mayLoseData(pod, request));
  if (refused[0] === undefined) return losses;
  const [pod, lost] = refused[0];
  const offer = offerToAllow(request, [...new Set(refused.map(([each]) => consentFor(each)))]);
  const remedy = msg`${keepDataAdvice(refused.flatMap(([, each]) => each))} ${offer}.`;
  const reason = `it would lose ${describeLosses(lost)}`;
  throw new UpgradeError("DRAIN_REFUSED", { values: { node, pod: nameOf(pod), reason, remedy } });
}

/** Whether a drain must not evict the pod while no other member has a copy of its data. */
export function needsOtherMember(run: RunState, pod: PodFacts): boolean {
  const isReplicated = replicatedDirectories(pod, knownAddOns(run.request)).length > 0;
  return isReplicated && !isReverting(run) && !mayLoseData(pod, run.request);
}

/** For the result, which says what each entry of `allow` has permitted. */
export function noteAcceptedLosses(run: RunState, losses: Losses): void {
  for (const [pod, lost] of losses)
    noteEffect(run, consentFor(pod), `${nameOf(workloadOf(pod))} lost ${describeLosses(lost)}`);
}

/** Names the data that an automatic rollback is about to take. A failed read must not stop it. */
export async function announceLosses(run: RunState, node: string): Promise<void> {
  const losses = await unlessPortError(readLossesOn(run, { node, reboots: true }));
  for (const [pod, lost] of losses ?? []) {
    const loss = `${workloadName(pod)} loses ${describeLosses(lost)}`;
    run.ports.reporter.warn(`${node}: with the rollback, ${loss}`);
    run.progress.notes.add(`with the rollback of ${node}, ${loss}`);
  }
}
