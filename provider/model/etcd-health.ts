import { clusterCommand } from "../errors/shell-commands";
import { addToAllow } from "../errors/commands";
import { joinMessages, type Message, msg, uniqueMessages } from "../errors/message";
import type { Severity } from "./plan";
import {
  hasLeader,
  membersOf,
  nodeOfMember,
  quorumOf,
  type ObservedEtcd,
  survivesLoss,
} from "./etcd";
import { applyLagOf, type EtcdMember, type EtcdView } from "./snapshot";
import { groupBy } from "./text";

/** The kinds of etcd problem. The plan, preview and checks each use a subset; the quorum guard uses all. */
export type EtcdFact =
  | "alarm"
  | "no-answer"
  | "no-member"
  | "no-node"
  | "not-started"
  | "learner"
  | "no-leader"
  | "behind"
  | "error"
  | "lists-differ"
  | "leaders-differ"
  | "terms-differ"
  | "no-quorum";

export interface EtcdProblem extends Obstacle {
  readonly fact: EtcdFact;
  /** A blocker forbids every change, a warning only those that take a control-plane node down. */
  readonly severity: Severity;
  /** The affected node, if any. */
  readonly node: string | undefined;
}

/** A reason not to proceed. */
export interface Obstacle {
  /** A self-contained clause without a full stop. */
  readonly what: string;
  /** What to do about it, in full sentences. */
  readonly remedy: Message;
}

const statusCommand = clusterCommand`talosctl etcd status -n <control-plane node>`;

/**
 * Finds all etcd problems. Talos does not report the cluster ID (v1.13.0 api/machine/machine.proto), so a split
 * cluster is detected from the member lists: a member's ID is a hash of its peer URLs and its cluster (etcd v3.6
 * server/etcdserver/api/membership/member.go).
 */
export function findEtcdProblems(observed: ObservedEtcd): readonly EtcdProblem[] {
  const members = membersOf(observed.etcd);
  if (members.every(({ isLearner }) => isLearner))
    return [...alarms(observed), ...missingVoters(observed)];
  return [
    ...alarms(observed),
    ...members.flatMap((member) => memberProblems(member, observed)),
    ...nodesWithoutMember(members, observed),
    ...differingLists(observed),
    ...disagreements(observed.etcd),
  ];
}

/** All problems, except that the member of a node that is about to be repaired does not respond. */
export function findOtherEtcdProblems(
  observed: ObservedEtcd,
  failedMember: string | undefined,
): readonly EtcdProblem[] {
  return findEtcdProblems(observed).filter(
    ({ fact, node }) => failedMember === undefined || node !== failedMember || fact !== "no-answer",
  );
}

/** The problems to report if no member list contains a voter. */
function missingVoters(observed: ObservedEtcd): readonly EtcdProblem[] {
  const unresponsive = observed.nodes.filter(
    ({ name, role }) => role === "controlplane" && !observed.etcd.some(({ node }) => node === name),
  );
  if (unresponsive.length > 0)
    return unresponsive.map(({ name }) => unresponsiveMember(name, observed));
  const remedy = msg`Check with: ${clusterCommand`talosctl service etcd -n <control-plane node>`}.`;
  return [problem("no-answer", undefined, { what: "etcd has no voting member", remedy })];
}

function problem(fact: EtcdFact, node: string | undefined, obstacle: Obstacle): EtcdProblem {
  return { fact, severity: fact === "alarm" ? "blocker" : "warning", node, ...obstacle };
}

/**
 * After NOSPACE, etcd rejects writes until the alarm is disarmed, so neither a cordon nor `upgrade-k8s` would work.
 * CORRUPT means that members hold different data (etcd v3.6 documentation, "Maintenance").
 */
function alarms(observed: ObservedEtcd): readonly EtcdProblem[] {
  const raised = [...new Set(observed.etcd.flatMap((view) => view.alarms))].toSorted();
  return raised.map((alarm) => {
    const member = membersOf(observed.etcd).find(({ id }) => alarm.includes(id));
    const node = member && nodeOfMember(member, observed);
    const where = node === undefined ? `alarm ${alarm}` : `alarm on ${node}`;
    if (alarm.startsWith("NOSPACE"))
      return problem("alarm", node, {
        what: `etcd is out of space (${where})`,
        remedy: msg`Free space, one node at a time: ${clusterCommand`talosctl etcd defrag -n <node>`}. Then run ${clusterCommand`talosctl etcd alarm disarm -n <control-plane node>`}.`,
      });
    return problem("alarm", node, {
      what: alarm.startsWith("CORRUPT")
        ? `etcd has different data on its members (${where})`
        : `etcd has an active alarm (${alarm})`,
      remedy: msg`Find the member that differs and replace it before anything else, then run ${clusterCommand`talosctl etcd alarm disarm -n <control-plane node>`}.`,
    });
  });
}

/** For a learner, other problems are expected and are not reported. */
function memberProblems(member: EtcdMember, observed: ObservedEtcd): readonly EtcdProblem[] {
  const view = observed.etcd.find(({ memberId }) => memberId === member.id);
  const node = nodeOfMember(member, observed);
  const label = node === undefined ? `member ${member.name || member.id}` : `on ${node}`;
  const learner = learnerProblem(label, node);
  if (member.isLearner) return [learner];
  if (view === undefined || member.name === "") return [absentMember(member, node, observed)];
  return [...(view.isLearner ? [learner] : []), ...viewProblems(view, observed)];
}

/** A learner does not count towards quorum, and the next node must not go down until it does (talos#5794). */
function learnerProblem(label: string, node: string | undefined): EtcdProblem {
  return problem("learner", node, {
    what: `etcd ${label} is a learner without a vote`,
    remedy: msg`Wait until Talos promotes it. To see how far it is behind: ${statusCommand}.`,
  });
}

function absentMember(
  member: EtcdMember,
  node: string | undefined,
  observed: ObservedEtcd,
): EtcdProblem {
  const hasStarted = member.name !== "";
  if (node !== undefined && hasStarted) return unresponsiveMember(node, observed);
  const remedy = joinMessages(["Get it running again.", ...removalAdvice(member, observed)], " ");
  if (node !== undefined)
    return problem("not-started", node, {
      what: `etcd on ${node} was added and has not started`,
      remedy,
    });
  const state = hasStarted ? "runs" : "has not started and belongs";
  const what = `etcd member ${member.name || member.id} ${state} on no node of this cluster`;
  return problem("no-node", node, { what, remedy });
}

function unresponsiveMember(node: string, observed: ObservedEtcd): EtcdProblem {
  return problem("no-answer", node, {
    what: `etcd on ${node} does not respond`,
    remedy: msg`Check with: ${clusterCommand`talosctl service etcd -n ${addressOf(node, observed)}`}. Get it running again first.`,
  });
}

function viewProblems(view: EtcdView, observed: ObservedEtcd): readonly EtcdProblem[] {
  const { node } = view;
  const lag = applyLagOf(view, observed.etcd);
  const remedy = msg`If this persists, check with: ${clusterCommand`talosctl logs etcd -n ${addressOf(node, observed)}`}.`;
  const found = (fact: EtcdFact, state: string): EtcdProblem =>
    problem(fact, node, { what: `etcd on ${node} ${state}`, remedy });
  return [
    ...(hasLeader(view) ? [] : [found("no-leader", "has no leader")]),
    ...(lag > 0 ? [found("behind", `still has to apply ${lag} committed entries`)] : []),
    ...view.errors.map((error) => found("error", `reports: ${error}`)),
  ];
}

/** Control-plane nodes that are in no member list (talos#9789, talos#8759). */
function nodesWithoutMember(
  members: readonly EtcdMember[],
  observed: ObservedEtcd,
): readonly EtcdProblem[] {
  const served = new Set(members.map((member) => nodeOfMember(member, observed)));
  const names = [
    ...observed.nodes.flatMap(({ name, role }) => (role === "controlplane" ? name : [])),
    ...observed.etcd.map(({ node }) => node),
  ];
  return [...new Set(names)]
    .filter((name) => !served.has(name))
    .map((node) => {
      const view = observed.etcd.find((each) => each.node === node);
      if (view?.isLearner === true) return learnerProblem(`on ${node}`, node);
      return problem("no-member", node, {
        remedy: unresponsiveMember(node, observed).remedy,
        what:
          view === undefined
            ? `etcd has no member on ${node}`
            : `etcd on ${node} is in no list of members`,
      });
    });
}

/** The views that disagree with the majority. In a tie, the first node's view counts as the majority. */
function differingLists(observed: ObservedEtcd): readonly EtcdProblem[] {
  const views = observed.etcd
    .filter(({ members, isLearner }) => members.length > 0 || !isLearner)
    .toSorted((left, right) => (left.node < right.node ? -1 : 1));
  const groups = [...groupBy(views, listOf).values()].toSorted((a, b) => b.length - a.length);
  const [[majority] = [], ...others] = groups;
  if (majority === undefined) return [];
  return others
    .flat()
    .map((view) => problem("lists-differ", view.node, differenceOf(view, majority, observed)));
}

function differenceOf(view: EtcdView, majority: EtcdView, observed: ObservedEtcd): Obstacle {
  const onlyIn = (one: EtcdView, other: EtcdView) =>
    one.members
      .filter(({ id }) => !other.members.some((member) => member.id === id))
      .map((member) => ({
        member,
        text: `${idAndName(member, observed.etcd)} only on ${one.node}`,
      }));
  const alone = [...onlyIn(view, majority), ...onlyIn(majority, view)];
  if (alone.length === 0) return sameIdsDiffer(view, majority, observed);
  const removals = alone.flatMap(({ member }) => removalAdvice(member, observed));
  return {
    what: `etcd on ${view.node} and on ${majority.node} lists different members: ${alone.map(({ text }) => text).join(", ")}`,
    remedy: joinMessages(
      [
        "Wait a minute: it takes time for all members to learn that one has joined or left.",
        ...(removals.length === 0 ? ["All of them respond, so do not remove any."] : removals),
      ],
      " ",
    ),
  };
}

function sameIdsDiffer(view: EtcdView, majority: EtcdView, observed: ObservedEtcd): Obstacle {
  const differing = view.members.flatMap((member) => {
    const other = majority.members.find(({ id }) => id === member.id);
    if (other === undefined || lineOf(other) === lineOf(member)) return [];
    const who = idAndName(member, observed.etcd);
    if (member.name === "") return [`${view.node} does not know the name of ${who}`];
    if (other.name === "") return [`${majority.node} does not know the name of ${who}`];
    return [
      `${who} is ${describeMember(member)} on ${view.node} and ${describeMember(other)} on ${majority.node}`,
    ];
  });
  return {
    what: `etcd on ${view.node} and on ${majority.node} lists the same ids, but ${differing.join(", and ")}`,
    remedy: msg`All members are present, so do not remove any. Wait a minute. If this persists, reboot the node with the outdated list while all others are healthy: ${clusterCommand`talosctl reboot -n ${addressOf(view.node, observed)}`}`,
  };
}

/** How to confirm that a member is dead and remove it. Empty for a member that responds. */
function removalAdvice({ id, peerUrls }: EtcdMember, { etcd }: ObservedEtcd): readonly Message[] {
  if (etcd.some(({ memberId }) => memberId === id)) return [];
  const where = peerUrls.length === 0 ? "" : ` (${peerUrls.join(", ")})`;
  return [
    msg`Remove ${id} only if it is dead: its machine${where} is permanently switched off or was reset, and this gets no response: ${clusterCommand`talosctl service etcd -n <its address>`}. Then run ${clusterCommand`talosctl etcd remove-member ${id} -n <control-plane node>`}.`,
  ];
}

function addressOf(node: string, { nodes, unreadable }: ObservedEtcd): string {
  return [...nodes, ...unreadable].find(({ name }) => name === node)?.address ?? node;
}

function idAndName({ id }: EtcdMember, views: readonly EtcdView[]): string {
  const name = membersOf(views).find((member) => member.id === id)?.name ?? "";
  return name === "" ? id : `${id} (${name})`;
}

function describeMember({ name, isLearner, peerUrls }: EtcdMember): string {
  return `${name}${isLearner ? ", a learner," : ""} at ${peerUrls.join(", ") || "no address"}`;
}

function listOf({ members }: EtcdView): string {
  return members.map(lineOf).toSorted().join("\n");
}

function lineOf({ id, name, isLearner, peerUrls }: EtcdMember): string {
  return [id, name, isLearner, ...peerUrls.toSorted()].join(" ");
}

function disagreements(views: readonly EtcdView[]): readonly EtcdProblem[] {
  const leaders = new Set(views.filter(hasLeader).map(({ leaderId }) => leaderId));
  const terms = new Set(views.map(({ raftTerm }) => raftTerm));
  const remedy = msg`An election takes seconds. If this persists, check with: ${statusCommand}.`;
  const found = (fact: EtcdFact, what: string) => problem(fact, undefined, { what, remedy });
  return [
    ...(leaders.size > 1 ? [found("leaders-differ", "etcd members follow different leaders")] : []),
    ...(terms.size > 1 ? [found("terms-differ", "etcd members are in different terms")] : []),
  ];
}

/** Whether quorum survives the loss of one voter. It does not with one or two voters. */
export function checkMemberLoss(views: readonly EtcdView[]): readonly EtcdProblem[] {
  const voters = membersOf(views).filter(({ isLearner }) => !isLearner).length;
  if (survivesLoss(voters)) return [];
  return [
    problem("no-quorum", undefined, {
      what: `etcd has no quorum without it: ${quorumOf(voters)} of ${voters} voting members must stay, so etcd and the Kubernetes API would stop until it is back`,
      remedy: msg`To permit that, ${addToAllow("control-plane-downtime")}.`,
    }),
  ];
}

/** Merges obstacles, without duplicate remedies. */
export function mergeObstacles(obstacles: readonly Obstacle[]): Obstacle {
  return {
    what: obstacles.map(({ what }) => what).join("; "),
    remedy: joinMessages(uniqueMessages(obstacles.map(({ remedy }) => remedy)), " "),
  };
}
