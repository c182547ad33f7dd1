import type { UpgradeError } from "../../errors/upgrade-error";
import { patchStateOn, previousImages } from "../../model/changes/kubernetes-images";
import { describePrevious } from "../../model/changes/part-traits";
import type { PatchPart } from "../../model/changes/parts";
import { patchTraits } from "../../model/changes/patch-traits";
import { describeFields, type KubernetesImages, lockAnnotation, type Node } from "../../model/node";
import { type CommandOptions, unlessPortError } from "../../ports";
import { callFailedError } from "../../verify/wait-for";
import { checksFailedError } from "../checks";
import { patchEffects } from "../kubernetes/patch-effects";
import { readConfigured, setImages } from "../kubernetes/patch-images";
import { namesImage } from "../node/pull-image";
import type { RunState } from "../run-state";
import { throwIfStopped } from "../stopping";
import { describeOutcome } from "../talosctl-command";

/** A node, and the part of a Kubernetes hop that it has got. */
export interface PatchedNode {
  readonly node: Node;
  readonly part: PatchPart;
}

const commandMs = 300_000;

/**
 * Restores the node's previous images, unless it has them already. That takes only the Talos API. Returns the error if
 * they do not run either.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function revertPatch(
  run: RunState,
  { node: known, part }: PatchedNode,
): Promise<UpgradeError | undefined> {
  const { name } = known;
  const { reporter } = run.ports;
  const target = describePrevious([part]);
  throwIfStopped(run, `before ${name} was rolled back`);
  const node = await readConfigured(run, known);
  const state = patchStateOn(part, node);
  if (state === "replaced")
    throw callFailedError(`someone else has changed the Kubernetes images of ${name}`);
  reporter.emit({ kind: "phase-started", of: "node", name, does: "installs" });
  try {
    if (state === "applied") {
      reporter.warn(`${name}: rolling back to ${target}`);
      await restoreImages(run, node, previousImages(part, node));
    }
    run.progress.patched.set(name, "revert");
    run.progress.notes.push(`${name} was rolled back to ${target}`);
    const reason = await patchEffects[part.kind].awaitReverted(run, node, part);
    if (reason !== undefined)
      return checksFailedError({ what: `${target} to run`, node: name }, reason, "");
    const { component } = patchTraits[part.kind];
    reporter.emit({ kind: "node-upgraded", node: name, version: part.from, component });
    return undefined;
  } finally {
    reporter.emit({ kind: "phase-started", of: "node", name, does: undefined });
  }
}

async function restoreImages(run: RunState, node: Node, images: KubernetesImages): Promise<void> {
  const { talos, talosctl, kubernetes, reporter } = run.ports;
  const listed = await unlessPortError(kubernetes.nodes(node.name));
  if (listed?.some(({ annotations }) => lockAnnotation in annotations))
    throw callFailedError(`${node.name} is locked`);
  // Without the Kubernetes API, no other run can acquire the Lease either.
  const options = { deadlineMs: commandMs, withoutLease: listed === undefined };
  if (images.kubelet !== undefined) await requireKubeletImage(run, node, images.kubelet, options);
  const stagedText = node.staged && (await talos.persistentConfiguration(node.address));
  const outcome = await setImages(run, node, images, options);
  if (outcome !== undefined)
    throw callFailedError(`${node.name} did not accept its previous images: ${outcome}`);
  if (node.staged === undefined || stagedText === undefined) return;
  // The patch has discarded what someone staged in the meantime.
  const { exitCode } = await talosctl.stageConfiguration(node.address, stagedText, options);
  const change = `its staged change of ${describeFields(node.staged)}`;
  reporter.warn(
    exitCode === 0
      ? `${node.name}: ${change} is kept. Check its Kubernetes images before the node reboots.`
      : `${node.name}: the rollback has discarded ${change}. Stage it again.`,
  );
}

/** Talos deletes an unused image after an hour, and stops the running kubelet before it pulls another. */
async function requireKubeletImage(
  { ports }: RunState,
  { name, address }: Node,
  image: string,
  options: CommandOptions,
): Promise<void> {
  if (namesImage((await unlessPortError(ports.talos.systemImages(address))) ?? [], image)) return;
  const result = await ports.talosctl.pullImage(address, image, options);
  if (result.exitCode !== 0)
    throw callFailedError(`${name} could not pull ${image}: ${describeOutcome(result)}`);
}
