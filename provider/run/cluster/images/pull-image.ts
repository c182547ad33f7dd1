import { isRebootOnly, type UpgradeNode } from "../../../model/plan";
import { UpgradeError } from "../../../errors/upgrade-error";
import { type TalosApi, unlessPortError } from "../../../ports";
import type { RunState } from "../../job/run-state";
import { describeOutcome } from "../../job/connection/talosctl-command";
import { groupBy } from "../../../model/text";
import { throwIfStopped } from "../../job/stopping";
import { withRetry } from "../../../verify/wait-for";
import { readNode, isDeleted } from "../cordon/cordon";
import { namesImage } from "../../../model/images";
import { pullWithRetries } from "./retry-pull";
import { finishAll } from "../../../ports/waiting";
import { requestLimiter } from "../../../ports/requests";

/** Limits the load on the registry or image factory. */
export const pullsAtOnce = 16;

/** An image, and the node that pulls it. */
export interface ImagePull extends Pick<UpgradeNode, "node" | "address" | "image"> {
  /** `cri` for the image of a pod, which the kubelet would otherwise pull again. */
  readonly namespace?: "cri";
}

/**
 * Pulls the image unless the node has it. Otherwise a node that joined or was unlocked late would fail only after its
 * drain.
 *
 * @throws UpgradeError IMAGE_NOT_PULLED, NODE_LEFT_KUBERNETES, RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export async function requireImage(run: RunState, change: UpgradeNode): Promise<void> {
  const { node, address, image } = change;
  if (isRebootOnly(change)) return;
  if ((await imageStatus(image, run.ports.talos, address)) === "present") return;
  throwIfStopped(run, `before ${node} got its image`);
  const outcome = await pullImage(run, change);
  if (outcome === undefined) return;
  // A pull that a stop request cancelled is not a failure.
  throwIfStopped(run, `before ${node} had its image`);
  // Neither is a pull on a node that has been deleted.
  await withRetry(run.ports, {
    node,
    what: "its Node to be read",
    request: () => readNode(run.ports.kubernetes, node),
  });
  throw notPulled([[change, outcome]]);
}

/**
 * Pulls the image into the node's in-memory containerd. With enforcing SELinux, Talos' own tests run the installer only
 * from there (ad88231 internal/integration/provision/upgrade.go).
 *
 * @throws UpgradeError IMAGE_NOT_PULLED.
 */
export async function pullIntoMemory(run: RunState, change: ImagePull): Promise<void> {
  const options = { deadlineMs: run.request.timeouts.nodeMs, namespace: "inmem" } as const;
  const result = await pullWithRetries(run.ports, change, options);
  if (result.exitCode !== 0) throw notPulled([[change, describeOutcome(result)]]);
}

/** Returns why the pull failed; undefined if the node has the image, whatever talosctl's exit code. */
export async function pullImage(
  { ports, request, stopping }: RunState,
  { node, address, image, namespace }: ImagePull,
): Promise<string | undefined> {
  ports.reporter.emit({ kind: "status", node, text: "pulling its image" });
  // Only the deadline can end a stalled pull: without a terminal, talosctl prints nothing until it has finished (v1.14.0-rc.1
  // cmd/talosctl/cmd/talos/image.go).
  const deadlineMs = request.timeouts.nodeMs;
  const options = { deadlineMs, signal: stopping.signal, ...(namespace && { namespace }) };
  const result = await pullWithRetries(ports, { address, image }, options);
  const found = namespace === "cri" ? "unknown" : await imageStatus(image, ports.talos, address);
  if (found === "present") return undefined;
  if (result.exitCode !== 0) return describeOutcome(result);
  if (found === "unknown") return undefined;
  return "talosctl reported success, but the node does not have the image";
}

export async function imageStatus(
  image: string,
  talos: Pick<TalosApi, "systemImages">,
  address: string,
): Promise<"present" | "missing" | "unknown"> {
  const images = await unlessPortError(talos.systemImages(address));
  if (images === undefined) return "unknown";
  return namesImage(images, image) ? "present" : "missing";
}

/** The addresses and durations by which the same failure differs between nodes. */
const varyingParts = /\b\d{1,3}(?:\.\d{1,3}){3}(?::\d+)?|\b[\d.]{1,9} (?:ms|s|min)\b/g;

/** Builds IMAGE_NOT_PULLED with each distinct reason. The suggested command is for the first node. */
export function notPulled(failures: readonly (readonly [ImagePull, string])[]): UpgradeError {
  const node = failures.map(([change]) => change.node).join(", ");
  const image = [...new Set(failures.map(([change]) => change.image))].join(", ");
  const groups = groupBy(failures, ([, outcome]) => outcome.replace(varyingParts, ""));
  const outcomes = [...groups.values()]
    .map((group) => `${group.map(([change]) => change.node).join(", ")}: ${group[0][1]}`)
    .join("; ");
  const [first] = failures;
  const outcome = groups.size === 1 ? (first?.[1] ?? "") : outcomes;
  const example = first && { oneImage: first[0].image, address: first[0].address };
  return new UpgradeError("IMAGE_NOT_PULLED", { values: { node, image, outcome, ...example } });
}

/** Pulls on several nodes at once. Throws UpgradeError IMAGE_NOT_PULLED, RUN_STOPPED. */
export async function pullAll(run: RunState, pulls: readonly ImagePull[]): Promise<void> {
  const failures = new Map<ImagePull, string>();
  const pull = async (change: ImagePull): Promise<void> => {
    throwIfStopped(run, `before ${change.node} got its image`);
    // A pull that fails on one node is likely to fail on the others. Pulls in progress are allowed to finish.
    if (failures.size > 0) return;
    const outcome = await pullImage(run, change);
    if (outcome === undefined) return;
    // An autoscaler may have removed the node since the plan. The checks report a missing control-plane node.
    if (!(await isDeleted(run.ports.kubernetes, change.node))) failures.set(change, outcome);
  };
  const limit = requestLimiter(pullsAtOnce);
  await finishAll(pulls.map((change) => limit(() => pull(change))));
  if (failures.size === 0) return;
  // A pull that a stop request cancelled is not a failure.
  throwIfStopped(run, "before every node had its image");
  throw notPulled([...failures]);
}
