import assert from "node:assert/strict";
import { findStartObstacles } from "../../../../../provider/disruption/startup/start-obstacles";
import type { Fields } from "../../../../../provider/model/fields";
import { WorkloadCache } from "../../../../../provider/workloads/workload-cache";
import { readsFrom } from "../../../../support/pods";
import type { CreationResult } from "../../../../../provider/ports/admission";

interface Given {
  readonly kind?: string;
  readonly container?: object;
  readonly pod?: object;
  readonly spec?: object;
  readonly status?: object;
  /** What the container of each pod on the new template waits for. */
  readonly updated?: readonly (object | "ready")[];
  readonly dryRun?: CreationResult;
  readonly suspects?: readonly string[];
}

const image = "example.org/db:1";
const named = (name: string, more = {}): Fields => ({
  metadata: { namespace: "apps", name, ...more },
});

async function isRefused(given: Given): Promise<boolean> {
  const { kind = "StatefulSet", updated = [] } = given;
  const ownerReferences = [{ apiVersion: "apps/v1", kind, name: "db", controller: true }];
  const pods = ["ready", ...updated].map((waiting, index) => ({
    ...named(`db-${index}`, {
      ownerReferences,
      labels: { "controller-revision-hash": index === 0 ? "old" : "new" },
    }),
    spec: { nodeName: `node-${index}` },
    status: {
      conditions: [{ type: "Ready", status: waiting === "ready" ? "True" : "False" }],
      containerStatuses:
        waiting === "ready" ? [] : [{ image, restartCount: 5, state: { waiting } }],
    },
  }));
  const containers = [{ image, volumeMounts: [{ name: "used" }], ...given.container }];
  const spec = {
    replicas: pods.length,
    template: { spec: { containers, ...given.pod } },
    ...given.spec,
  };
  const status = {
    readyReplicas: 1,
    currentRevision: "old",
    updateRevision: "new",
    ...given.status,
  };
  const objects: Readonly<Record<string, readonly Fields[]>> = {
    Pod: pods,
    [kind]: [{ ...named("db"), spec, status }],
    ConfigMap: [{ ...named("present"), data: { a: "" } }],
    ServiceAccount: [named("default")],
    Secret: [named("present")],
    PersistentVolumeClaim: [
      named("used-db-0"),
      named("deleted-db-0", { deletionTimestamp: "2026-01-01T00:00:00Z" }),
    ],
  };
  const kubernetes = readsFrom((selection) => {
    assert.ok(selection.kind !== "Secret" || selection.namesOnly, "a Secret was read");
    return Promise.resolve(objects[selection.kind] ?? []);
  });
  const workloads = new WorkloadCache(kubernetes, "node", () => false);
  const dryRunCreation = (): Promise<CreationResult> =>
    Promise.resolve(given.dryRun ?? { kind: "unknown" });
  const reads = {
    kubernetes: { ...kubernetes, dryRunCreation },
    workloads,
    now: 0,
    suspects: new Set(given.suspects),
  };
  const ready = (await workloads.allPods()).slice(0, 1);
  return (await findStartObstacles(reads, ready)).length > 0;
}

const gone = { name: "gone" };
const volume = (source: object): Given => ({ pod: { volumes: [{ name: "used", ...source }] } });
const variable = (valueFrom: object): Given => ({ container: { env: [{ valueFrom }] } });
const crashing = { reason: "CrashLoopBackOff" };
const notFound = {
  reason: "ImagePullBackOff",
  message: `failed to resolve reference "${image}": ${image}: not found`,
};
const stuck = (updateStrategy: object, status = {}): Given => ({
  updated: [crashing],
  spec: { updateStrategy },
  status,
});
const failure = (message: string): Given => ({
  kind: "ReplicaSet",
  status: { conditions: [{ type: "ReplicaFailure", message }] },
});
const denied = failure('pods "db-" is forbidden: violates PodSecurity');

describe("whether a ready pod would fail to start again", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, Given, boolean])[] = [
    ["a ConfigMap that exists", volume({ configMap: { name: "present", items: [{ key: "a" }] } }), false],
    ["a reported denial that the controller no longer gets", { ...denied, dryRun: { kind: "admitted", requester: "controller" } }, false],
    ["a reported denial that only our user does not get", { ...denied, dryRun: { kind: "admitted", requester: "user" } }, true],
    ["a deleted ConfigMap", volume({ configMap: gone }), true],
    ["an optional one", volume({ configMap: { ...gone, optional: true } }), false],
    ["one that is not mounted", volume({ name: "unused", configMap: gone }), false],
    ["a deleted key", variable({ configMapKeyRef: { name: "present", key: "b" } }), true],
    ["a deleted Secret", volume({ secret: { secretName: "gone" } }), true],
    ["a projected one", volume({ projected: { sources: [{ secret: gone }] } }), true],
    ["one of an init container", { pod: { initContainers: [{ envFrom: [{ secretRef: gone }] }] } }, true],
    ["any key of a Secret", variable({ secretKeyRef: { name: "present", key: "b" } }), false],
    ["a deleted pull secret", { pod: { imagePullSecrets: [gone] } }, false],
    ["a terminating claim", volume({ persistentVolumeClaim: { claimName: "deleted-db-0" } }), true],
    ["a terminating claim of its own", { spec: { volumeClaimTemplates: [named("deleted")] } }, true],
    ["a volume that its own claim replaces", { ...volume({ persistentVolumeClaim: { claimName: "used" } }), spec: { volumeClaimTemplates: [named("used")] } }, false],
    ["a deleted ServiceAccount", { pod: { serviceAccountName: "gone" } }, true],
    ["a deleted PriorityClass", { pod: { priorityClassName: "gone" } }, true],
    ["a deleted RuntimeClass", { pod: { runtimeClassName: "gone" } }, true],
    ["a pod of an operator", { kind: "Store", ...volume({ configMap: gone }) }, false],
    ["a rejection by Pod Security", denied, true],
    ["a denied dry run", { dryRun: { kind: "denied", requester: "controller", reason: "unsigned image" } }, true],
    ["one of a template that the pod will not get", { ...stuck({ rollingUpdate: { partition: 1 } }), dryRun: { kind: "denied", requester: "controller", reason: "unsigned image" } }, false],
    ["an exhausted quota", failure('pods "db-" is forbidden: exceeded quota'), false],
    ["a stuck rollout", stuck({ type: "RollingUpdate", rollingUpdate: { partition: 0 } }), true],
    ["one with OnDelete", stuck({ type: "OnDelete" }), true],
    ["one behind a partition", stuck({ type: "RollingUpdate", rollingUpdate: { partition: 1 } }), false],
    ["one without a partition that is far from the pod", stuck({ type: "RollingUpdate" }, { currentReplicas: 2 }), false],
    ["one without a partition that has reached the pod", stuck({ type: "RollingUpdate" }, { currentReplicas: 1 }), true],
    ["a template that works elsewhere", { updated: [crashing, "ready"] }, false],
    ["a template that is still starting", { updated: [{ reason: "ContainerCreating" }] }, false],
    ["a template that fails only on a broken node", { updated: [crashing], suspects: ["node-1"] }, false],
    ["a crashing pod of a ReplicaSet", { kind: "ReplicaSet", updated: [crashing] }, false],
    ["an image that a sibling cannot find", { kind: "ReplicaSet", updated: [notFound] }, true],
    ["one that another node has", { kind: "ReplicaSet", updated: [notFound, "ready"] }, false],
    ["one that is always pulled", { kind: "ReplicaSet", updated: [notFound, "ready"], container: { imagePullPolicy: "Always" } }, true],
  ];
  for (const [title, given, expected] of rows)
    it(`${title}: ${expected}`, async () => {
      assert.equal(await isRefused(given), expected);
    });
});
