import assert from "node:assert/strict";
import { addOnSchema } from "../../../../../provider/inputs/add-on-schema";
import { outdatedAddOns } from "../../../../../provider/preflight/rules/add-on-versions";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import { buildPlacedPod } from "../../../../support/preflight-cluster";
import { rowsOf } from "../../../../support/rows-of";

// Running images | the Kubernetes versions of the plan | the finding
const rows = rowsOf(`
  within the range             | quay.io/cilium/cilium:v1.19.4 | 1.34.1 1.35.1 |
  only a patch of Kubernetes   | quay.io/cilium/cilium:v1.18.2 | 1.35.1 1.35.2 |
  an unknown release           | quay.io/cilium/cilium:v1.99.0 | 1.35.1 1.36.1 |
  a tag that is no version     | quay.io/cilium/cilium:latest  | 1.35.1 1.36.1 |
  another image of the project | quay.io/cilium/cilium-envoy:v1.18.0 example.org/brook/ceph:v1.16.0 | 1.35.1 1.36.1 |
  the first hop outside        | quay.io/cilium/cilium:v1.18.2 | 1.32.1 1.33.9 1.34.9 1.35.1 | Cilium 1.18 … 1.33.9 → 1.34.9. First … Cilium 1.19, …
  a release that must wait     | quay.io/cilium/cilium:v1.18.2 | 1.31.1 1.32.9 1.33.9 1.34.1 | Cilium 1.18 … only to 1.33.9 … Cilium 1.19, …
  the oldest of two releases   | mirror.test/rook/ceph:v1.19.0 docker.io/rook/ceph:v1.18.4 | 1.34.1 1.35.1 | Rook Ceph 1.18 … Rook Ceph 1.19, …
  minors in numerical order    | longhornio/longhorn-manager:v1.9.2 | 1.33.1 1.34.1 | Longhorn 1.9 … Longhorn 1.11, …
  no release that supports it  | quay.io/jetstack/cert-manager-controller:v1.21.0 | 1.36.1 1.99.0 | cert-manager 1.21 … No release …
  CloudNativePG                | ghcr.io/cloudnative-pg/cloudnative-pg:1.27.1 | 1.33.1 1.34.1 | CloudNativePG 1.27 … CloudNativePG 1.28, …
  KubeVirt                     | quay.io/kubevirt/virt-handler:v1.8.2 | 1.35.1 1.36.1 | KubeVirt 1.8 … KubeVirt 1.9, …
  the version to stay on       | longhornio/longhorn-manager:v1.13.0 | 1.35.1 1.36.4 1.99.0 | Longhorn 1.13 … kubernetesVersion to 1.36.4 …
`);

describe("rule outdatedAddOns", () => {
  for (const [title = "", images = "", path = "", expected = ""] of rows)
    it(title, () => {
      const pods = images.split(" ").map((image) => buildPlacedPod("pod", { images: [image] }));
      const facts = buildFacts({ pods: [...pods, ...pods] });
      const versions = path.split(" ");
      const changes = versions.slice(1).map((to, index) => ({
        ...({ kind: "upgrade-kubernetes", prune: false } as const),
        ...{ from: versions[index] ?? "", to },
      }));
      const findings = outdatedAddOns({ ...facts, plan: { ...facts.plan, changes } });
      assertLike(
        findings.map(({ message, remedy }) => `${message} ${remedy}`),
        expected === "" ? [] : [expected],
      );
    });

  it("gets only minors and ranges from a user's description", () => {
    const isValid = (kubernetes: object): boolean =>
      addOnSchema.safeParse({ name: "Own", releases: { image: "own", kubernetes } }).success;
    const descriptions = [{ "2.0": "1.30 - 1.35" }, { v2: "1.30 - 1.35" }, { "2.0": "1.30" }];
    assert.deepEqual(descriptions.map(isValid), [true, false, false]);
  });
});
