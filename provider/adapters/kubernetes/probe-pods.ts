import type { V1Pod } from "@kubernetes/client-node";
import { fieldsOf, parseJson, textIn } from "../../model/fields";
import { isPortError } from "../../ports";
import type { ProbePods } from "../../ports/pod-proxy";
import { probeLabel, probeNamespace, probePodManifest } from "../../model/probe-pod";
import { quoteDenial } from "../../model/admission";
import { readFailure } from "./api-failure";
import { checkPermission } from "./kubernetes-inspection";
import { type LazyClient, writeOnce } from "./lazy-client";
import { podFacts } from "./pod-facts";

const path = `/api/v1/namespaces/${probeNamespace}/pods`;

export function probePods({ client, read }: LazyClient): ProbePods {
  let mayDelete: boolean | undefined;
  return {
    createProbePod: async (pod) => {
      const permission = { verb: "delete", group: "", resource: "pods", namespace: probeNamespace };
      mayDelete ??= await read("check permission to delete pods", (open) =>
        checkPermission(open, permission),
      );
      if (!mayDelete) return { reason: `the user may not delete pods in ${probeNamespace}` };
      const request = { method: "POST", path, body: probePodManifest(pod) } as const;
      try {
        const created = parseJson(await writeOnce(client, `create a pod on ${pod.node}`, request));
        return { name: textIn(fieldsOf(fieldsOf(created)["metadata"])["name"]) ?? "" };
      } catch (error) {
        // Admission policies and quotas refuse with various codes.
        if (!isPortError(error) || error.kind === "unreachable") throw error;
        return { reason: describeRefusal(readFailure(error.cause).message) };
      }
    },
    listProbePods: () =>
      read("list the probe pods", async ({ get }) => {
        const list = await get(`${path}?labelSelector=${encodeURIComponent(probeLabel)}`);
        return ((list as { items?: V1Pod[] }).items ?? []).map(podFacts);
      }),
  };
}

function describeRefusal(message: string): string {
  return /User "[^"]*" cannot /.test(message)
    ? `the user may not create pods in ${probeNamespace}`
    : `admission denies the temporary pod: ${quoteDenial(message)}`;
}
