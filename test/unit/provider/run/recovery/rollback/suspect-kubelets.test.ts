import assert from "node:assert/strict";
import {
  type FaultFacts,
  mayBeOfKubelet,
} from "../../../../../../provider/run/recovery/rollback/suspect-kubelets";

const both = { hasNewKubelet: true, hasFailedService: false, hasNewConfiguration: false };

describe("mayBeOfKubelet", () => {
  const rows: [string, Partial<FaultFacts>, boolean][] = [
    ["pods that fail on a node with both changes", {}, true],
    ["a node that is not ready", { signals: ["node"] }, true],
    ["a lost pod network", { signals: ["pod-network"] }, true],
    ["a health check", { signals: ["health-check"] }, true],
    ["a boot that has failed", { isOfBoot: true }, false],
    ["a reboot by itself", { signals: ["boots"] }, false],
    ["a lost link, next to failing pods", { signals: ["pods", "link"] }, false],
    ["a lost default route", { signals: ["default-route"] }, false],
    ["an extension service", { signals: ["extension-service"] }, false],
    ["etcd", { nodes: [{ ...both, hasFailedService: true }] }, false],
    ["a new machine configuration", { nodes: [{ ...both, hasNewConfiguration: true }] }, false],
    ["a fault before the kubelet's patch", { nodes: [{ ...both, hasNewKubelet: false }] }, false],
    ["a fault under both kubelets", { nodes: [both, { ...both, hasNewKubelet: false }] }, false],
    ["a fault of no node", { nodes: [] }, false],
  ];
  for (const [title, facts, expected] of rows)
    it(`is ${expected} for ${title}`, () => {
      assert.equal(
        mayBeOfKubelet({ isOfBoot: false, signals: ["pods"], nodes: [both], ...facts }),
        expected,
      );
    });
});
