import type { V1Pod } from "@kubernetes/client-node";
import { fieldsOf, listOf } from "../../model/fields";
import { metadataOf } from "../../model/kubernetes-objects";
import { nameOf } from "../../model/text";
import type { DryRuns } from "../../ports/admission";
import { isAdmissionDenial, quoteDenial } from "../../model/admission";
import type { PodFacts } from "../../workloads/pod";
import { readFailure, toPortError } from "./api-failure";
import { detachmentPatch } from "./detached-pods";
import type { LazyClient } from "./lazy-client";

type Client = LazyClient["client"];

/** Not retried: a webhook that is down would delay the request of every workload. */
export function dryRuns(client: Client): DryRuns {
  return {
    dryRunCreation: async (pod) => {
      const { query } = await client();
      const namespace = metadataOf(pod, "namespace");
      try {
        await query({ path: `${podsPath(namespace)}?dryRun=All`, body: pod });
        return undefined;
      } catch (error) {
        const message = readRejection(error, `dry-run a pod in ${namespace}`) ?? "";
        return isAdmissionDenial(message) ? quoteDenial(message) : undefined;
      }
    },
    dryRunDetachment: (pod) => dryRunDetachment(client, pod),
  };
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
  return rejectionCodes.includes(code) && !/dry[ -]?run/i.test(message) ? message : undefined;
}

function podsPath(namespace: string): string {
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
}
