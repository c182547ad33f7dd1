import { formatImageReference, parseImageReference } from "../../model/images";
import type { UpgradeNode } from "../../model/plan";
import { UpgradeError } from "../../errors/upgrade-error";
import { PortError, type TalosApi } from "../../ports";
import type { RunState } from "../run-state";
import { describeOutcome, endWhenStalled } from "../talosctl-command";
import { describeDuration } from "../../model/text";
import { throwIfStopped } from "../stopping";
import { withRetry } from "../../verify/wait-for";
import { readNode } from "../drain/cordon";

/** An installer has some hundred megabytes and comes in minutes; after so long a silence the pull is dead. */
const stalledMs = 600_000;

/**
 * Has the node fetch its image unless it has it: one that joined or was unlocked late would else fail only
 * after its drain.
 *
 * @throws UpgradeError IMAGE_NOT_PULLED, NODE_LEFT_KUBERNETES, RUN_STOPPED, and of `patiently`.
 */
export async function requireImage(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  const { node, address, image } = change;
  if ((await lookFor(image, run.ports.talos, address)) === "there") return;
  throwIfStopped(run, `before ${node} got its image`);
  const outcome = await pullImage(run, change, deadlineMs);
  if (outcome === undefined) return;
  // A pull that was ended by a request to stop has not failed.
  throwIfStopped(run, `before ${node} had its image`);
  // Nor has a node that left in the meantime.
  await withRetry(run.ports, {
    node,
    what: "Kubernetes to say whether it still exists",
    ask: () => readNode(run.ports.kubernetes, node),
  });
  throw notPulled([[change, outcome]]);
}

/** Gives why the node did not get its image; undefined when it has it, whatever talosctl says. */
export async function pullImage(
  { ports, stopping }: Pick<RunState, "ports" | "stopping">,
  { node, address, image }: UpgradeNode,
  deadlineMs: number,
): Promise<string | undefined> {
  ports.reporter.status(`${node}: pulling its image`);
  const result = await endWhenStalled(ports.clock, { deadlineMs, stalledMs }, (options) => {
    const signal = AbortSignal.any([stopping.signal, ...(options.signal ? [options.signal] : [])]);
    return ports.talosctl.pullImage(address, image, { ...options, signal });
  });
  if (result.kind === "stalled") {
    return `talosctl made no progress for ${describeDuration(stalledMs)} and was stopped`;
  }
  const found = await lookFor(image, ports.talos, address);
  if (found === "there") return undefined;
  if (result.result.exitCode !== 0) return describeOutcome(result.result);
  if (found === "untold") return undefined;
  return "talosctl reported success, but the node does not have the image";
}

async function lookFor(
  image: string,
  talos: Pick<TalosApi, "systemImages">,
  address: string,
): Promise<"there" | "missing" | "untold"> {
  try {
    return namesImage(await talos.systemImages(address), image) ? "there" : "missing";
  } catch (error) {
    if (error instanceof PortError) return "untold";
    throw error;
  }
}

/**
 * Whether one of these names is the image's. Talos keeps its full name with the tag, or with the digest where
 * that was asked for (v1.13.0 internal/pkg/containers/image/image.go, manageAliases).
 */
export function namesImage(names: readonly string[], image: string): boolean {
  const reference = parseImageReference(image);
  if (reference === undefined) return names.includes(image);
  const byTag = formatImageReference({ ...reference, digest: undefined });
  const byDigest = formatImageReference({ ...reference, tag: undefined });
  // A short name stands there with the registry that it means.
  return names.some((name) =>
    [byTag, byDigest].some((wanted) => name === wanted || name.endsWith(`/${wanted}`)),
  );
}

/** IMAGE_NOT_PULLED with each node and its reason; the command to try is for the first. */
export function notPulled(failures: readonly (readonly [UpgradeNode, string])[]): UpgradeError {
  const node = failures.map(([change]) => change.node).join(", ");
  const image = [...new Set(failures.map(([change]) => change.image))].join(", ");
  const outcomes = failures.map(([change, outcome]) => `${change.node}: ${outcome}`).join("; ");
  const [first] = failures;
  const outcome = failures.length === 1 ? (first?.[1] ?? "") : outcomes;
  const example = first && { oneImage: first[0].image, address: first[0].address };
  return new UpgradeError("IMAGE_NOT_PULLED", { values: { node, image, outcome, ...example } });
}
