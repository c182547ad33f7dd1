import assert from "node:assert/strict";
import type { LoadBalancer } from "../../../../../provider/disruption/load-balancers";
import {
  findEmptiedPool,
  findLastDaemonSet,
  spansZones,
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

const kept = { labels: { [exclusionLabel.key]: "false" } };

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
    ["a load balancer of two nodes that are labelled false", { loadBalancers: [ingress], nodes: nodes({ a: kept, b: kept, c: { labels: excluded }, d: { labels: excluded } }) }, true],
    ["a load balancer that may ignore that value on the others", { loadBalancers: [ingress], nodes: nodes({ c: kept, d: kept }) }, true],
    ["a load balancer of four nodes that are labelled false", { loadBalancers: [ingress], nodes: nodes({ a: kept, b: kept, c: kept, d: kept }) }, false],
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

describe("the worker b takes the last pod of a DaemonSet as it joins a", () => {
  const controller = { kind: "DaemonSet", name: "ingress" };
  const on = (node: string, facts: object = {}) =>
    buildPlacedPod(node, { node, controller, ...facts });
  // prettier-ignore
  const rows: readonly (readonly [string, Partial<PoolView>, boolean])[] = [
    ["pods on both", { pods: [on("a"), on("b")] }, true],
    ["the pod of a is being replaced", { pods: [on("b")] }, true],
    ["a pod on a third", { pods: [on("a"), on("b"), on("c")] }, false],
    ["an unready pod on a third", { pods: [on("a"), on("b"), on("c", { ready: false })] }, true],
    ["a pod on a third that is down", { pods: [on("a"), on("b"), on("c")], nodes: nodes({ c: { ready: false } }) }, true],
    ["another DaemonSet on a third", { pods: [on("a"), on("b"), on("c", { controller: { ...controller, name: "other" } })] }, true],
    ["no pod on b", { pods: [on("a")] }, false],
    ["an unready pod on b", { pods: [on("a"), on("b", { ready: false })] }, false],
    ["a Deployment on both", { pods: backends("a", "b") }, false],
  ];
  for (const [title, view, isLast] of rows)
    it(`${title}: ${isLast}`, () => {
      const complete = { nodes: nodes(), pods: [], ...view };
      assert.equal(findLastDaemonSet("b", ["a"], complete) !== undefined, isLast);
    });
});

describe("spansZones", () => {
  const [west, none] = [{ labels: { "topology.kubernetes.io/zone": "west" } }, { labels: {} }];
  for (const [title, workers, parallel, expected] of [
    ["one zone", [east, east], { isDefault: true }, false],
    ["no zones", [none, none], { isDefault: true }, false],
    ["two zones", [east, west], { isDefault: true }, true],
    ["a worker without a zone", [east, none], { isDefault: true }, true],
    ["two zones with the user's limit", [east, west], {}, false],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      assert.equal(spansZones(workers, parallel), expected);
    });
});
