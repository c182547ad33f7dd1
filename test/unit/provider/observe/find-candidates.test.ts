import assert from "node:assert/strict";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import {
  findCandidates,
  type KnownNodes,
  refuseStrangers,
  strayNodes,
} from "../../../../provider/observe/find-candidates";
import type { DiscoveredMember, KubernetesNodeFacts } from "../../../../provider/ports";

const member: DiscoveredMember = {
  name: "cp-1.lab.local",
  addresses: ["fd00::2", "10.5.0.2"],
  role: "controlplane",
};

const kubernetesNode: KubernetesNodeFacts = {
  name: "cp-1",
  addresses: ["10.5.0.2"],
  role: "controlplane",
  ready: true,
  unschedulable: false,
  kubeletVersion: "1.34.1",
  systemUuid: "",
  bootId: "",
  osImage: "",
  labels: {},
  annotations: {},
};

const known = { members: [member], kubernetesNodes: [kubernetesNode], named: undefined };

describe("findCandidates", () => {
  it("joins by address where the names differ, under the address both know", () => {
    assert.deepEqual(findCandidates(known), [
      {
        name: "cp-1",
        address: "10.5.0.2",
        role: "controlplane",
        kubernetes: undefined,
        problem: undefined,
        isOnlyDiscovered: false,
      },
    ]);
  });

  it("takes a Node for the machine's where discovery names it the same and nobody else has the address", () => {
    const named = { ...member, name: "cp-1" };
    const nodeOf = (changes: Partial<typeof known>) =>
      findCandidates({ ...known, members: [named], ...changes })[0]?.kubernetes;
    assert.equal(nodeOf({}), kubernetesNode);
    const left = { ...kubernetesNode, name: "cp-0" };
    assert.equal(nodeOf({ kubernetesNodes: [kubernetesNode, left] }), undefined);
    assert.equal(nodeOf({ kubernetesNodes: [{ ...kubernetesNode, addresses: [] }] }), undefined);
    assert.equal(nodeOf({ members: [], kubernetesNodes: [kubernetesNode] }), kubernetesNode);
  });

  it("asks at the address that nodes names", () => {
    assert.equal(findCandidates({ ...known, named: ["fd00::2"] })[0]?.address, "fd00::2");
  });

  it("knows a node by its name on either side", () => {
    for (const named of [["cp-1"], ["cp-1.lab.local"], ["10.5.0.2"]])
      assert.equal(findCandidates({ ...known, named }).length, 1);
    assert.throws(() => {
      refuseStrangers({ ...known, named: ["cp-2"] });
    }, UpgradeError);
  });

  it("asks at the member's first address when Kubernetes does not know it", () => {
    assert.equal(findCandidates({ ...known, kubernetesNodes: [] })[0]?.address, "fd00::2");
  });

  it("does not count on a worker that only discovery knows, unless nodes names it", () => {
    const worker = { ...member, role: "worker" as const };
    const isOnlyDiscovered = (changes: Partial<KnownNodes>) =>
      findCandidates({ ...known, members: [worker], ...changes })[0]?.isOnlyDiscovered;
    assert.equal(isOnlyDiscovered({ kubernetesNodes: [] }), true);
    assert.equal(isOnlyDiscovered({ kubernetesNodes: [], named: [worker.name] }), false);
    assert.equal(isOnlyDiscovered({ kubernetesNodes: [], members: [member] }), false);
    assert.equal(isOnlyDiscovered({}), false);
  });

  it("cannot ask what has no address", () => {
    const [candidate] = findCandidates({
      ...known,
      members: [{ ...member, addresses: [] }],
      kubernetesNodes: [],
    });
    assert.match(candidate?.problem ?? "", /has no address/);
  });

  it("asks a node that only Kubernetes knows at its internal address", () => {
    const [candidate] = findCandidates({ ...known, members: [] });
    assert.deepEqual([candidate?.address, candidate?.problem], ["10.5.0.2", undefined]);
  });

  it("goes by the order of Kubernetes among the addresses that both know", () => {
    const addresses = ["5.75.0.2", "10.5.0.2"];
    const kubernetesNodes = [{ ...kubernetesNode, addresses: addresses.toReversed() }];
    const members = [{ ...member, addresses }];
    const [candidate] = findCandidates({ ...known, members, kubernetesNodes });
    assert.equal(candidate?.address, "10.5.0.2");
  });
});

const node = (name: string, changes: Partial<KubernetesNodeFacts> = {}): KubernetesNodeFacts => ({
  name,
  addresses: ["10.5.0.5"],
  role: "worker",
  ready: true,
  unschedulable: false,
  kubeletVersion: "1.34.1",
  systemUuid: "",
  bootId: "",
  osImage: "Talos (v1.12.0)",
  labels: {},
  annotations: {},
  ...changes,
});

const namesOf = (...nodes: readonly KubernetesNodeFacts[]) =>
  strayNodes(nodes, []).map(({ name, successor }) => [name, successor]);

describe("strayNodes", () => {
  it("finds a Node of another system, unless Talos discovery has heard of it", () => {
    const nas = node("nas", { osImage: "Ubuntu 22.04.5 LTS", addresses: ["10.5.0.9"] });
    assert.deepEqual(namesOf(node("a"), nas), [["nas", undefined]]);
    const members = [{ name: "nas", addresses: [], role: "worker" as const }];
    assert.deepEqual(strayNodes([nas], members), []);
    assert.deepEqual(namesOf(node("new", { osImage: "" })), []);
  });

  it("finds a silent Node whose address another kubelet tells", () => {
    const silent = node("old", { ready: false });
    assert.deepEqual(namesOf(silent, node("now")), [["old", "now"]]);
  });

  it("takes no node for one that merely is away, or that shares an address while both are heard", () => {
    assert.deepEqual(namesOf(node("away", { ready: false }), node("a", { addresses: [] })), []);
    assert.deepEqual(namesOf(node("a"), node("b")), []);
    const both = [node("a", { ready: false }), node("b", { ready: false })];
    assert.deepEqual(namesOf(...both), []);
  });
});
