import { knownAddOns } from "../../add-ons/catalogue";
import {
  applicationName,
  findAdvice,
  findPodRule,
  findPrimaryRule,
  willFinish,
} from "../../add-ons/match";
import { obstaclesOfKind } from "../../disruption/assess-node";
import { findRunningWork, type RunningWork } from "../../disruption/running-work";
import { providedBy } from "../../disruption/shared-services";
import { configSetCommand } from "../../errors/commands";
import { joinMessages, msg } from "../../errors/message";
import { isSelected } from "../../model/kubernetes-objects";
import { type Effect, type Finding, type FindingObject, takesLegacyPath } from "../../model/plan";
import { hasPreparingHook, longestDrainMs } from "../../model/request";
import { counted, describeDuration, groupBy, listed, nameOf } from "../../model/text";
import type { PlacedPodFacts } from "../../ports/inspection";
import { podObjects, workloadObjects } from "../affected-workloads";
import { assessNodes } from "../assess-nodes";
import { drainsOf, pauseCount } from "../drain-counts";
import { type Facts, isSingleNode, nodeMoves } from "../facts";
import { schedulerFor, strandedPodFinder } from "../placement";
import {
  describeSurgeObstacles,
  helpedBySurge,
  mayScale,
  surgeAdvice,
  surgingPods,
  whyNoReplacement,
} from "../surge";
import { isServing, needsEviction, type PodFacts } from "../../workloads/pod";
import { workloadName } from "../../workloads/workload";
import { leavesByMigrating } from "../../disruption/migrations";

/** Pods that the drain settings forbid to evict. Those that run to completion are waited for. `localData` refuses for data. */
export function refusedPods(facts: Facts): readonly Finding[] {
  return assessNodes(facts).flatMap((assessment) => {
    const byCause = groupBy(obstaclesOfKind(assessment, "protected"), ({ outlook, setting }) =>
      outlook === "finishing" ? outlook : setting,
    );
    return Object.entries(refusals).flatMap(([cause, describe]) => {
      const pods = [...new Set(byCause.get(cause)?.map(({ pod }) => pod))];
      if (pods.length === 0) return [];
      const finding = describe(listed(pods.map(nameOf)));
      return { ...finding, node: assessment.node, objects: podObjects(pods) };
    });
  });
}

const refusals: Record<"finishing" | "drain.barePods", (pods: string) => Finding> = {
  finishing: (pods) => ({
    code: "pod-awaited",
    severity: "note",
    message: `The drain settings forbid evicting ${pods}. These pods run to completion.`,
    remedy: "pulumi up waits until they have finished, for at most drain.waitSeconds.",
  }),
  "drain.barePods": (pods) => ({
    code: "bare-pod",
    severity: "blocker",
    message: `The drain would evict pods that no controller recreates: ${pods}.`,
    summary: "The drain would evict pods that no controller recreates.",
    remedy: msg`Give these pods a controller. To evict and lose all such pods, now and in later upgrades: ${configSetCommand("drain.barePods", "evict")}.`,
  }),
};

/**
 * Pods that stay Pending until the drained node is back. A replica that its own rules keep off the other nodes, as
 * anti-affinity does, is reported only if its workload has no other.
 */
export function insufficientCapacity(facts: Facts): readonly Finding[] {
  if ((facts.capacities ?? []).length < 2) return [];
  const { unschedulablePods } = schedulerFor(facts, { needsReady: true });
  return assessNodes(facts).flatMap(({ node, evicted, outages }) => {
    // Bare pods are not recreated.
    const recreated = evicted.filter((pod) => pod.controller !== undefined && !pod.terminating);
    const pods = unschedulablePods(recreated)
      .filter(
        ({ pod, cause }) =>
          cause === "resources" || (cause === "rules" && outages.has(workloadName(pod))),
      )
      .map(({ pod }) => pod);
    const names = pods.map(nameOf).toSorted();
    if (names.length === 0) return [];
    return {
      code: "no-room-elsewhere",
      severity: "warning",
      node,
      message: `The other nodes have no capacity for ${counted(names.length, "pod")} while this one is down: ${listed(names)}.`,
      remedy:
        "Add a node, free requested resources, or widen the pods' node selectors and affinity. Otherwise these pods wait until the node is back.",
      objects: workloadObjects(pods, (pod) => ({
        effect: "no-room",
        times: pauseCount(facts, pod, { canMove: false }),
        ...providedBy(pod, facts.webhooks),
      })),
    };
  });
}

/**
 * Workloads whose only ready replicas have a PersistentVolume that can be reached from this node only: evicted, they
 * wait until the node is back (Kubernetes, Volumes: local).
 */
export function localVolumes(facts: Facts): readonly Finding[] {
  const isLocal = localVolumeCheck(facts);
  return assessNodes(facts).flatMap(({ node, evicted, outages }) => {
    const bound = evicted.filter((pod) => isLocal(pod) && outages.has(workloadName(pod)));
    if (bound.length === 0) return [];
    return {
      code: "local-volume",
      severity: "warning",
      node,
      message: `Persistent volumes of ${listed(bound.map(nameOf))} are on this node only, so these pods are down until it is back.`,
      remedy: "Make sure that their services tolerate the outage during a reboot.",
      objects: workloadObjects(bound, (pod) => ({
        effect: "down-with-node",
        times: pauseCount(facts, pod, { canMove: false }),
        reason: "its volume is on this node only",
        ...providedBy(pod, facts.webhooks),
      })),
    };
  });
}

function localVolumeCheck({ persistentVolumes = [] }: Facts): (pod: PlacedPodFacts) => boolean {
  const onlyNodes = new Map(
    persistentVolumes.flatMap(({ claim, nodes }) =>
      claim !== undefined && nodes?.length === 1 ? [[nameOf(claim), nodes[0]] as const] : [],
    ),
  );
  return ({ node, namespace, claims }) =>
    claims.some((name) => onlyNodes.get(nameOf({ namespace, name })) === node);
}

/** What happens to each stateful application that stays available. Nothing here needs the user to act. */
export function applicationEffects(facts: Facts): readonly Finding[] {
  if (isSingleNode(facts)) return [];
  const addOns = knownAddOns(facts.request);
  const isLocal = localVolumeCheck(facts);
  const switchesOver = (pod: PodFacts): boolean =>
    findPrimaryRule(addOns, pod)?.switchover === "on-cordon";
  // The cordon causes the switchover, even if the drain for a kubelet leaves the primary.
  const primaries = groupBy((facts.pods ?? []).filter(switchesOver), ({ node }) => node);
  const successors = groupBy((facts.pods ?? []).filter(isServing), workloadName);
  const hasSuccessor = (pod: PodFacts): boolean =>
    successors.get(workloadName(pod))?.some(({ node }) => node !== pod.node) === true;
  const affected = assessNodes(facts).flatMap(({ node, evicted, outages }) =>
    [
      ...evicted,
      ...(primaries.get(node) ?? []).filter((pod) => !evicted.includes(pod) && hasSuccessor(pod)),
    ].filter(
      (pod) =>
        (switchesOver(pod) || isLocal(pod)) &&
        pod.ready &&
        pod.controller !== undefined &&
        !willFinish(addOns, pod) &&
        !outages.has(workloadName(pod)),
    ),
  );
  const applications = groupBy(
    affected,
    (pod) => `${pod.namespace}/${applicationName(addOns, pod)}`,
  );
  return [...applications].map(([name, pods]) => {
    const stopping = pods.filter((pod) => isLocal(pod) && drainsOf(facts, pod.node).reboots > 0);
    const effects = [
      ...(pods.some(switchesOver) ? ["the primary switches over"] : []),
      ...(stopping.length > 0 ? ["each replica is down while its node reboots"] : []),
    ];
    const objects = (effect: Effect, own: readonly PodFacts[]): readonly FindingObject[] =>
      [...new Set(own.map(({ node }) => node))].map((node) => ({ name, node, effect }));
    return {
      code: "application-disrupted",
      severity: "note",
      message: `${name}: ${effects.join(", and ")}.`,
      remedy: "Clients of these pods have to reconnect.",
      objects: [
        ...objects("switchover", pods.filter(switchesOver)),
        ...objects("replica-down", stopping),
      ],
    };
  });
}

/**
 * Workloads that have no ready replica until a replacement is ready (blackjid/home-ops#6382). Not reported for a single
 * node, where the hazard already says that everything stops.
 */
export function lastReplicas(facts: Facts): readonly Finding[] {
  if (facts.snapshot.nodes.length < 2) return [];
  // The members of another kind of workload may not expect a peer.
  const isScalable = (pod: PodFacts): boolean =>
    facts.deployments?.has(workloadName(pod)) === true && mayScale(pod, facts);
  return assessNodes(facts).flatMap(({ node, outages }) => {
    const lost = [...outages.keys()].toSorted();
    if (lost.length === 0) return [];
    const replicas = lost.flatMap((workload) => outages.get(workload) ?? []);
    const helped = helpedBySurge(facts, node, lost);
    const scalable = [...new Set(replicas.filter(isScalable).map(workloadName))];
    const advice = [
      "Expect downtime for these services.",
      ...(scalable.length === 0
        ? []
        : [`Run a second replica of ${listed(scalable)} to avoid that.`]),
      ...(helped.length === 0 ? [] : [surgeAdvice(helped)]),
    ];
    return {
      code: "last-replica",
      severity: "warning",
      node,
      message: `All ready replicas of ${listed(lost)} are on this node. The drain evicts them, or they go down with it.${describeSurgeObstacles(facts, replicas)}`,
      remedy: joinMessages(advice, " "),
      pauses: lost,
      objects: workloadObjects(replicas, (pod) => ({
        effect: "down",
        times: pauseCount(facts, pod, { canMove: true }),
        reason: [
          whyNoReplacement(facts, pod) ?? "all its ready replicas are on this node",
          ...(isScalable(pod) ? ["run a second replica on another node"] : []),
        ].join("; "),
        ...providedBy(pod, facts.webhooks),
      })),
      ...(helped.length > 0 && { tip: surgeTip }),
    };
  });
}

const surgeTip = msg`To start a replacement of a Deployment before its eviction: ${configSetCommand("drain.surge", true)}`;

/** Work on a node that is drained. Pods that may not be evicted have their own finding. */
export function runningWork(facts: Facts): readonly Finding[] {
  const { pods = [], request, podOwners } = facts;
  const byNode = groupBy(findRunningWork(pods, request, podOwners), ({ pod }) => pod.node);
  return assessNodes(facts).flatMap(({ node, ...assessment }) => {
    const protectedPods = obstaclesOfKind(assessment, "protected").map(({ pod }) => pod);
    const work = (byNode.get(node) ?? []).filter(({ pod }) => !protectedPods.includes(pod));
    const skipped = work.filter(({ state }) => state === "skipped");
    const awaited = work.filter(({ state }) => state === "awaited");
    const owners = new Set([
      ...(request.drain.interrupt ?? []),
      ...awaited.map(({ owner }) => owner),
    ]);
    return [
      ...workFinding(skipped, {
        severity: "warning",
        node,
        remedy:
          "It is not waited for. Start the upgrade when it is done, or let a health check wait for it.",
      }),
      ...workFinding(awaited, {
        severity: "note",
        node,
        remedy: msg`pulumi up waits up to ${describeDuration(request.drain.waitMs)} (drain.waitSeconds) per owner for it to finish. To interrupt this work instead, also in later upgrades: ${configSetCommand("drain.interrupt", [...owners].toSorted())}`,
      }),
    ];
  });
}

function workFinding(
  work: readonly RunningWork[],
  finding: Omit<Finding, "code" | "message">,
): readonly Finding[] {
  const names = [...new Set(work.map(({ pod }) => workloadName(pod)))].toSorted();
  if (names.length === 0) return [];
  const message = `Work is running on this node: ${listed(names)}.`;
  const objects = workloadObjects(work.map(({ pod }) => pod));
  return [{ code: "job-killed", message, objects, ...finding }];
}

/** Applications that an eviction shuts down or cannot move, such as virtual machines. A hook may stop them first. */
export function unmovableApplications(facts: Facts): readonly Finding[] {
  if (isSingleNode(facts)) return [];
  const { request, podOwners } = facts;
  return assessNodes(facts).flatMap(({ node, evicted }) =>
    evicted.flatMap((pod): readonly Finding[] => {
      const eviction = pod.terminating ? undefined : podOwners?.get(pod.uid)?.eviction;
      if (eviction !== "stops" && eviction !== "refused") return [];
      const remedy =
        findAdvice(knownAddOns(request), pod, "eviction") ?? "Move or stop it before the upgrade.";
      const objects = workloadObjects([pod]);
      if (eviction === "stops") {
        const message = `${workloadName(pod)} does not migrate, so the drain shuts it down.`;
        return [
          { code: "application-stopped", severity: "warning", node, message, remedy, objects },
        ];
      }
      const message = `${workloadName(pod)} cannot migrate and refuses its eviction, so the drain would time out.`;
      const severity = hasPreparingHook(request) ? "warning" : "blocker";
      return [{ code: "eviction-refused", severity, node, message, remedy, objects }];
    }),
  );
}

/** Pods that leave only by migrating, and that no other node can run. A hook may stop them first. */
export function migrationsWithoutTarget(facts: Facts): readonly Finding[] {
  if (isSingleNode(facts)) return [];
  const addOns = knownAddOns(facts.request);
  const migrating = assessNodes(facts)
    .map(({ evicted }) => evicted.filter((pod) => leavesByMigrating(addOns, facts.podOwners, pod)))
    .filter((pods) => pods.length > 0);
  if (migrating.length === 0) return [];
  const findStranded = strandedPodFinder(facts);
  return migrating
    .flatMap((pods) => findStranded(pods))
    .map((pod) => ({
      code: "eviction-refused",
      severity: hasPreparingHook(facts.request) ? "warning" : "blocker",
      node: pod.node,
      message: `${workloadName(pod)} leaves only by migrating, and no other node can run it, so the drain would time out.`,
      remedy: msg`Provide another node that meets its selectors and has room for it. ${findAdvice(addOns, pod, "eviction") ?? "Or stop it before the upgrade."}`,
      objects: workloadObjects([pod]),
    }));
}

/**
 * Pods whose termination grace period exceeds the drain timeout (siderolabs/talos#12599; in Omni, a pod needed 360 s
 * against a limit of 300 s).
 */
export function longGracePeriods(facts: Facts): readonly Finding[] {
  if (isSingleNode(facts)) return [];
  const limitSeconds = longestDrainMs(facts.request.drain) / 1_000;
  const addOns = knownAddOns(facts.request);
  return assessNodes(facts).flatMap(({ node, evicted }) =>
    evicted
      .filter(({ gracePeriodSeconds }) => gracePeriodSeconds > limitSeconds)
      .filter((pod) => findPodRule(addOns, pod)?.stopsEarly !== true)
      .map((pod) => gracePeriodFinding(pod, node, limitSeconds)),
  );
}

function gracePeriodFinding(pod: PlacedPodFacts, node: string, limitSeconds: number): Finding {
  return {
    code: "grace-period-too-long",
    severity: "warning",
    node,
    message: `Pod ${nameOf(pod)} may take ${pod.gracePeriodSeconds} s to stop, but the drain waits only ${limitSeconds} s.`,
    remedy: msg`If the pod needs that long, wait longer: ${configSetCommand("drain.waitSeconds", pod.gracePeriodSeconds)}.`,
    objects: [
      { kind: "Pod", name: nameOf(pod), node, reason: `it may take ${pod.gracePeriodSeconds} s` },
    ],
  };
}

/**
 * Pods that are evicted although `drain.leave` selects them. Talos up to 1.12 drains the node itself during an upgrade,
 * and no flag disables that (Talos v1.12.11 v1alpha1_sequencer.go, Upgrade; pkg/kubernetes/kubernetes.go, Drain).
 */
export function evictedDespiteLeave({ plan, pods = [], request }: Facts): readonly Finding[] {
  const nodes = new Set(
    nodeMoves(plan)
      .filter(takesLegacyPath)
      .map(({ node }) => node),
  );
  const evicted = pods.filter(
    (pod) =>
      nodes.has(pod.node) &&
      isSelected(request.unevictedPods, pod.labels) &&
      needsEviction(pod) &&
      pod.controller !== undefined,
  );
  if (evicted.length === 0) return [];
  const names = evicted.map(nameOf).toSorted();
  const nodeNames = [...new Set(evicted.map(({ node }) => node))].toSorted();
  return [
    {
      code: "left-pods-evicted",
      severity: "warning",
      message: `drain.leave does not keep ${listed(names)} on ${listed(nodeNames)}: up to 1.12 Talos evicts such pods itself when it upgrades a node.`,
      remedy:
        "Expect them to be evicted. Talos respects their PodDisruptionBudgets for five minutes, then reboots the node with any remaining pods.",
      objects: podObjects(evicted),
    },
  ];
}

/** One note for all Deployments that will have an additional pod during a drain. */
export function surgedWorkloads(facts: Facts): readonly Finding[] {
  const pods = surgingPods(facts);
  if (pods.length === 0) return [];
  return [
    {
      code: "runs-twice",
      severity: "note",
      message: `drain.surge runs a second pod next to the old one for ${listed([...new Set(pods.map(workloadName))].toSorted())}.`,
      remedy: "If an application must never run twice, give it the strategy Recreate.",
      objects: workloadObjects(pods, () => ({ effect: "runs-twice" })),
    },
  ];
}
