import assert from "node:assert/strict";
import { knownAddOns } from "../../../../../provider/add-ons/catalogue";
import { statefulGroups } from "../../../../../provider/disruption/waves/stateful-groups";
import type { PodFacts } from "../../../../../provider/workloads/pod";
import { buildPlacedPod } from "../../../../support/preflight-cluster";

type Facts = Partial<PodFacts>;

const ownedBy = (kind: string, name: string, apiVersion?: string): Facts => ({
  controller: { kind, name, apiVersion },
});
const elasticsearch = (cluster: string, set: string): Facts => ({
  ...ownedBy("StatefulSet", set),
  labels: {
    "common.k8s.elastic.co/type": "elasticsearch",
    "elasticsearch.k8s.elastic.co/cluster-name": cluster,
  },
});
const db = ownedBy("StatefulSet", "db");
const manager = ownedBy("InstanceManager", "manager", "longhorn.io/v1beta2");
const advanced = ownedBy("StatefulSet", "db", "apps.kruise.io/v1beta1");

describe("two pods share a stateful group", () => {
  const rows: readonly (readonly [string, Facts, Facts, boolean])[] = [
    ["members of a StatefulSet", db, db, true],
    ["members of an operator's own kind of StatefulSet", advanced, advanced, true],
    ["a member that terminates", db, { ...db, terminating: true }, true],
    [
      "two StatefulSets of an add-on's cluster",
      elasticsearch("a", "hot"),
      elasticsearch("a", "warm"),
      true,
    ],
    ["two clusters of an add-on", elasticsearch("a", "a"), elasticsearch("b", "b"), false],
    ["two StatefulSets", db, ownedBy("StatefulSet", "queue"), false],
    ["namesakes in two namespaces", db, { ...db, namespace: "other" }, false],
    ["a member that has finished", db, { ...db, phase: "Failed" }, false],
    ["replicas of a Deployment", {}, {}, false],
    ["pods of a DaemonSet", ownedBy("DaemonSet", "agent"), ownedBy("DaemonSet", "agent"), false],
    ["pods that serve only their nodes", manager, manager, false],
  ];
  for (const [title, left, right, isShared] of rows)
    it(`${title}: ${isShared}`, () => {
      const groupsOf = (facts: Facts): ReadonlySet<string> =>
        statefulGroups(knownAddOns({}), [buildPlacedPod("pod", facts)]);
      assert.equal(
        [...groupsOf(left)].some((group) => groupsOf(right).has(group)),
        isShared,
      );
    });
});
