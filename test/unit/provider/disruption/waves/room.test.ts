import assert from "node:assert/strict";
import { type JoiningWorker, podsWithoutRoom } from "../../../../../provider/disruption/waves/room";
import type { PlacedPodFacts } from "../../../../../provider/ports/inspection";
import { buildCapacity, buildPlacedPod } from "../../../../support/preflight-cluster";
import { buildRequest } from "../../../../support/request-builder";

/** A node has room for one such pod. */
function large(node: string, facts: Partial<PlacedPodFacts> = {}): PlacedPodFacts {
  return buildPlacedPod(`on-${node}`, {
    node,
    requests: { cpuMillis: 3_000, memoryBytes: 0 },
    ...facts,
  });
}

const member = { controller: { kind: "StatefulSet", name: "db" } };
const pinned = buildPlacedPod("pinned", {
  node: "a",
  nodeSelector: { "kubernetes.io/hostname": "a" },
});
const pooled = buildPlacedPod("pooled", { node: "a", nodeSelector: { pool: "fast" } });
const displaced = new Set(["ReplicaSet default/web"]);

describe("worker a has room to join worker b, with one further node", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, readonly PlacedPodFacts[], Partial<JoiningWorker>, boolean])[] = [
    ["the pods of one fit", [large("a")], {}, true],
    ["the pods of each fit, but not together", [large("a"), large("b")], {}, false],
    ["a pod of b has taken the room", [large("a"), large("c")], {}, false],
    ["a pod of b waits for a node", [large("a"), large("")], { displaced }, false],
    ["an unrelated pod waits for a node", [large("a"), large("")], {}, true],
    ["a pod of b has a replacement from a surge", [large("b", { isDetached: true }), large("c")], {}, true],
    ["a terminating pod of b has a replacement", [large("b", { terminating: true }), large("c")], {}, true],
    ["a terminating member of b has none yet", [large("a"), large("b", { ...member, terminating: true })], {}, false],
    ["a pod of a DaemonSet does not move", [large("a"), large("b", { controller: { kind: "DaemonSet", name: "agent" } })], {}, true],
    ["a pod can run only on a", [pinned], {}, true],
    ["a last replica can run only on a", [pinned], { last: ["ReplicaSet default/web"] }, false],
    ["a pod can run only on a and b", [pooled], {}, false],
  ];
  for (const [title, pods, worker, hasRoom] of rows)
    it(`${title}: ${hasRoom}`, () => {
      const capacities = ["a", "b", "c"].map((node) =>
        buildCapacity(node, {
          labels: { "kubernetes.io/hostname": node, pool: node === "c" ? "slow" : "fast" },
        }),
      );
      const schedulable = new Set(["a", "c"]);
      const found = podsWithoutRoom(
        { node: "a", others: ["b"], last: [], displaced: new Set(), ...worker },
        { pods, capacities, persistentVolumes: [], schedulable, request: buildRequest() },
      );
      assert.equal(found.length === 0, hasRoom);
    });
});
