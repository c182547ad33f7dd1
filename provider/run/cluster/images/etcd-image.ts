import type { UpgradeNode } from "../../../model/plan";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import { imageStatus, notPulled, pullImage } from "./pull-image";

/** A repair must not wait long for the image. */
const repairMs = 60_000;

/**
 * Pulls the etcd image that the node needs after its boot. Talos would pull it only then, and without it the member
 * stays down (v1.13.9 internal/app/machined/pkg/system/services/etcd.go).
 *
 * @throws UpgradeError IMAGE_NOT_PULLED, RUN_STOPPED.
 */
export async function requireEtcdImage(
  run: RunState,
  { node, address, etcdImage: image, hasFailedMember }: UpgradeNode,
): Promise<void> {
  if (image === undefined) return;
  const { talos, talosctl } = run.ports;
  if ((await imageStatus(image, talos, address)) === "present") return;
  // A member that is down already has nothing to lose.
  if (hasFailedMember) {
    await talosctl.pullImage(address, image, { deadlineMs: repairMs, signal: run.stopping.signal });
    return;
  }
  const pull = { node, address, image };
  const outcome = await pullImage(run, pull);
  if (outcome === undefined) return;
  // A pull that a stop request cancelled is not a failure.
  throwIfStopped(run, `before ${node} had the image of its etcd`);
  throw notPulled([[pull, outcome]]);
}
