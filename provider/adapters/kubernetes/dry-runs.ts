import type { V1Pod } from "@kubernetes/client-node";
import { type Fields, fieldsOf, listOf } from "../../model/fields";
import { metadataOf } from "../../model/kubernetes-objects";
import { nameOf } from "../../model/text";
import type { CreationResult, DryRuns, Requester } from "../../ports/admission";
import { isAdmissionDenial, isPodRejection, quoteDenial } from "../../model/admission";
import type { PodFacts } from "../../workloads/pod";
import { readFailure, toPortError } from "./api-failure";
import { detachmentPatch } from "./detached-pods";
import type { LazyClient } from "./lazy-client";

type Client = LazyClient["client"];

/** Not retried: a webhook that is down would delay the request of every workload. */
export function dryRuns(client: Client): DryRuns {
  // Each refusal appears in the audit log, so it is not provoked again.
  const refusedUsers = new Set<string>();
  return {
    dryRunCreation: async (pod) => {
      const controller = controllerUser(pod);
      if (controller !== undefined && !refusedUsers.has(controller)) {
        const result = await dryRunCreation(client, pod, controller);
        if (result.kind !== "not-permitted") return result;
        refusedUsers.add(controller);
      }
      const result = await dryRunCreation(client, pod, undefined);
      return result.kind === "not-permitted" ? { kind: "unknown" } : result;
    },
    dryRunDetachment: (pod) => dryRunDetachment(client, pod),
  };
}

/** Talos runs kube-controller-manager with --use-service-account-credentials. */
const controllerAccounts: ReadonlyMap<unknown, string> = new Map([
  ["DaemonSet", "daemon-set-controller"],
  ["ReplicaSet", "replicaset-controller"],
  ["StatefulSet", "statefulset-controller"],
]);

function controllerUser({ metadata }: Fields): string | undefined {
  const [owner] = listOf(fieldsOf(metadata)["ownerReferences"]);
  const account = controllerAccounts.get(owner?.["kind"]);
  return account && `system:serviceaccount:kube-system:${account}`;
}

async function dryRunCreation(
  client: Client,
  pod: Fields,
  user: string | undefined,
): Promise<CreationResult | { readonly kind: "not-permitted" }> {
  const { query } = await client();
  const namespace = metadataOf(pod, "namespace");
  const requester: Requester = user === undefined ? "user" : "controller";
  try {
    await query({ path: `${podsPath(namespace)}?dryRun=All`, body: pod, user });
    return { kind: "admitted", requester };
  } catch (error) {
    const message = readRejection(error, `dry-run a pod in ${namespace}`);
    if (message === undefined) return { kind: "unknown" };
    if (isAdmissionDenial(message))
      return { kind: "denied", requester, reason: quoteDenial(message) };
    return { kind: isPodRejection(message) ? "unknown" : "not-permitted" };
  }
}

/** The real patch is the same request of the same user, so a rejection from any source counts. */
async function dryRunDetachment(client: Client, pod: PodFacts): Promise<string | undefined> {
  const body = detachmentPatch(identityOf(pod), true);
  if (body === undefined) return undefined;
  const { query } = await client();
  try {
    const patched = await query({
      method: "PATCH",
      contentType: "application/strategic-merge-patch+json",
      path: `${podsPath(pod.namespace)}/${encodeURIComponent(pod.name)}?dryRun=All`,
      body,
    });
    const containers = listOf(fieldsOf(fieldsOf(patched)["spec"])["containers"]);
    const isRewritten = containers.some(({ image = "" }, index) => image !== pod.images[index]);
    return isRewritten ? "a mutation would change its image, which restarts it" : undefined;
  } catch (error) {
    const message = readRejection(error, `dry-run a patch of pod ${nameOf(pod)}`);
    return message && quoteDenial(message);
  }
}

/** As much of the pod as its patch needs. Owner references are merged by UID, so any others stay. */
function identityOf({ uid, labels, controller, replicaSetUid }: PodFacts): V1Pod {
  if (controller === undefined || replicaSetUid === undefined) return {};
  const owner = { ...controller, apiVersion: "apps/v1", uid: replicaSetUid };
  return { metadata: { uid, labels, ownerReferences: [owner] } };
}

/** The defaults of a webhook, of a built-in admission plugin, and of a ValidatingAdmissionPolicy. */
const rejectionCodes: readonly unknown[] = [400, 403, 422];

/** The message, if the server rejects the request and not merely its dry run. Throws PortError if it is unreachable. */
function readRejection(error: unknown, call: string): string | undefined {
  const failure = toPortError(error, call);
  if (failure.kind === "unreachable") throw failure;
  const { code, message } = readFailure(error);
  // A webhook may choose any code.
  const isDefinite = code !== undefined && code < 500 && code !== 429 && isPodRejection(message);
  const isRejected = isDefinite || rejectionCodes.includes(code);
  return isRejected && !/dry[ -]?run/i.test(message) ? message : undefined;
}

function podsPath(namespace: string): string {
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
}
