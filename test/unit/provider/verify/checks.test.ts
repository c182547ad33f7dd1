import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import type { Node } from "../../../../provider/model/node";
import { PortError } from "../../../../provider/ports";
import { runChecks, type CheckSubject, type Expectation } from "../../../../provider/verify/check";
import * as everyCheck from "../../../../provider/verify/checks";
import { assertLike } from "../../../support/assert-like";
import { rowsOf } from "../../../support/rows-of";
import { buildComponents, buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { memberId, vanillaSchematicId as vanilla } from "../../../support/snapshot-builder";
import { buildService, expectationFor, healthyTalos, reasonOf, subjectFor } from "./fixtures";

const { queryNodes, checks, etcdAlarms } = everyCheck;

const worker = "demo-worker-1";
const controlPlane = "demo-control-plane-1";
const other = "a".repeat(64);
const withExtension = (name: string, version = "v0.2.0"): Partial<Node> => ({
  extensions: [{ name, version }],
});

const before = buildSnapshot({ eachNode: withExtension("iscsi-tools") });
const others = before.nodes.filter(({ name }) => name !== worker);
const unreachable = { name: worker, address: "10.5.1.2", role: undefined, reason: "no route" };

const node = (facts: Partial<Node>, name = worker) => ({ snapshot: withNode(before, name, facts) });
const proxy = (facts: object) => {
  const kubeProxy = before.kubeProxy.map((pod) =>
    pod.node === worker ? { ...pod, ...facts } : pod,
  );
  return { snapshot: { ...before, kubeProxy } };
};
const coredns = (workload: { desired: number; ready: number } | undefined) => ({
  kubernetes: { workload: () => Promise.resolve(workload) },
});
const talos = (facts: Partial<CheckSubject["talos"]>) => ({ talos: { ...healthyTalos, ...facts } });
const onWorker =
  <T>(response: readonly T[]) =>
  (address: string) =>
    Promise.resolve(address === unreachable.address ? response : []);
const services = (ids: readonly string[], running: boolean) =>
  talos({ services: onWorker(ids.map((id) => buildService({ id, running, healthy: !running }))) });
const forbidden = () => Promise.reject(new PortError({ kind: "not-permitted", message: "no" }));
const needed = ["apid", "containerd", "cri", "etcd", "kubelet", "machined", "trustd"];
const eachNeeded = (does: string) => needed.map((id) => `${id} on ${worker} ${does}`).join("; ");

/** The live state, by the names used in the table. */
const live: Readonly<Record<string, Partial<CheckSubject>>> = {
  healthy: {},
  "member missing": {
    snapshot: {
      ...before,
      etcd: before.etcd
        .slice(1)
        .map((view) => ({ ...view, leaderId: memberId(1), members: view.members.slice(1) })),
    },
  },
  "not Ready": node({ kubernetesReady: false }),
  "not read": { snapshot: { ...before, nodes: others, unreadable: [unreachable] } },
  gone: { snapshot: { ...before, nodes: others } },
  "kubelet of the old boot": node({ kubeletBootId: "old" }),
  "kubelet of an unknown boot": node({ kubeletBootId: "" }),
  "old kubelet": node({ kubeletVersion: "1.33.1" }),
  "newer components": node({ components: buildComponents("1.35.1") }, controlPlane),
  "no kube-proxy": { snapshot: { ...before, kubeProxy: [] } },
  "unready kube-proxy": proxy({ ready: false }),
  "old kube-proxy": proxy({ version: "1.33.1" }),
  "no CoreDNS": coredns(undefined),
  "1 of 2 CoreDNS": coredns({ desired: 2, ready: 1 }),
  "our cordon": node({ unschedulable: true, cordonState: "false" }),
  "Talos' cordon": node({ unschedulable: true, cordonedByTalos: true }),
  "only Talos' annotation": node({ cordonedByTalos: true }),
  "a human's cordon": node({ unschedulable: true }),
  upgrading: node({ stage: "upgrading" }),
  "not ready": node({ machineReady: false, unmetConditions: ["services: etcd not healthy"] }),
  "Talos 1.13.0": node({ talosVersion: "1.13.0" }),
  "other schematic": node({ schematic: { id: other, factory: undefined }, extensions: [] }),
  "no schematic": node({ schematic: undefined }),
  bare: node({ schematic: undefined, extensions: [] }),
  "newer extension": node(withExtension("iscsi-tools", "v0.3.0")),
  "extension i915": node(withExtension("i915")),
  "services stopped": services(needed, false),
  "services unhealthy": services(needed, true),
  "etcd not listed": { ...node({ talosVersion: "1.15.0" }, controlPlane), ...services([], true) },
  "own service stopped": services(["ext-tailscale"], false),
  "services forbidden": talos({ services: forbidden }),
  "a diagnosis": talos({ diagnostics: onWorker(["address is in use twice"]) }),
  "diagnostics forbidden": talos({ diagnostics: forbidden }),
};

const expectations: Readonly<Record<string, Partial<Expectation>>> = {
  "": {},
  "in flight": { inFlight: new Set([worker, controlPlane]) },
  "left the old boot": { previousBootIds: new Map([[worker, "old"]]) },
  "left an unknown boot": { previousBootIds: new Map([[worker, ""]]) },
  "left it, in flight": {
    previousBootIds: new Map([[worker, "old"]]),
    inFlight: new Set([worker]),
  },
  "Kubernetes 1.34.1": { kubernetesVersion: "1.34.1" },
  "that kubelet is due": {
    kubernetesVersion: "1.34.1",
    dueKubelets: new Map([[worker, "1.33.1"]]),
  },
  "an older kubelet is due": {
    kubernetesVersion: "1.34.1",
    dueKubelets: new Map([[worker, "1.32.1"]]),
  },
  "Talos 1.13.0": { talosVersions: new Map([[worker, "1.13.0"]]) },
  "cordoned before": { before: withNode(before, worker, { unschedulable: true }) },
  "i915-ucode before": { before: withNode(before, worker, withExtension("i915-ucode")) },
  "the other one": { schematics: new Map([[worker, other]]) },
  "an unknown one": { schematics: new Map([[worker, undefined]]) },
  "no extensions": {
    schematics: new Map([[worker, undefined]]),
    droppedExtensions: ["gvisor", "iscsi-tools"],
  },
};

// The check, the live state, the expectation, and the result; empty if it passes.
const rows = rowsOf(`
  etcd-members | member missing | | failed: etcd has no member on ${controlPlane}
  etcd-members | member missing | in flight |
  nodes-ready | not Ready | | failed: ${worker} is not Ready
  nodes-ready | not Ready | in flight |
  nodes-ready | not read | | failed: ${worker} cannot be read: no route
  nodes-ready | gone | | failed: ${worker} has left …
  kubelets-reported | healthy | | skipped: this run …
  kubelets-reported | healthy | left the old boot |
  kubelets-reported | kubelet of the old boot | left the old boot | failed: kubelet on ${worker} … since its reboot
  kubelets-reported | kubelet of the old boot | left it, in flight |
  kubelets-reported | kubelet of an unknown boot | left an unknown boot |
  kubelet-versions | old kubelet | | skipped: no Kubernetes version …
  kubelet-versions | old kubelet | Kubernetes 1.34.1 | failed: ${worker} runs kubelet 1.33.1, not 1.34.1
  kubelet-versions | old kubelet | that kubelet is due |
  kubelet-versions | old kubelet | an older kubelet is due | failed: ${worker} runs kubelet 1.33.1, not 1.32.1
  control-plane-components | newer components | |
  kube-proxy | no kube-proxy | | skipped: … no kube-proxy
  kube-proxy | unready kube-proxy | | failed: kube-proxy on ${worker} is not ready
  kube-proxy | unready kube-proxy | in flight |
  kube-proxy | old kube-proxy | Kubernetes 1.34.1 | failed: kube-proxy on ${worker} runs 1.33.1, not 1.34.1
  coredns | no CoreDNS | | skipped: … no coredns …
  coredns | 1 of 2 CoreDNS | | failed: 1 of 2 replicas are ready
  cordons-restored | our cordon | | failed: ${worker} … upgrade's cordon
  cordons-restored | Talos' cordon | | failed: ${worker} … by Talos
  cordons-restored | only Talos' annotation | |
  cordons-restored | a human's cordon | |
  cordons-restored | a human's cordon | cordoned before |
  cordons-restored | healthy | cordoned before |
  machines-running | upgrading | | failed: ${worker} is upgrading
  machines-running | not ready | | failed: ${worker} has unmet conditions: services: etcd not healthy
  talos-versions | healthy | | skipped: this run …
  talos-versions | healthy | Talos 1.13.0 | failed: ${worker} runs 1.12.0, not 1.13.0
  talos-versions | Talos 1.13.0 | Talos 1.13.0 |
  schematics-kept | bare | | failed: ${worker} runs schematic none, not ${vanilla}; ${worker} has lost extension iscsi-tools
  schematics-kept | newer extension | |
  schematics-kept | extension i915 | i915-ucode before |
  schematics-kept | no schematic | an unknown one |
  schematics-kept | bare | an unknown one | failed: ${worker} has lost extension iscsi-tools
  schematics-kept | bare | no extensions |
  schematics-kept | other schematic | the other one |
  schematics-kept | healthy | the other one | failed: ${worker} runs schematic ${vanilla}, not ${other}
  services-healthy | services stopped | | failed: ${eachNeeded("is not running")}
  services-healthy | services unhealthy | | failed: ${eachNeeded("is not healthy")}
  services-healthy | etcd not listed | | failed: etcd on ${controlPlane} is not running
  services-healthy | own service stopped | |
  services-healthy | services forbidden | | skipped: ${controlPlane} … services
  diagnostics | a diagnosis | | failed: ${worker}: address is in use twice
  diagnostics | diagnostics forbidden | | skipped: ${controlPlane} … diagnostics
`);

describe("checks", () => {
  it("lists every check exactly once", () => {
    const exported: readonly unknown[] = Object.values(everyCheck);
    const all = exported.filter((value) => value instanceof Object && "title" in value);
    assert.deepEqual(new Set(checks), new Set(all));
    assert.equal(checks.length, all.length);
  });

  it("pass in a healthy cluster, or are skipped if nothing was requested", async () => {
    const results = await runChecks(checks, subjectFor(before));
    const notPassed = results.filter(({ result }) => result.kind !== "passed");
    assert.deepEqual(
      notPassed.map(({ name, result }) => [name, result.kind]),
      ["kubelets-reported", "talos-versions", "kubelet-versions"].map((name) => [name, "skipped"]),
    );
  });

  for (const [name = "", seen = "", wanted = "", outcome = ""] of rows) {
    it(`${name}: ${seen}${wanted === "" ? "" : `, expected: ${wanted}`}`, async () => {
      const check = checks.find((each) => each.name === name);
      const [parts, request] = [live[seen], expectations[wanted]];
      assert.ok(check !== undefined && parts !== undefined && request !== undefined);
      const expected = expectationFor(before, request);
      assertLike(await reasonOf(check, subjectFor(before, { expected, ...parts })), outcome);
    });
  }
});

describe("check etcd-alarms", () => {
  it("reports an alarm once, however many members have it, with a remedy", async () => {
    const etcd = before.etcd.map((view) => ({ ...view, alarms: [`NOSPACE ${memberId(0)}`] }));
    const result = await etcdAlarms.run(subjectFor({ ...before, etcd }));
    assert.ok(result.kind === "failed");
    assertLike(result.reason, `… out of space (alarm on ${controlPlane})`);
    assert.match(render(result.remedy ?? ""), /talosctl etcd defrag/);
  });
});

describe("check control-plane-components", () => {
  const all = buildComponents("1.35.1");
  const reason = (components: Node["components"], request: Partial<Expectation> = {}) => {
    const expected = expectationFor(before, request);
    const subject = subjectFor(withNode(before, controlPlane, { components }), { expected });
    return reasonOf(everyCheck.controlPlaneComponents, subject);
  };

  for (const { name } of all) {
    it(`names a ${name} that is missing, not ready or at another version`, async () => {
      const rest = all.filter((each) => each.name !== name);
      const unready = all.map((each) => ({ ...each, ready: each.name !== name }));
      const mixed = buildComponents("1.34.1").map((each) =>
        each.name === name ? { ...each, version: "1.35.1" } : each,
      );
      assert.equal(await reason(rest), `failed: ${controlPlane} runs no ${name}`);
      assert.equal(await reason(unready), `failed: ${name} on ${controlPlane} is not ready`);
      assert.equal(
        await reason(mixed, { kubernetesVersion: "1.34.1" }),
        `failed: ${name} on ${controlPlane} runs 1.35.1, not 1.34.1`,
      );
    });
  }
});

describe("queryNodes", () => {
  const { nodes } = before;
  const failingAt =
    (index: number, kind: "unsupported" | "unreachable") =>
    ({ address }: { address: string }): Promise<string[]> =>
      address === nodes[index]?.address
        ? Promise.reject(new PortError({ kind, message: "no" }))
        : Promise.resolve([address]);

  it("queries all nodes concurrently and returns each response", async () => {
    let calls = 0;
    const result = await queryNodes(nodes, "services", async ({ address }) => {
      calls += 1;
      await Promise.resolve();
      assert.equal(calls, nodes.length);
      return [address];
    });
    assert.deepEqual(result, {
      kind: "failed",
      reason: nodes.map(({ address }) => address).join("; "),
    });
  });

  it("names a node that does not support the request", async () => {
    const result = await queryNodes(nodes, "services", failingAt(1, "unsupported"));
    assert.deepEqual(result, {
      kind: "skipped",
      reason: `${nodes[1]?.name ?? ""} does not report its services`,
    });
  });

  it("throws if a node is unreachable", async () => {
    await assert.rejects(queryNodes(nodes, "services", failingAt(2, "unreachable")), PortError);
  });
});
