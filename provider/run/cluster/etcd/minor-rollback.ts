import type { RecordedChange } from "../../../model/changes/hop-changes";
import { whyEtcdStays } from "../../../plan/irreversible";
import { unlessPortError } from "../../../ports";
import { otherEtcdVersions } from "../../../releases/etcd-versions";
import type { RunState } from "../../job/run-state";
import { readEtcd } from "./leadership";

/**
 * Why the node's member cannot return to its previous minor now. Undefined if it can, or has kept its minor. The members
 * are read live, because the last observation may be from before the reboot of one.
 */
export async function findEtcdObstacle(
  { ports, snapshot }: RunState,
  { node, etcd }: RecordedChange,
): Promise<string | undefined> {
  if (etcd === undefined) return undefined;
  const others = snapshot.nodes.filter(
    ({ name, role }) => role === "controlplane" && name !== node,
  );
  const views = await Promise.all(
    others.map((each) => unlessPortError(readEtcd(ports.talos, [each]))),
  );
  const responses = views.flatMap((view) => view ?? []);
  return whyEtcdStays(etcd, otherEtcdVersions(responses, node));
}
