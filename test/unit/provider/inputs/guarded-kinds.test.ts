import assert from "node:assert/strict";
import { guardsByDefault } from "../../../../provider/inputs/guarded-kinds";

describe("guardsByDefault", () => {
  for (const [apiVersion, kind, expected] of [
    ["batch/v1", "Job", true],
    ["batch/v1", "CronJob", true],
    ["ceph.rook.io/v1", "CephCluster", true],
    ["longhorn.io/v1beta2", "Node", true],
    ["postgresql.cnpg.io/v1", "Cluster", true],
    ["volsync.backube/v1alpha1", "ReplicationSource", true],
    ["example.org/v1", "NightlyBackup", true],
    ["v1", "PersistentVolumeClaim", true],
    ["v1", "Node", false],
    ["apps/v1", "Deployment", false],
    ["cluster.x-k8s.io/v1beta1", "Cluster", false],
    ["brook.io/v1", "Stream", false],
    [undefined, undefined, false],
  ] as const)
    it(`is ${expected} for ${kind} in ${apiVersion}`, () => {
      assert.equal(guardsByDefault(apiVersion, kind), expected);
    });
});
