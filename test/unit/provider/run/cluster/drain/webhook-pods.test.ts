import assert from "node:assert/strict";
import type {
  FailClosedWebhook,
  Intercepted,
} from "../../../../../../provider/disruption/webhooks";
import { evictableNow } from "../../../../../../provider/run/cluster/drain/webhook-pods";
import { buildPodFacts } from "../../pods";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { withoutNode } from "../../../../../support/pods";

const selector = { app: "guard" };
const guard = (name: string, facts: Partial<PodFacts> = {}) =>
  buildPodFacts({ name, uid: name, labels: selector, ...facts });
const [shop, a, b] = [buildPodFacts({ name: "shop", labels: {} }), guard("a"), guard("b")];
const starting = guard("c", { ready: false, node: "demo-worker-2" });
const unschedulable = { ...starting, ...withoutNode };

// What the webhook intercepts, the pods on the node, those elsewhere, whether to wait, and what is evicted.
const cases: readonly (readonly [string, Intercepted, PodFacts[], PodFacts[], boolean, string])[] =
  [
    ["evicts one pod of a webhook at a time", "nodes", [a, b, shop], [], true, "shop a"],
    [
      "evicts a webhook on evictions after all other pods",
      "evictions",
      [a, shop],
      [],
      true,
      "shop",
    ],
    ["keeps the last ready pod while another starts", "pods", [a], [starting], true, ""],
    ["evicts the last ready pod without awaitsReplicas", "pods", [a], [starting], false, "a"],
    [
      "does not keep it for a replica that is unschedulable",
      "pods",
      [a],
      [unschedulable],
      true,
      "a",
    ],
  ];

describe("evictableNow", () => {
  for (const [title, intercepted, pods, elsewhere, awaitsReplicas, expected] of cases)
    it(title, async () => {
      const webhook = { namespace: "default", selector, intercepts: [intercepted] };
      const webhooks = [webhook as unknown as FailClosedWebhook];
      const kubernetes = { podsIn: () => Promise.resolve([...pods, ...elsewhere]) };
      const evicted = await evictableNow(kubernetes, pods, { webhooks, awaitsReplicas });
      assert.equal(evicted.map(({ name }) => name).join(" "), expected);
    });
});
