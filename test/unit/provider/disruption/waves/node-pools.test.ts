import assert from "node:assert/strict";
import type { LoadBalancer } from "../../../../../provider/disruption/load-balancers";
import {
  findEmptiedPool,
  type PoolNode,
  type PoolView,
} from "../../../../../provider/disruption/waves/node-pools";
import { exclusionLabel, ownExclusionLabel } from "../../../../../provider/model/node";
import { buildPlacedPod } from "../../../../support/preflight-cluster";

/** The workers a, b, c and d, with these differences. */
function nodes(changes: Readonly<Record<string, Partial<PoolNode>>> = {}): readonly PoolNode[] {
  return ["a", "b", "c", "d"].map((name) => ({
    name,
    role: "worker",
    ready: true,
    unschedulable: false,
    labels: {},
    ...changes[name],
  }));
}

const east = { labels: { "topology.kubernetes.io/zone": "east" } };
const edge = { labels: { edge: "true" } };
const excluded = { [exclusionLabel.key]: exclusionLabel.value };

const ingress: LoadBalancer = {
  namespace: "default",
  name: "ingress",
  isLocal: false,
  selector: { matchLabels: { app: "ingress" } },
  nodeGroups: [[]],
};
const onEdge = [{ ...ingress, nodeGroups: [[{ matchLabels: edge.labels }]] }];
const local = [{ ...ingress, isLocal: true }];

function backends(...hosts: readonly string[]): PoolView["pods"] {
  return hosts.map((node) => buildPlacedPod(node, { node, labels: { app: "ingress" } }));
}

describe("the workers a and b empty a pool", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, Partial<PoolView>, boolean])[] = [
    ["no zone and no load balancer", {}, false],
    ["a zone of both", { nodes: nodes({ a: east, b: east }) }, true],
    ["a zone of one of them", { nodes: nodes({ a: east }) }, true],
    ["a zone with a third worker", { nodes: nodes({ a: east, b: east, c: east }) }, false],
    ["a zone whose third worker is not ready", { nodes: nodes({ a: east, b: east, c: { ...east, ready: false } }) }, true],
    ["a zone whose third worker is cordoned", { nodes: nodes({ a: east, b: east, c: { ...east, unschedulable: true } }) }, true],
    ["a zone with a control-plane node", { nodes: nodes({ a: east, b: east, c: { ...east, role: "controlplane" } }) }, true],
    ["another zone that is down", { nodes: nodes({ c: { ...east, ready: false } }) }, false],
    ["a load balancer of all nodes", { loadBalancers: [ingress] }, false],
    ["a load balancer that excludes the others", { loadBalancers: [ingress], nodes: nodes({ c: { labels: excluded }, d: { labels: excluded } }) }, true],
    ["a load balancer that selects both", { loadBalancers: onEdge, nodes: nodes({ a: edge, b: edge }) }, true],
    ["a load balancer that selects a third", { loadBalancers: onEdge, nodes: nodes({ a: edge, b: edge, c: edge }) }, false],
    ["a load balancer from which the run has taken its only node", { loadBalancers: onEdge, nodes: nodes({ a: { labels: { ...edge.labels, ...excluded, [ownExclusionLabel]: "true" } } }) }, true],
    ["a local Service with pods on both", { loadBalancers: local, pods: backends("a", "b") }, true],
    ["a local Service with a pod on a third", { loadBalancers: local, pods: backends("a", "b", "c") }, false],
    ["a local Service without pods", { loadBalancers: local }, false],
  ];
  for (const [title, view, isEmptied] of rows)
    it(`${title}: ${isEmptied}`, () => {
      const complete = { nodes: nodes(), loadBalancers: [], pods: [], ...view };
      assert.equal(findEmptiedPool(new Set(["a", "b"]), complete) !== undefined, isEmptied);
    });
});
