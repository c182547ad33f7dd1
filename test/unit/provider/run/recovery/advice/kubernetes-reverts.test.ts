import assert from "node:assert/strict";
import type { BegunHop, WorkloadRollout } from "../../../../../../provider/model/unresolved";
import { type KubernetesApi, PortError } from "../../../../../../provider/ports";
import { readRestoredRollouts } from "../../../../../../provider/run/recovery/advice/kubernetes-reverts";
import { revisionOf } from "../../../../../../provider/workloads/templates";

const templateWith = (image: string) => ({ spec: { containers: [{ image }] } });
const previous = templateWith("coredns:v1.13.2");
const failed = templateWith("coredns:v1.14.2");

const rollout: WorkloadRollout = {
  kind: "Deployment",
  namespace: "kube-system",
  name: "coredns",
  isOfTalos: true,
  before: revisionOf(previous),
  after: revisionOf(failed),
  unavailable: 0,
};
const hop = { kubernetes: { rollouts: [rollout] } } as unknown as BegunHop;

const rows: readonly (readonly [string, KubernetesApi["objects"], boolean])[] = [
  ["has its previous template", () => Promise.resolve([{ spec: { template: previous } }]), true],
  ["has the failed template", () => Promise.resolve([{ spec: { template: failed } }]), false],
  [
    "cannot be read",
    () => Promise.reject(new PortError({ kind: "unreachable", message: "connection reset" })),
    true,
  ],
];

describe("readRestoredRollouts", () => {
  for (const [title, objects, isListed] of rows)
    it(`${isListed ? "prevents" : "allows"} the undoing of an add-on that ${title}`, async () => {
      const restored = await readRestoredRollouts({ objects }, { hop });
      assert.deepEqual(restored, isListed ? [rollout] : []);
    });
});
