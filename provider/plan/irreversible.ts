import type { Rejection } from "../model/fallback";
import {
  type EtcdChange,
  type Finding,
  type Hop,
  isRebootOnly,
  type Plan,
  type UpgradeNode,
} from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import { groupBy, listed } from "../model/text";
import { isOlder, minorOf, type Version } from "../model/version";
import { acceptsKubernetes, talosMinorOf } from "../releases/matrix";
import { findAcceptance } from "./fallbacks";
import { isEtcdReversible } from "../releases/etcd-versions";
import { allows, type AllowFields } from "../model/allow";

interface Cluster {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  readonly matrix: SupportMatrix;
  readonly held: readonly Rejection[];
}

/** What the first hop replaces after a failure, and what a later hop of the other component does. */
type FailedVersions = Readonly<Record<"replaces" | "precedes", Version | undefined>>;

/** Marks the changes that `rollbackOnFailure` will not undo. */
export function markIrreversible(hops: readonly Hop[], cluster: Cluster): readonly Hop[] {
  if (!cluster.request.rollbackOnFailure) return hops;
  let kubernetes = [...new Set(kubernetesVersionsOf(cluster.snapshot))];
  return hops.map((hop) => {
    if (hop.kind === "kubernetes") kubernetes = [hop.to];
    const changes = hop.changes.map((change) => {
      if (!("node" in change)) return change;
      const accepted = findAcceptance(change, cluster.held, cluster.request);
      const noRollback =
        whyEtcdNeverReturns(change, cluster.snapshot) ??
        whyIrreversible(change, kubernetes, cluster.matrix) ??
        (accepted && `allow has "retry-fallback:${accepted}"`);
      return noRollback === undefined ? change : { ...change, noRollback };
    });
    return { ...hop, changes };
  });
}

/** The run chooses the order of the members, so `whyEtcdStays` decides again before a rollback. */
function whyEtcdNeverReturns(change: UpgradeNode, { nodes }: ClusterSnapshot): string | undefined {
  const { etcd, node: name } = change;
  if (etcd === undefined || isOlder(change.to, change.from)) return undefined;
  const node = nodes.find((each) => each.name === name);
  const isOfTalos = !isRebootOnly(change) && !node?.stagedEtcd && !node?.configuration?.etcdImage;
  const hasPeers = nodes.some((each) => each !== node && each.role === "controlplane");
  return whyEtcdStays(etcd, isOfTalos && hasPeers ? [etcd.from] : []);
}

/** Why a member cannot return from a new minor while the others run these versions. Undefined if it can. */
export function whyEtcdStays(
  etcd: EtcdChange | undefined,
  others: readonly Version[],
): string | undefined {
  if (etcd === undefined || isEtcdReversible(etcd, others)) return undefined;
  return `a rollback of Talos does not downgrade etcd's data from ${minorOf(etcd.to)} to ${minorOf(etcd.from)}`;
}

/** Why a node cannot return from this change while these Kubernetes versions run. Undefined if it can. */
export function whyIrreversible(
  { from, to }: Pick<UpgradeNode, "from" | "to">,
  kubernetes: readonly Version[],
  matrix: SupportMatrix,
): string | undefined {
  if (isOlder(to, from)) return `the change to Talos ${to} is itself a downgrade`;
  if (from === to) return undefined;
  const previous = talosMinorOf(matrix, from);
  if (previous === undefined) return `the release data does not cover Talos ${from}`;
  const unsupported = kubernetes.find((version) => !acceptsKubernetes(previous, version));
  return unsupported && `Talos ${from} does not support Kubernetes ${unsupported}`;
}

/** Names the hops for which `rollbackOnFailure` has no effect. The advisory `etcd-minor-upgrade` covers the last member. */
export function irreversibleFindings(
  { hops }: Plan,
  request: Request,
  repair?: FailedVersions,
): readonly Finding[] {
  if (!request.rollbackOnFailure) return [];
  const messages: string[] = [];
  for (const each of hops) {
    const { kind, to } = each;
    const broken = brokenVersionsOf(each, hops, repair);
    if (kind === "kubernetes") messages.push(...describeKubernetes(each, request, broken));
    const nodes = each.changes
      .filter((change) => "node" in change)
      .map((change) => withoutReturnTo(broken, change));
    const hop = kind === "reboot" ? "reboot" : `hop to Talos ${to}`;
    for (const [reason, group] of groupBy(nodes, ({ noRollback = "" }) => noRollback)) {
      const names = listed(group.map(({ node }) => node));
      if (reason !== "") messages.push(`The ${hop} is not rolled back on ${names}: ${reason}.`);
    }
  }
  const irreversible = messages.map((message): Finding => ({
    code: "no-rollback",
    severity: "warning",
    message,
    remedy: "If it fails, the run stops and the repair is manual.",
  }));
  return [...irreversible, ...kexecFindings(hops, request)];
}

/** The versions that the hop replaces because they have failed, or are declared broken. */
function brokenVersionsOf(
  hop: Hop,
  hops: readonly Hop[],
  repair?: FailedVersions,
): readonly Version[] {
  const { repairs = [] } = hop;
  const failed = hop === hops[0] ? repair?.replaces : repair?.precedes;
  const isFirstOfKind = hop === hops.find(({ kind }) => kind === hop.kind);
  return failed !== undefined && isFirstOfKind ? [...new Set([failed, ...repairs])] : repairs;
}

function withoutReturnTo(broken: readonly Version[], change: UpgradeNode): UpgradeNode {
  if (change.noRollback !== undefined || !broken.includes(change.from)) return change;
  return { ...change, noRollback: `it is a repair, and nothing returns to Talos ${change.from}` };
}

/** Why `rollbackOnFailure` does not revert a kubelet or a control plane. Undefined if it does. */
export function whyPatchIsIrreversible(
  { from, to }: Pick<Hop, "from" | "to">,
  request: AllowFields,
): string | undefined {
  if (isOlder(to, from)) return "it is itself a downgrade";
  return allows(request, "retry-fallback", to) ? `allow has "retry-fallback:${to}"` : undefined;
}

function describeKubernetes(
  hop: Hop,
  request: Request,
  broken: readonly Version[],
): readonly string[] {
  const ofRepair = `it is a repair, and nothing returns to Kubernetes ${listed(broken)}`;
  const reason = whyPatchIsIrreversible(hop, request) ?? (broken.length > 0 ? ofRepair : undefined);
  if (reason !== undefined)
    return [`The hop to Kubernetes ${hop.to} is not rolled back: ${reason}.`];
  if (minorOf(hop.from) === minorOf(hop.to)) return [];
  return [
    `API servers that have run Kubernetes ${hop.to} are not rolled back. Kubelets and Talos' add-ons are.`,
  ];
}

/** Talos skips kexec only for a reboot request, and a rollback is none (v1.13.9 …/v1alpha1_sequencer_tasks.go, KexecPrepare). */
function kexecFindings(hops: readonly Hop[], { rebootMode }: Request): readonly Finding[] {
  const mayRollBackTalos = hops
    .flatMap(({ changes }) => changes)
    .some((change) => "node" in change && !isRebootOnly(change) && change.noRollback === undefined);
  if (rebootMode !== "powercycle" || !mayRollBackTalos) return [];
  return [
    {
      code: "rollback-uses-kexec",
      severity: "warning",
      message:
        "A rollback of Talos reboots with kexec where available, although rebootMode is powercycle.",
      remedy:
        "If kexec hangs on these machines, be ready to power-cycle a node that is rolled back.",
    },
  ];
}
