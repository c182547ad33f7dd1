import { clusterCommand } from "../../../errors/shell-commands";
import { joinMessages, type Message, msg } from "../../../errors/message";
import { shellQuote } from "../../../errors/shell-quote";
import { type Change, type PatchChange, patchChanges } from "../../../model/changes/hop-changes";
import {
  imageEntries,
  previousImages,
  imageAt,
  configuredVersion,
} from "../../../model/changes/kubernetes-images";
import type { KubernetesImages, Node } from "../../../model/node";
import { imagePatch } from "../../../model/configuration-patch";
import type { BegunHop, WorkloadRollout, KubernetesChange } from "../../../model/unresolved";
import type { Version } from "../../../model/version";
import { machineConfigCommand } from "../../../model/lossy-talosctl";
import {
  begunRollouts,
  clusterWideChange,
  isKubeProxy,
} from "../../../model/changes/kubernetes-change";
import { canReturnTo } from "../../../plan/previous-minor";
import { cliCommand, placeholder } from "../../../errors/commands";
import { type KubernetesApi, unlessPortError } from "../../../ports";
import { revisionOf, templateOf } from "../../../workloads/templates";
import {
  type Blame,
  type Round,
  emptyRound,
  orderRounds,
  reversible,
} from "../rollback/kubernetes-suspects";
import type { PatchedNode } from "../rollback/revert-patch";
import { isRestorable } from "../../upgrade/manifests/restore-add-ons";
import type { FailureFacts } from "./failure-facts";
import { controlPlaneOf } from "../../../model/snapshot";

/**
 * The way back from a Kubernetes hop that no edit of the stack can undo: the rounds of its rollback, as commands.
 * `restored` are the add-ons that may have their previous template again.
 */
export function revertKubernetes(
  facts: FailureFacts,
  restored: readonly WorkloadRollout[],
): readonly Message[] {
  const { hop, snapshot } = facts;
  const change = hop?.kubernetes;
  if (hop === undefined || change === undefined) return [];
  const blame = recordedBlame(hop, change);
  const isIrreversible = !canReturnTo(snapshot, change.from);
  const [only, other] = controlPlaneOf(snapshot);
  const hasRun = facts.diagnosis.code !== "COMPONENT_NOT_READY";
  if (isIrreversible && hasRun && facts.isUnreachable && only !== undefined && other === undefined)
    return [replaceOnlyApiServer(only, change.to)];

  // `rollbackOnFailure` leaves a user's add-on alone, but its owner may undo it.
  const allOfUser = begunRollouts(change).filter(({ isOfTalos, before }) => !isOfTalos && before);
  const ofUser = allOfUser.filter((each) => blame.rollouts.includes(each));
  const undo = (rollouts: readonly WorkloadRollout[]): Message[] =>
    rollouts.filter((each) => !restored.includes(each)).map(undoCommand);
  const rounds = listRounds(facts, blame).map(({ controlPlane, addOns, kubelets }) => {
    const others = [...undo(addOns), ...kubelets.flatMap(revertCommand)];
    const components = controlPlane.flatMap(revertCommand);
    // Everything else needs a control plane that works.
    return blame.components.length > 0 ? [...components, ...others] : [...others, ...components];
  });
  const last = undo([...allOfUser.filter((each) => !ofUser.includes(each)), ...keptAddOns(hop)]);
  const [first, ...later] = [undo(ofUser), ...rounds, last].filter(({ length }) => length > 0);
  const lines: Message[] = [];
  if (first !== undefined)
    lines.push("To go back, run these commands once, one at a time:", ...first);
  if (ofUser.length > 0) lines.push("Also correct the manifest in the machine configuration.");
  if (later.length > 0)
    lines.push("If that does not help, the next run prints what else can go back.");
  if (isIrreversible && hasRun) lines.push(explainMinorLimit(change.to));
  return lines;
}

/** Talos ships its add-ons for every Kubernetes version, so a way back leaves them as they are. Only kube-proxy follows it. */
function keptAddOns({ kind, isUpgrade, kubernetes }: BegunHop): readonly WorkloadRollout[] {
  if (kind !== "kubernetes" || isUpgrade || kubernetes?.replaces === undefined) return [];
  return kubernetes.rollouts.filter((each) => isRestorable(each) && !isKubeProxy(each));
}

export function explainMinorLimit(version: Version): string {
  return `There is no way back to the previous minor for the API servers. If Kubernetes ${version} is the cause, request a fixed release.`;
}

function recordedBlame(hop: BegunHop, change: KubernetesChange): Blame {
  const failed = (kind: PatchChange["kind"]): string[] =>
    patchChanges(hop, kind).flatMap(({ hasFailed, node }) => (hasFailed ? node : []));
  const components = failed("control-plane");
  const kubelets = components.length > 0 ? [] : failed("kubelet");
  const rollouts = begunRollouts(change).filter(({ isSuspect }) => isSuspect);
  return { components, kubelets, rollouts };
}

function listRounds({ hop, snapshot, diagnosis }: FailureFacts, blame: Blame): readonly Round[] {
  const scope = {
    hop,
    snapshot,
    mayRevert: ({ from }: Pick<Change, "from">) => from !== hop?.replaces,
  };
  let rounds = orderRounds(scope, blame);
  // The operator may have reverted the blamed kubelets already.
  if (rounds.length === 0) rounds = orderRounds(scope, { ...blame, kubelets: [] });
  const hasComponents = rounds.some(({ controlPlane }) => controlPlane.length > 0);
  if (hasComponents) return rounds;
  const controlPlane = patchChanges(hop, "control-plane");
  if (diagnosis.code !== "COMPONENT_NOT_READY") {
    // No run undoes them for a workload or a health check, but they may always be a minor behind. A failed talosctl is no reason to.
    const isSuspect = diagnosis.code !== "KUBERNETES_NOT_UPGRADED" && clusterWideChange(hop);
    const patches = isSuspect ? controlPlane : [];
    return [
      ...rounds,
      { ...emptyRound, controlPlane: reversible(scope, patches).map(withoutApiServer) },
    ];
  }
  // A component that has never started has stored nothing, so it can go back in any hop.
  const failed = controlPlane.filter(({ hasFailed }) => hasFailed);
  return [{ ...emptyRound, controlPlane: reversible(scope, failed) }];
}

function withoutApiServer({ node, part }: PatchedNode): PatchedNode {
  const { "kube-apiserver": _kept, ...previousTags } = part.previousTags;
  return { node, part: { ...part, previousTags } };
}

/** Omits the components that have gone back already. */
function imagesToRevert({ node, part }: PatchedNode): KubernetesImages {
  return Object.fromEntries(
    imageEntries(previousImages(part, node)).filter(
      ([name]) => configuredVersion(node, name) === part.to,
    ),
  );
}

function revertCommand(patched: PatchedNode): readonly Message[] {
  const images = imagesToRevert(patched);
  return imageEntries(images).length === 0 ? [] : [patchCommand(patched.node, images)];
}

/** No run can take the Lease, and the previous minor may not read what this one has stored. */
function replaceOnlyApiServer(node: Node, version: Version): Message {
  const image = imageAt(node, "kube-apiserver", version).replace(version, "<fixed version>");
  const restore = cliCommand("restore-help", { words: [placeholder("snapshot")] });
  return joinMessages(
    [
      "No run can start while the only API server is down. Give it a fixed release of its minor, and then request that release:",
      patchCommand(node, { "kube-apiserver": image }),
      msg`If there is none, restore the backup from before the upgrade, which loses all later changes: ${restore}`,
    ],
    "\n",
  );
}

function undoCommand({ kind, namespace, name }: WorkloadRollout): Message {
  const workload = shellQuote(`${kind.toLowerCase()}/${name}`);
  return clusterCommand`kubectl rollout undo --namespace ${shellQuote(namespace)} ${workload}`;
}

function patchCommand(node: Node, images: KubernetesImages): Message {
  const flags = imageEntries(images)
    .map(([name, image]) => imagePatch(node, name, image))
    .map((patch) => `--patch ${shellQuote(JSON.stringify(patch))}`);
  return machineConfigCommand(
    "patch",
    [node.talosVersion],
    `-n ${node.address} --mode no-reboot ${flags.join(" ")}`,
  );
}

/**
 * The add-ons that have their previous template again, or may have it because the read has failed. A second
 * `kubectl rollout undo` would reinstall the failed one.
 */
export async function readRestoredRollouts(
  kubernetes: Pick<KubernetesApi, "objects">,
  { hop, isUnreachable }: Pick<FailureFacts, "hop" | "isUnreachable">,
): Promise<readonly WorkloadRollout[]> {
  const restored: WorkloadRollout[] = [];
  for (const rollout of isUnreachable ? [] : begunRollouts(hop?.kubernetes)) {
    const { kind, namespace, name, before } = rollout;
    const selection = { apiVersion: "apps/v1", kind, namespace, name };
    const found = await unlessPortError(kubernetes.objects(selection));
    const isRestored = found?.some(
      (live) => revisionOf(templateOf(live)).digest === before?.digest,
    );
    if (isRestored ?? true) restored.push(rollout);
  }
  return restored;
}
