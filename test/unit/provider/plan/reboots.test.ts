import assert from "node:assert/strict";
import { syntheticCluster, syntheticRequest } from "../../../../cli/path/synthetic-cluster";
import { withoutGatedHops } from "../../../../provider/gate/held-plan";
import type { KubernetesImages, Node } from "../../../../provider/model/node";
import type { Plan, Planned } from "../../../../provider/model/plan";
import type { Request } from "../../../../provider/model/request";
import { makePlan } from "../../../../provider/plan/make-plan";
import { stagingFindings } from "../../../../provider/plan/reboots";
import { fixedMatrix } from "../../../support/releases";
import { rowsOf } from "../../../support/rows-of";
import { allowing } from "../../../support/request-builder";

const running = { talos: "1.13.0", kubernetes: "1.34.1" };
const staged = { fields: ["machine.env"], images: {}, settings: [], digest: "" };
const configuration = {
  ...{ images: {}, documentKinds: [], settings: [], installsExtensions: false, shape: "a" },
};

interface Case {
  readonly request: Partial<Request>;
  readonly facts?: (node: Node) => Partial<Node>;
  readonly members?: number;
  readonly etcd?: string;
}

function planned({ request, facts, members = 3, etcd = "3.6.12" }: Case) {
  const cluster = syntheticCluster(running, { controlPlaneNodes: members, workers: 1 });
  const snapshot = {
    ...cluster,
    nodes: cluster.nodes.map((node) => ({ ...node, configuration, ...facts?.(node) })),
    etcd: cluster.etcd.map((view) => ({ ...view, version: etcd })),
  };
  const complete = { ...syntheticRequest(running, []), ...request };
  return { snapshot, ...makePlan(snapshot, complete, { matrix: fixedMatrix }) };
}

/** Each hop with the number of its nodes. */
function summarize({ hops }: Plan): string {
  return hops
    .map(({ kind, changes }) => (kind === "kubernetes" ? kind : `${kind}(${changes.length})`))
    .join(" ");
}

const refusalsOf = (result: Planned): string =>
  result.kind === "plan"
    ? ""
    : [...new Set(result.refusals.map((each) => each.hazard ?? each.code))].join();

// title | rebootRequest | rebootIfStaged | staged on | Talos | Kubernetes | hops | at a closed gate
const order = `
  nothing is requested            |   |     |        |        |        |                               |
  staging needs the opt-in        |   |     | worker |        |        |                               |
  a request                       | a |     |        |        |        | reboot(4)                     | reboot(4)
  a staged configuration          |   | yes | worker |        |        | reboot(1)                     | reboot(1)
  both are one reboot             | a | yes | worker |        |        | reboot(4)                     | reboot(4)
  an upgrade serves as the reboot | a | yes | worker | 1.13.9 |        | talos(4)                      | reboot(4)
  a request follows Kubernetes    | a |     |        |        | 1.35.1 | kubernetes reboot(4)          | reboot(4)
  a staged one precedes it        | a | yes | worker |        | 1.35.1 | reboot(1) kubernetes reboot(3) | reboot(1) reboot(3)
  or is served by a Talos upgrade |   | yes | worker | 1.13.9 | 1.35.1 | talos(4) kubernetes           | reboot(1)
`;

// title | members | running etcd | staged etcd | refusals
const etcdTable = `
  a patch                        | 3 | 3.6.8  | 3.6.12 |
  the next minor                 | 3 | 3.6.12 | 3.7.4  |
  the next minor, from too early | 3 | 3.6.8  | 3.7.4  | etcd-minor-crossing
  the next minor, on one member  | 1 | 3.6.12 | 3.7.4  | etcd-minor-crossing
  a skipped minor                | 3 | 3.5.26 | 3.7.4  | ETCD_MINOR_NOT_NEXT
  an older minor                 | 3 | 3.6.12 | 3.5.26 | ETCD_MINOR_NOT_NEXT
`;

describe("the plan of reboots", () => {
  for (const [title, value, optIn, role, talos, kubernetes, hops, gated] of rowsOf(order)) {
    it(title ?? "", () => {
      const result = planned({
        request: {
          rebootRequest: value || undefined,
          ...(optIn && { rebootIfStaged: true }),
          talosVersion: talos || running.talos,
          kubernetesVersion: kubernetes || running.kubernetes,
        },
        facts: (node) => (node.role === role ? { staged } : {}),
      });
      const held = withoutGatedHops(result.plan, { snapshot: result.snapshot, begun: {} });
      assert.deepEqual(
        [refusalsOf(result), summarize(result.plan), summarize(held)],
        ["", hops, gated],
      );
    });
  }

  for (const [title, members, etcd = "", image = "", refusals] of rowsOf(etcdTable)) {
    it(`refuses ${refusals || "nothing"} for a staged etcd of ${title ?? ""}`, () => {
      const result = planned({
        request: { rebootIfStaged: true, allow: allowing("control-plane-downtime") },
        facts: () => ({ staged, stagedEtcd: { image: `etcd:v${image}` } }),
        members: Number(members),
        etcd,
      });
      assert.equal(refusalsOf(result), refusals);
    });
  }

  const active = { kubelet: "kubelet:v1.34.1", "kube-apiserver": "api:v1.34.1" };
  const changes: readonly (readonly [string, KubernetesImages, boolean])[] = [
    ["another registry", { kubelet: "mirror/kubelet:v1.34.1" }, false],
    [
      "a component that a worker does not run",
      { ...active, "kube-apiserver": "api:v1.35.0" },
      false,
    ],
    ["a newer kubelet", { kubelet: "kubelet:v1.35.0" }, true],
    ["an older kubelet", { kubelet: "kubelet:v1.34.0" }, true],
    ["the default kubelet", {}, true],
  ];
  for (const [title, images, isRefused] of changes) {
    it(`${isRefused ? "refuses" : "accepts"} a worker's staged configuration with ${title}`, () => {
      const facts: Case["facts"] = ({ role }) =>
        role === "worker"
          ? { configuration: { ...configuration, images: active }, staged: { ...staged, images } }
          : {};
      for (const request of [{ rebootIfStaged: true }, { talosVersion: "1.13.9" }] as const)
        assert.equal(
          refusalsOf(planned({ request, facts })),
          isRefused ? "STAGED_KUBERNETES_VERSION" : "",
        );
      assert.equal(refusalsOf(planned({ request: {}, facts })), "");
    });
  }

  it("refuses a staged Kubernetes version that only the reboot at a closed gate would activate", () => {
    const facts: Case["facts"] = ({ role }) => {
      if (role !== "worker") return {};
      const images = { kubelet: "kubelet:v1.34.0" };
      return { configuration: { ...configuration, images: active }, staged: { ...staged, images } };
    };
    const upgrade = { kubernetesVersion: "1.35.1" };
    assert.equal(refusalsOf(planned({ request: upgrade, facts })), "");
    assert.equal(
      refusalsOf(planned({ request: { ...upgrade, rebootRequest: "a" }, facts })),
      "STAGED_KUBERNETES_VERSION",
    );
  });

  it("holds back a change that was undone, if its rollout is unknown", () => {
    const facts: Case["facts"] = ({ role }) =>
      role === "worker" ? { configurationDigest: "previous" } : { staged };
    const { snapshot } = planned({ request: {}, facts });
    const node = snapshot.nodes.find(({ role }) => role === "worker")?.name ?? "";
    const changed = [
      {
        node,
        isControlPlane: false,
        from: running.talos,
        image: "",
        staged: { fields: "machine.env" },
        configuration: "previous",
      },
    ];
    const request = { ...syntheticRequest(running, []), rebootRequest: "a" };
    const context = { matrix: fixedMatrix, changed, areRolloutsUnknown: true };
    assert.equal(refusalsOf(makePlan(snapshot, request, context)), "STAGED_CHANGE_REVERTED");
  });

  it("leaves out locked nodes, and needs the hazard with one member", () => {
    const request = { rebootRequest: "a" };
    const locked = planned({
      request,
      facts: ({ role }) => (role === "worker" ? { lock: "" } : {}),
    });
    assert.equal(summarize(locked.plan), "reboot(3)");
    assert.equal(refusalsOf(planned({ request, members: 1 })), "control-plane-downtime");
    assert.equal(refusalsOf(planned({ request, members: 2 })), "control-plane-downtime");
  });

  it("does not clear a fallback by rebooting its node", () => {
    const facts: Case["facts"] = ({ name: node, role }) =>
      role === "worker"
        ? { fallback: { node, kind: "old-slot", image: "installer:v1.13.9", bootId: "1" } }
        : {};
    const result = planned({ request: { rebootRequest: "a" }, facts });
    assert.equal(refusalsOf(result), "NODE_FELL_BACK_BEFORE");
  });

  it("warns that Talos 1.9 reports no staged configuration", () => {
    const request = { ...syntheticRequest(running, []), rebootIfStaged: true } as const;
    const codesOn = (talosVersion: string) =>
      stagingFindings(planned({ request, facts: () => ({ talosVersion }) }).snapshot, request).map(
        ({ code }) => code,
      );
    assert.deepEqual([codesOn("1.9.6"), codesOn("1.10.0")], [["staging-not-reported"], []]);
  });
});
