import assert from "node:assert/strict";
import { lastingClients, podsThatStay } from "../../../../provider/disruption/kubelet-drain";
import { type PersistentVolumeFacts, volumesByClaim } from "../../../../provider/ports/scheduling";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { buildPodFacts } from "../run/pods";

function pod(name: string, facts: Partial<PodFacts> = {}, kind = "StatefulSet"): PodFacts {
  return buildPodFacts({ name, uid: name, controller: { kind, name }, ...facts });
}

function volume(name: string, facts: Partial<PersistentVolumeFacts>): PersistentVolumeFacts {
  return { name, claim: { namespace: "default", name }, nodes: undefined, ...facts };
}

const longhorn = { driver: "driver.longhorn.io" };
const view = {
  request: {
    unevictedPods: { matchLabels: { leave: "yes" } },
    addOns: [{ name: "own", pods: [{ ownerKind: "Agent", perNode: true }] }],
  },
  volumes: volumesByClaim([
    volume("longhorn", longhorn),
    volume("shared", { ...longhorn, isMultiNode: true }),
    volume("local", {}),
  ]),
  volumeClients: new Map([["nfs", new Set(["pinned-client"])]]),
  strandedPods: (pods: readonly PodFacts[]) => pods.filter(({ name }) => name.startsWith("pinned")),
};

const on = (claim: string) => ({ mountedClaims: [claim] });
const manager = pod("manager", {}, "InstanceManager");
const left = { labels: { leave: "yes" } };
const instance = (name: string, role: string): PodFacts =>
  pod(name, {
    labels: { "cnpg.io/cluster": "db", "cnpg.io/instanceRole": role },
    controller: { kind: "Cluster", name: "db" },
  });

describe("podsThatStay", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, readonly PodFacts[], string])[] = [
    ["a movable pod on Longhorn", [manager, pod("app", on("longhorn"))], ""],
    ["a pinned pod on Longhorn", [manager, pod("pinned", on("longhorn")), pod("app")], "manager"],
    ["a pinned pod on a local volume", [manager, pod("pinned", on("local"))], ""],
    ["a pinned pod on an unknown volume", [manager, pod("pinned", on("unknown"))], "manager"],
    ["a finished pod on Longhorn", [manager, pod("pinned", { ...on("longhorn"), phase: "Succeeded" })], ""],
    ["a DaemonSet's pod on Longhorn", [manager, pod("agent", on("longhorn"), "DaemonSet")], "manager"],
    ["a pod of drain.leave on Longhorn", [manager, pod("app", { ...on("longhorn"), ...left })], "manager"],
    ["a pinned share manager", [manager, pod("pinned", {}, "ShareManager")], "manager"],
    ["a per-node pod of the user's add-on, and a pinned pod", [pod("agent", {}, "Agent"), pod("pinned")], "agent"],
    ["the same next to a DaemonSet only", [pod("agent", {}, "Agent"), pod("logs", {}, "DaemonSet")], ""],
    ["the NFS server of a pinned pod", [manager, pod("nfs", on("longhorn")), pod("pinned-client")], "nfs,manager"],
    ["a pod that shares a pinned pod's volume", [pod("pinned", on("longhorn")), pod("app", on("longhorn"))], "app"],
    ["the same with a volume for several nodes", [pod("pinned", on("shared")), pod("app", on("shared"))], ""],
    ["a primary next to a pinned replica", [instance("pinned", "replica"), instance("first", "primary")], "first"],
    ["a replica next to a pinned primary", [instance("pinned", "primary"), instance("second", "replica")], ""],
  ];
  for (const [title, pods, expected] of rows)
    it(`${title}: ties ${expected || "nothing"}`, () => {
      assert.equal(
        podsThatStay(pods, view)
          .tied.map(({ name }) => name)
          .join(),
        expected,
      );
    });
});

describe("lastingClients", () => {
  for (const [title, client, expected] of [
    ["a DaemonSet's pod on Longhorn", pod("agent", on("longhorn"), "DaemonSet"), true],
    ["a pod of drain.leave on Longhorn", pod("app", { ...on("longhorn"), ...left }), true],
    ["a pod that the drain evicts", pod("pinned", on("longhorn")), false],
    ["a volume for several nodes", pod("agent", on("shared"), "DaemonSet"), false],
    ["another driver's volume", pod("agent", on("local"), "DaemonSet"), false],
    ["an unknown volume", pod("agent", on("unknown"), "DaemonSet"), false],
  ] as const)
    it(`${expected ? "finds" : "ignores"} ${title}`, () => {
      assert.deepEqual(lastingClients(manager, [manager, client], view), expected ? [client] : []);
    });
});
