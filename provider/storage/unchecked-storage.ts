import { knownAddOns } from "../add-ons/catalogue";
import { findDriverAddOn } from "../add-ons/match";
import { uncheckedAdvice } from "../add-ons/unchecked";
import type { AddOn, Unchecked } from "../model/add-on";
import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import type { Finding } from "../model/plan";
import type { Request } from "../model/request";
import { PortError } from "../ports";
import type { StorageReads } from "./attached-volumes";

/** A CSI driver with volumes whose replicas cannot be checked. */
interface UncheckedStorage extends Unchecked {
  /** Present if it is known to replicate between the nodes. */
  readonly addOn?: AddOn | undefined;
}

/** The storage that may keep replicas on the nodes, other than Longhorn and Ceph. Throws PortError. */
async function findUncheckedStorage(
  kubernetes: StorageReads,
  request: Pick<Request, "addOns">,
): Promise<readonly UncheckedStorage[]> {
  const list = async (apiVersion: string, kind: string): Promise<readonly Fields[]> =>
    (await kubernetes.objects({ apiVersion, kind })) ?? [];
  const candidates = (await list("storage.k8s.io/v1", "CSIDriver"))
    .flatMap(({ metadata }) => textIn(fieldsOf(metadata)["name"]) ?? [])
    .map((name) => ({ name, addOn: findDriverAddOn(knownAddOns(request), name) }))
    .filter(({ addOn }) => addOn === undefined || addOn.unchecked !== undefined);
  if (candidates.length === 0 || (await list("v1", "Node")).length === 1) return [];
  const specs = (await list("v1", "PersistentVolume")).map(({ spec }) => fieldsOf(spec));
  return candidates.flatMap(({ name, addOn }) => {
    const isReplicated = addOn !== undefined;
    const volumes = specs.filter(({ csi }) => fieldsOf(csi)["driver"] === name);
    if (!volumes.some((spec) => isReplicated || !isOnOneNode(spec))) return [];
    const reason = addOn?.unchecked
      ? `the replicas of ${addOn.name} volumes (${name}) cannot be checked, because ${addOn.unchecked.reason}`
      : `the CSI driver ${name} is unknown, and any replicas that it keeps on the nodes cannot be checked`;
    return [{ ...addOn?.unchecked, reason, addOn }];
  });
}

/** Whether the volume's affinity names a single node, as that of a local volume does. */
function isOnOneNode({ nodeAffinity }: Fields): boolean {
  const terms = listOf(fieldsOf(fieldsOf(nodeAffinity)["required"])["nodeSelectorTerms"]);
  const namesOneNode = ({ key, values }: Fields): boolean =>
    /(?:hostname|node|nodename)$/i.test(String(key)) && listOf(values).length === 1;
  return terms.length === 1 && listOf(terms[0]?.["matchExpressions"]).some(namesOneNode);
}

/** Like `findUncheckedStorage`. A failed read is a result with `storage: wait`, and is ignored otherwise. */
export function readUncheckedStorage(
  kubernetes: StorageReads,
  request: Pick<Request, "addOns" | "storage">,
): Promise<readonly UncheckedStorage[]> {
  return findUncheckedStorage(kubernetes, request).catch((error: unknown) => {
    if (!(error instanceof PortError)) throw error;
    const reason = `storage other than Longhorn and Ceph cannot be detected (${error.message})`;
    return request.storage === "wait" ? [{ reason }] : [];
  });
}

/**
 * A blocker if `storage: wait` would have nothing to wait for on storage that is known to be replicated, unless the
 * cluster would then be left broken or half upgraded.
 */
export function uncheckedFinding(
  unchecked: UncheckedStorage,
  request: Pick<Request, "storage" | "nodePauseMs" | "healthChecks" | "addOns">,
  isWayOut: boolean,
): Finding {
  return {
    code: "storage-unchecked",
    message: `A node may go down while another is still resynchronizing: ${unchecked.reason}.`,
    ...uncheckedAdvice(unchecked, request, { onlyWarns: isWayOut || request.storage !== "wait" }),
  };
}
