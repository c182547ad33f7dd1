import { type KubernetesImages, lockAnnotation, type Node } from "../../../model/node";
import { type CommandOptions, unlessPortError } from "../../../ports";
import { callFailedError } from "../../../verify/wait-for";
import { setImages } from "./patch-images";
import { namesImage } from "../../../model/images";
import type { RunState } from "../../job/run-state";
import { describeOutcome } from "../../job/connection/talosctl-command";
import { pullWithRetries } from "../../cluster/images/retry-pull";

const commandMs = 300_000;

/**
 * Sets images in the machine configuration, and keeps a staged one. That takes only the Talos API.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function replaceImages(
  run: RunState,
  node: Node,
  images: KubernetesImages,
): Promise<void> {
  const { kubernetes } = run.ports;
  const listed = await unlessPortError(kubernetes.nodes(node.name));
  if (listed?.some(({ annotations }) => lockAnnotation in annotations))
    throw callFailedError(`${node.name} is locked`);
  // Without the Kubernetes API, no other run can acquire the Lease either.
  const options = { deadlineMs: commandMs, withoutLease: listed === undefined };
  if (images.kubelet !== undefined) await requireKubeletImage(run, node, images.kubelet, options);
  const failure = await setImages(run, node, images, options);
  if (failure !== undefined)
    throw callFailedError(`${node.name} did not accept its images: ${failure.outcome}`);
}

/** Talos deletes an unused image after an hour, and stops the running kubelet before it pulls another. */
async function requireKubeletImage(
  { ports }: RunState,
  { name, address }: Node,
  image: string,
  options: CommandOptions,
): Promise<void> {
  if (namesImage((await unlessPortError(ports.talos.systemImages(address))) ?? [], image)) return;
  const result = await pullWithRetries(ports, { address, image }, options);
  if (result.exitCode !== 0)
    throw callFailedError(`${name} could not pull ${image}: ${describeOutcome(result)}`);
}
