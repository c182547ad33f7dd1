import type { UpgradeNode } from "../../../model/plan";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import { imageStatus, notPulled, pullImage } from "./pull-image";

/** A guess must not hold up the node for long. */
const guessMs = 60_000;

/**
 * Pulls the etcd image that the node needs after its boot. Talos would pull it only then, and without it the member
 * stays down (v1.13.9 internal/app/machined/pkg/system/services/etcd.go). If its name is a guess, a failure is ignored.
 *
 * @throws UpgradeError IMAGE_NOT_PULLED, RUN_STOPPED.
 */
export async function requireEtcdImage(
  run: RunState,
  { node, address, etcdImage, hasFailedMember }: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  if (etcdImage === undefined) return;
  const { talos, talosctl } = run.ports;
  const { names, isKnown } = etcdImage;
  for (const image of names) if ((await imageStatus(image, talos, address)) === "present") return;
  const [first] = names;
  // A member that is down already has nothing to lose, and its repair must not wait.
  if (!isKnown || hasFailedMember) {
    await talosctl.pullImage(address, first, { deadlineMs: guessMs, signal: run.stopping.signal });
    return;
  }
  const outcomes: string[] = [];
  for (const image of names) {
    const outcome = await pullImage(run, { node, address, image }, deadlineMs);
    if (outcome === undefined) return;
    // A pull that a stop request cancelled is not a failure.
    throwIfStopped(run, `before ${node} had the image of its etcd`);
    outcomes.push(outcome);
  }
  throw notPulled([[{ node, address, image: first }, outcomes[0] ?? ""]]);
}
