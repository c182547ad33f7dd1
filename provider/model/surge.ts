/** The label by which a Deployment's ReplicaSet selects its pods. */
export const templateHashLabel = "pod-template-hash";

/** On a pod that a run has detached from its ReplicaSet. The value is that of the label that it has lost. */
export const detachedAnnotation = "talos-upgrade.pulumi.com/detached";

/** Why `drain.surge` cannot start a replacement first. Saved clusters store the keys. */
export const surgeObstacles = {
  kind: "it is not a Deployment",
  unselected: "drain.surge does not select its pods",
  left: "drain.leave selects its pods",
  recreate: "its strategy is Recreate",
  "max-surge": "its maxSurge is 0",
  paused: "its rollout is paused",
  rollout: "its rollout has not finished",
  failing: "another of its replicas cannot start",
  volume: "it has a volume or device that only one node can use",
  "host-path": "it writes to a hostPath, which a second pod could share",
  "single-writer": "it has one replica, which writes to a shared volume",
  "fixed-address": "it has one replica, which has a fixed address",
  "stops-first": "it has one replica, which its own rollout stops before the new one is ready",
  adoption: "a DaemonSet selects its pods too, and would delete the old one",
  service: `a Service selects its pods by ${templateHashLabel}`,
  cordon: "its pods tolerate the cordon, so a replacement may start on the same node",
  placement: "no other node can run an additional pod",
  quota: "a ResourceQuota has no room for an additional pod",
  permission: "the kubeconfig's user cannot patch its pods",
  admission: "admission does not let its pod be detached",
  "loss-accepted": "allow accepts that its pods do not start again",
  unreadable: "its objects cannot be read",
} as const;

export type SurgeObstacle = keyof typeof surgeObstacles;
