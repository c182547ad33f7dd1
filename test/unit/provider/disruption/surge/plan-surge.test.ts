import assert from "node:assert/strict";
import { createScheduler } from "../../../../../provider/disruption/scheduling/scheduler";
import {
  findCandidates,
  planSurge,
  remainingPdbs,
  type SurgePlan,
} from "../../../../../provider/disruption/surge/plan-surge";
import type { QuotaCharge } from "../../../../../provider/disruption/surge/quotas";
import { groupBy } from "../../../../../provider/model/text";
import type { PdbFacts } from "../../../../../provider/ports";
import type { PlacedPodFacts } from "../../../../../provider/ports/inspection";
import { buildCapacity, buildPlacedPod } from "../../../../support/preflight-cluster";
import { buildRequest } from "../../../../support/request-builder";
import { buildPdbFacts } from "../../run/pods";
import { workloadName } from "../../../../../provider/workloads/workload";
import { inCrashLoop } from "../../../../support/pods";

/** `web-1` is a pod of the Deployment `web`, by default on the node `a`. */
function replica(name: string, facts: Partial<PlacedPodFacts> = {}): PlacedPodFacts {
  const [app = ""] = name.split("-");
  const controller = { kind: "ReplicaSet", name: `${app}-h` };
  return buildPlacedPod(name, {
    node: "a",
    controller,
    labels: { app, "pod-template-hash": "h" },
    ...facts,
  });
}

/** Drains `a`. The only other node is in the same zone. */
function plan(
  pods: readonly PlacedPodFacts[],
  pdbs: readonly PdbFacts[] = [],
  charges: readonly QuotaCharge[] = [],
): SurgePlan {
  const unevictedPods = { matchLabels: { app: "left" } };
  const request = buildRequest({ drain: { ...buildRequest().drain, surge: {} }, unevictedPods });
  const replicas = groupBy(pods, workloadName);
  const capacities = ["a", "b"].map((host) => buildCapacity(host, { labels: { host, zone: "z" } }));
  const scheduler = createScheduler({
    pods,
    capacities,
    persistentVolumes: [],
    takesPods: () => true,
  });
  const deployments = new Map(
    [...replicas.keys()].map((name) => [name, { obstacle: undefined, charges }]),
  );
  const isLast = (name: string): boolean =>
    !replicas.get(name)?.some((pod) => pod.ready && pod.node !== "a");
  const candidates = findCandidates(
    pods.filter(({ node }) => node === "a"),
    { request, pdbs, isLast },
  );
  return planSurge("a", candidates, { request, replicas, scheduler, deployments });
}

const own = (topologyKey: string, matchLabels = {}) => ({
  topologyKey,
  namespaces: ["default"],
  selector: { matchLabels: { app: "web", ...matchLabels } },
});
const spread = (matchLabels = {}) => ({
  placement: {
    spread: [
      {
        ...own("host", matchLabels),
        maxSkew: 1,
        minDomains: 1,
        honorsNodeAffinity: true,
        honorsTaints: false,
      },
    ],
  },
});
const pair = (facts = {}) => [replica("web-1", facts), replica("web-2", { ...facts, node: "b" })];
const large = { requests: { cpuMillis: 2_000, memoryBytes: 0 } };
const port = { placement: { hostPorts: ["TCP/:80"] } };
const strict = [buildPdbFacts()];

describe("planSurge", () => {
  // prettier-ignore
  const table: readonly (readonly [string, readonly string[], ...Parameters<typeof plan>])[] = [
    ["one replica", ["surges"], [replica("web-1")]],
    ["a ready replica elsewhere", [], pair()],
    ["a PDB that requires both", ["surges"], pair(), strict],
    ["a PDB that requires more than both", [], pair(), [buildPdbFacts({ desiredHealthy: 3 })]],
    ["a StatefulSet", [], [replica("db-0", { controller: { kind: "StatefulSet", name: "db" } })]],
    ["an unready pod", [], [replica("web-1", { ready: false })]],
    ["drain.leave", ["left"], [replica("left-1")]],
    ["a toleration of the cordon", ["cordon"], [replica("web-1", { toleratesCordon: true })]],
    ["a crashing sibling", ["failing"], [replica("web-1"), replica("web-2", { node: "b", ready: false, ...inCrashLoop })]],
    ["one per node", ["surges"], [replica("web-1", { placement: { antiAffinity: [own("host")] } })]],
    ["one per zone", ["placement"], [replica("web-1", { placement: { antiAffinity: [own("zone")] } })]],
    ["all on one node", ["placement"], [replica("web-1", { placement: { affinity: [own("host")] } })]],
    ["a spread that counts the old pod", ["surges"], pair(spread()), strict],
    ["a spread by revision", ["placement"], pair(spread({ "pod-template-hash": "h" })), strict],
    ["a free host port", ["surges"], [replica("web-1", port)]],
    ["a host port in use", ["placement"], pair(port), strict],
    ["capacity for one of two Deployments", ["surges", "placement"], [replica("web-1", large), replica("api-1", large)]],
    ["capacity for one of two required replicas", ["placement"], [replica("web-1", large), replica("web-2", large)], strict],
    ["a quota for one of two", ["surges", "quota"], [replica("web-1"), replica("api-1")], [], [{ key: "pods", free: 1, needed: 1 }]],
  ];
  for (const [title, outcomes, ...given] of table)
    it(`${title}: ${outcomes.join(", ") || "nothing"}`, () => {
      assert.deepEqual([...plan(...given).values()], outcomes);
    });
});

describe("remainingPdbs", () => {
  const web = replica("web-1");
  const bare = replica("web-2", { controller: undefined });
  for (const [title, pods, pdbs, remaining] of [
    ["drops one that the surge satisfies", [web], strict, 0],
    ["keeps one that lacks a ready pod", [web], [buildPdbFacts({ currentHealthy: 1 })], 1],
    ["keeps one that blocks another pod too", [web, bare], strict, 1],
    ["keeps overlapping ones", [web], [...strict, buildPdbFacts({ name: "all" })], 2],
  ] as const)
    it(title, () => {
      assert.equal(remainingPdbs(pdbs, pods, plan(pods, pdbs)).length, remaining);
    });
});
