import assert from "node:assert/strict";
import { PortError } from "../../../../provider/ports";
import { imageFindings, lookUpImages } from "../../../../provider/preflight/manifest-images";
import { workloadChanges } from "../../../../provider/preflight/workload-changes";
import { addOn } from "../../../simulation/cases/shipped-objects";
import { buildSnapshot } from "../../../support/snapshot-builder";

const key = "kubernetes.io/arch";
const nodes = buildSnapshot().nodes.map((node) => ({
  ...node,
  labels: { [key]: node.role === "worker" ? "arm64" : "amd64" },
}));

/** The name of an image lists its architectures. */
function architectures(image: string): Promise<readonly string[] | undefined> {
  if (image.includes("/"))
    return Promise.reject(new PortError({ kind: "unreachable", message: "timeout" }));
  return Promise.resolve(image.match(/amd64|arm64|s390x/g) ?? undefined);
}

describe("the images of the bootstrap manifests", () => {
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: "NotIn", values: ["arm64"] }] }];
  const affinity = {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
  };
  // prettier-ignore
  for (const [name, from, to, podSpec, expected] of [
    ["add-on", "amd64-arm64:1", "amd64-arm64:2", {}, ""],
    ["add-on", "amd64-arm64:1", "amd64:2", {}, "blocker"],
    ["add-on", "amd64-arm64:1", "amd64:2", { nodeSelector: { [key]: "amd64" } }, ""],
    ["add-on", "amd64-arm64:1", "amd64:2", { affinity }, ""],
    ["add-on", "amd64:1", "amd64:2", {}, "warning"],
    ["add-on", "amd64:1", "amd64:1", {}, ""],
    ["add-on", undefined, "s390x:2", {}, "blocker"],
    ["add-on", "amd64:1", "missing:2", {}, "warning"],
    ["coredns", "amd64:1", "missing:2", {}, "blocker"],
    ["coredns", undefined, "amd64:2", {}, "blocker"],
    ["coredns", "amd64:1", "registry.k8s.io/coredns/coredns:v1.14.2", {}, "note"],
    ["coredns", "amd64:1", "registry.k8s.io/coredns/coredns:v1.14.3", {}, "blocker"],
  ] as const)
    it(`${name} from ${from ?? "nothing"} to ${to} ${Object.keys(podSpec).join()}: ${expected || "usable"}`, async () => {
      const object = addOn({ image: to }, podSpec);
      const manifest = { apiVersion: "apps/v1", kind: "Deployment", namespace: "kube-system", name, object };
      const changes = workloadChanges([{ manifest, live: from && addOn({ image: from }) }]);
      const images = await lookUpImages(changes, { architectures });
      const findings = images.flatMap((image) => imageFindings(image, nodes));
      assert.equal(findings.map(({ severity }) => severity).join(), expected);
    });
});
