import { createHash } from "node:crypto";
import { fieldsOf, parseJson } from "./fields";
import type { Node, RebootRequest } from "./node";
import type { Request } from "./request";

const annotationPrefix = "talos-upgrade.pulumi.com/reboot-request.";
const maxEarlierValues = 20;

/** Each control-plane Node has a copy of the last request of each resource, as JSON. */
export function rebootAnnotation(urn: string | undefined): string {
  return `${annotationPrefix}${digest(urn ?? "")}`;
}

/** Returns undefined for a malformed request. */
export function parseRebootRequest(value: unknown): RebootRequest | undefined {
  const { id, boots, earlier } = fieldsOf(value);
  if (typeof id !== "string" || !Array.isArray(boots)) return undefined;
  const request = { id, boots: boots.filter((boot) => typeof boot === "string") };
  if (!Array.isArray(earlier)) return request;
  return { ...request, earlier: earlier.filter((each) => typeof each === "string") };
}

export function readRebootAnnotations(
  annotations: Readonly<Record<string, string>>,
): Pick<Node, "rebootRequests"> {
  const rebootRequests: Record<string, RebootRequest> = {};
  for (const [key, text] of Object.entries(annotations)) {
    if (!key.startsWith(annotationPrefix)) continue;
    const request = parseRebootRequest(parseJson(text));
    if (request !== undefined) rebootRequests[key] = request;
  }
  return Object.keys(rebootRequests).length === 0 ? {} : { rebootRequests };
}

/** A new value of `rebootRequest` requests the end of the current boot of each node. */
export function newRebootRequest(
  value: string,
  nodes: readonly Pick<Node, "bootId">[],
): RebootRequest {
  return { id: digest(value), boots: nodes.map(({ bootId }) => digest(bootId)).toSorted() };
}

/**
 * The request that `rebootRequest` stands for. The copies on the Nodes survive a kill and the loss of Pulumi's state,
 * and the one in the state survives a restore of etcd. Resources with the same value share one request.
 */
export function currentRebootRequest(
  { rebootRequest, storedReboot, urn }: Pick<Request, "rebootRequest" | "storedReboot" | "urn">,
  nodes: readonly Pick<Node, "bootId" | "rebootRequests">[],
): RebootRequest | undefined {
  if (rebootRequest === undefined) return undefined;
  const id = digest(rebootRequest);
  const own = [...copiesOnNodes(nodes, urn), ...(storedReboot ? [storedReboot] : [])];
  const earlier = listEarlierValues(own, id);
  const isRevertedValue = own.some((each) => each.earlier?.includes(id));
  if (isRevertedValue) return fulfilledRequest(id, earlier);
  const known = [...own, ...copiesOnNodes(nodes)].find((each) => each.id === id);
  const { boots } = known ?? newRebootRequest(rebootRequest, nodes);
  return earlier.length === 0 ? { id, boots } : { id, boots, earlier };
}

/** The copies of one resource's request, or of all resources. The CLI has no URN, and so takes every copy for its own. */
function copiesOnNodes(
  nodes: readonly Pick<Node, "rebootRequests">[],
  urn?: string,
): readonly RebootRequest[] {
  return nodes.flatMap(({ rebootRequests = {} }) => {
    if (urn === undefined) return Object.values(rebootRequests);
    return rebootRequests[rebootAnnotation(urn)] ?? [];
  });
}

/** A request that ends no boot. Going back to an earlier value, as a Git revert does, must not reboot the cluster. */
function fulfilledRequest(id: string, earlier: readonly string[]): RebootRequest {
  return { id, boots: [], earlier };
}

function listEarlierValues(requests: readonly RebootRequest[], currentId: string): string[] {
  const ids = requests.flatMap(({ id, earlier = [] }) =>
    id === currentId ? earlier : [...earlier, id],
  );
  return [...new Set(ids)].slice(-maxEarlierValues);
}

/** Whether reboots may be pending on a cluster that cannot be read. One that a killed run began may be the very cause. */
export function mayHaveReboots(
  request: Pick<Request, "rebootIfStaged" | "rebootRequest" | "storedReboot">,
): boolean {
  const { rebootIfStaged, rebootRequest, storedReboot } = request;
  if (rebootIfStaged) return true;
  return rebootRequest !== undefined && digest(rebootRequest) !== storedReboot?.id;
}

export function isRebootDue(
  request: RebootRequest | undefined,
  { bootId }: Pick<Node, "bootId">,
): boolean {
  return request?.boots.includes(digest(bootId)) === true;
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}
