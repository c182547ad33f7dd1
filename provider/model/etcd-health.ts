import type { Severity } from "./plan";
import { hasLeader, membersOf, nodeOfMember, quorumOf, type SeenEtcd, survivesLoss } from "./etcd";
import { applyLagOf, type EtcdMember, type EtcdView } from "./snapshot";
import { groupBy } from "./text";

/** What can be wrong with etcd. Plan, preview and checks take what concerns them; the guard takes all. */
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
  /** Name of the node, where it is one. */
  readonly node: string | undefined;
}

/** Why something may not be done now. */
export interface Obstacle {
  /** A clause without full stop that stands alone. */
  readonly what: string;
  /** What to do about it, in whole sentences. */
  readonly remedy: string;
}

const statusCommand = "talosctl etcd status -n <control-plane node>";

/**
 * All that is wrong with etcd. Talos tells no cluster id (v1.13.0 api/machine/machine.proto), so two clusters
 * are told apart by their lists: a member's id is a hash of its peer URLs and its cluster (etcd v3.6
 * server/etcdserver/api/membership/member.go).
 */
export function judgeEtcd(seen: SeenEtcd): readonly EtcdProblem[] {
  const members = membersOf(seen.etcd);
  if (members.every(({ isLearner }) => isLearner)) return [...alarms(seen), ...missingVoters(seen)];
  return [
    ...alarms(seen),
    ...members.flatMap((member) => memberProblems(member, seen)),
    ...nodesWithoutMember(members, seen),
    ...differingLists(seen),
    ...disagreements(seen.etcd),
  ];
}

/** Where no list names a voter. */
function missingVoters(seen: SeenEtcd): readonly EtcdProblem[] {
  const silent = seen.nodes.filter(
    ({ name, role }) => role === "controlplane" && !seen.etcd.some(({ node }) => node === name),
  );
  if (silent.length > 0) return silent.map(({ name }) => silence(name, seen));
  const remedy = "See why with: talosctl service etcd -n <control-plane node>.";
  return [problem("no-answer", undefined, { what: "etcd has no voting member", remedy })];
}

function problem(fact: EtcdFact, node: string | undefined, obstacle: Obstacle): EtcdProblem {
  return { fact, severity: fact === "alarm" ? "blocker" : "warning", node, ...obstacle };
}

/**
 * After NOSPACE etcd takes no writes until it is disarmed: neither a cordon nor `upgrade-k8s` could work.
 * CORRUPT means that members hold different data (etcd v3.6 documentation, "Maintenance").
 */
function alarms(seen: SeenEtcd): readonly EtcdProblem[] {
  const raised = [...new Set(seen.etcd.flatMap((view) => view.alarms))].toSorted();
  return raised.map((alarm) => {
    const member = membersOf(seen.etcd).find(({ id }) => alarm.includes(id));
    const node = member && nodeOfMember(member, seen);
    const where = node === undefined ? `alarm ${alarm}` : `alarm on ${node}`;
    if (alarm.startsWith("NOSPACE"))
      return problem("alarm", node, {
        what: `etcd is out of space (${where})`,
        remedy:
          "Free space with talosctl etcd defrag -n <node>, one node at a time, then run talosctl etcd alarm disarm -n <control-plane node>.",
      });
    return problem("alarm", node, {
      what: alarm.startsWith("CORRUPT")
        ? `etcd holds different data on its members (${where})`
        : `etcd raises an alarm (${alarm})`,
      remedy:
        "Find the member that differs and replace it before anything else, then run talosctl etcd alarm disarm -n <control-plane node>.",
    });
  });
}

/** A learner has no vote: whatever else is wrong with it is part of that. */
function memberProblems(member: EtcdMember, seen: SeenEtcd): readonly EtcdProblem[] {
  const view = seen.etcd.find(({ memberId }) => memberId === member.id);
  const node = nodeOfMember(member, seen);
  const called = node === undefined ? `member ${member.name || member.id}` : `on ${node}`;
  const learner = learnerProblem(called, node);
  if (member.isLearner) return [learner];
  if (view === undefined || member.name === "") return [absence(member, node, seen)];
  return [...(view.isLearner ? [learner] : []), ...viewProblems(view, seen)];
}

/** It does not count for quorum, and the next node must not go down before it does (talos#5794). */
function learnerProblem(called: string, node: string | undefined): EtcdProblem {
  return problem("learner", node, {
    what: `etcd ${called} is a learner without a vote`,
    remedy: `Wait until Talos promotes it. To see how far it is behind: ${statusCommand}.`,
  });
}

function absence(member: EtcdMember, node: string | undefined, seen: SeenEtcd): EtcdProblem {
  const hasStarted = member.name !== "";
  if (node === undefined) {
    const state = hasStarted ? "runs" : "has not started and belongs";
    return problem("no-node", node, {
      what: `etcd member ${member.name || member.id} ${state} on no node of this cluster`,
      remedy: ["Bring it back.", ...removalOf(member, seen)].join(" "),
    });
  }
  if (hasStarted) return silence(node, seen);
  return problem("not-started", node, {
    what: `etcd on ${node} was added and has not started`,
    remedy: ["Bring it back.", ...removalOf(member, seen)].join(" "),
  });
}

function silence(node: string, seen: SeenEtcd): EtcdProblem {
  return problem("no-answer", node, {
    what: `etcd on ${node} does not answer`,
    remedy: `See why with: talosctl service etcd -n ${addressOf(node, seen)}. Bring it back first.`,
  });
}

function viewProblems(view: EtcdView, seen: SeenEtcd): readonly EtcdProblem[] {
  const { node } = view;
  const lag = applyLagOf(view, seen.etcd);
  const remedy = `If it lasts, see why with: talosctl logs etcd -n ${addressOf(node, seen)}.`;
  const found = (fact: EtcdFact, state: string): EtcdProblem =>
    problem(fact, node, { what: `etcd on ${node} ${state}`, remedy });
  return [
    ...(hasLeader(view) ? [] : [found("no-leader", "knows no leader")]),
    ...(lag > 0 ? [found("behind", `still has to apply ${lag} committed entries`)] : []),
    ...view.errors.map((error) => found("error", `reports: ${error}`)),
  ];
}

/** Control-plane nodes that no list has a member of (talos#9789, talos#8759). */
function nodesWithoutMember(
  members: readonly EtcdMember[],
  seen: SeenEtcd,
): readonly EtcdProblem[] {
  const served = new Set(members.map((member) => nodeOfMember(member, seen)));
  const names = [
    ...seen.nodes.flatMap(({ name, role }) => (role === "controlplane" ? name : [])),
    ...seen.etcd.map(({ node }) => node),
  ];
  return [...new Set(names)]
    .filter((name) => !served.has(name))
    .map((node) => {
      const view = seen.etcd.find((each) => each.node === node);
      if (view?.isLearner === true) return learnerProblem(`on ${node}`, node);
      return problem("no-member", node, {
        remedy: silence(node, seen).remedy,
        what:
          view === undefined
            ? `etcd has no member on ${node}`
            : `etcd on ${node} is in no list of members`,
      });
    });
}

/** The views that do not agree with most others; between two camps of one size the first node's counts. */
function differingLists(seen: SeenEtcd): readonly EtcdProblem[] {
  const views = seen.etcd
    .filter(({ members, isLearner }) => members.length > 0 || !isLearner)
    .toSorted((left, right) => (left.node < right.node ? -1 : 1));
  const camps = [...groupBy(views, listOf).values()].toSorted((a, b) => b.length - a.length);
  const [most] = camps[0] ?? [];
  if (most === undefined) return [];
  return camps
    .slice(1)
    .flatMap((camp) =>
      camp.map((view) => problem("lists-differ", view.node, differenceOf(view, most, seen))),
    );
}

function differenceOf(view: EtcdView, most: EtcdView, seen: SeenEtcd): Obstacle {
  const onlyIn = (one: EtcdView, other: EtcdView) =>
    one.members
      .filter(({ id }) => !other.members.some((member) => member.id === id))
      .map((member) => ({ member, text: `${idAndName(member, seen.etcd)} only on ${one.node}` }));
  const alone = [...onlyIn(view, most), ...onlyIn(most, view)];
  if (alone.length === 0) return sameIdsDiffer(view, most, seen);
  const removals = alone.flatMap(({ member }) => removalOf(member, seen));
  return {
    what: `etcd on ${view.node} and on ${most.node} lists different members: ${alone.map(({ text }) => text).join(", ")}`,
    remedy: [
      "Wait a minute: a member that has just joined or left is not known everywhere.",
      ...(removals.length === 0 ? ["All of them answer, so remove none."] : removals),
    ].join(" "),
  };
}

function sameIdsDiffer(view: EtcdView, most: EtcdView, seen: SeenEtcd): Obstacle {
  const differing = view.members.flatMap((member) => {
    const other = most.members.find(({ id }) => id === member.id);
    if (other === undefined || lineOf(other) === lineOf(member)) return [];
    const who = idAndName(member, seen.etcd);
    if (member.name === "") return [`${view.node} does not know the name of ${who}`];
    if (other.name === "") return [`${most.node} does not know the name of ${who}`];
    return [`${who} is ${wordsFor(member)} on ${view.node} and ${wordsFor(other)} on ${most.node}`];
  });
  return {
    what: `etcd on ${view.node} and on ${most.node} lists the same ids, but ${differing.join(", and ")}`,
    remedy: `All members are there: remove none. Wait a minute. If it stays so, reboot the node that does not know it, while all others are healthy: talosctl reboot -n ${addressOf(view.node, seen)}`,
  };
}

/** How to remove a member, and first how to be sure that it is dead; nothing for one that answers. */
function removalOf({ id, peerUrls }: EtcdMember, { etcd }: SeenEtcd): readonly string[] {
  if (etcd.some(({ memberId }) => memberId === id)) return [];
  const where = peerUrls.length === 0 ? "" : ` (${peerUrls.join(", ")})`;
  return [
    `Remove ${id} only if it is dead: its machine${where} is switched off for good or was reset, and talosctl service etcd -n <its address> does not answer. Then run talosctl etcd remove-member ${id} -n <control-plane node>.`,
  ];
}

function addressOf(node: string, { nodes, unreadable }: SeenEtcd): string {
  return [...nodes, ...unreadable].find(({ name }) => name === node)?.address ?? node;
}

function idAndName({ id }: EtcdMember, views: readonly EtcdView[]): string {
  const name = membersOf(views).find((member) => member.id === id)?.name ?? "";
  return name === "" ? id : `${id} (${name})`;
}

function wordsFor({ name, isLearner, peerUrls }: EtcdMember): string {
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
  const remedy = `An election takes seconds. If it lasts, see: ${statusCommand}.`;
  const found = (fact: EtcdFact, what: string) => problem(fact, undefined, { what, remedy });
  return [
    ...(leaders.size > 1 ? [found("leaders-differ", "etcd members follow different leaders")] : []),
    ...(terms.size > 1 ? [found("terms-differ", "etcd members are in different terms")] : []),
  ];
}

/** What is wrong with taking one voting member away: one or two voters lose quorum by it, four keep it as three do. */
export function judgeLoss(views: readonly EtcdView[]): readonly EtcdProblem[] {
  const voters = membersOf(views).filter(({ isLearner }) => !isLearner).length;
  if (survivesLoss(voters)) return [];
  return [
    problem("no-quorum", undefined, {
      what: `etcd has no quorum without it: ${quorumOf(voters)} of ${voters} voting members must stay, so etcd and the Kubernetes API would stop until it is back`,
      remedy: 'To permit that, add "control-plane-downtime" to allow.',
    }),
  ];
}

/** Several obstacles as one, each remedy once. */
export function summed(obstacles: readonly Obstacle[]): Obstacle {
  return {
    what: obstacles.map(({ what }) => what).join("; "),
    remedy: [...new Set(obstacles.map(({ remedy }) => remedy))].join(" "),
  };
}
