import assert from "node:assert/strict";
import type { Hop } from "../../../../provider/model/plan";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import type { BegunHop, KubernetesChange } from "../../../../provider/model/unresolved";
import { makePlan, type PlanContext } from "../../../../provider/plan/make-plan";
import { patchRejection } from "../../../../provider/state/held-kubernetes";
import { fixedMatrix } from "../../../support/releases";
import { allowing, buildRequest } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { fallbackOf } from "./fallbacks/fallbacks-builder";

const [old, next] = ["1.34.1", "1.35.1"];
const [member, first, other] = ["demo-control-plane-1", "demo-worker-1", "demo-worker-2"];
const untouched = buildSnapshot();

/** The control plane and kube-proxy run the version, and so do the kubelets of these nodes. */
function withControlPlane(version: string, kubelets: readonly string[]): ClusterSnapshot {
  const snapshot = buildSnapshot({ kubernetesVersion: version });
  const nodes = snapshot.nodes.map((node) =>
    kubelets.includes(node.name) ? node : { ...node, kubeletVersion: old },
  );
  return { ...snapshot, nodes };
}

const afterFirst = withControlPlane(next, [first]);
const halfway = withNode(afterFirst, member, { talosVersion: "1.13.0", kubeletVersion: next });
const staged = { digest: "d", fields: [] } as never;
const withoutImages = {
  configuration: {
    images: {},
    documentKinds: [],
    settings: [],
    installsExtensions: false,
    shape: "",
  },
};

function recorded(hop: Partial<BegunHop>, change: Partial<KubernetesChange> = {}): PlanContext {
  const entry = { node: first, isControlPlane: false, from: old, image: "" };
  const { systemUuid, nodeId } = untouched.nodes.find(({ name }) => name === first) ?? {};
  const lastHop: BegunHop = {
    kind: "kubernetes",
    to: next,
    goal: { kubernetes: next },
    isUpgrade: true,
    isRepair: false,
    tolerated: [],
    nodes: [{ ...entry, systemUuid, nodeId }],
    kubernetes: { from: old, to: next, controlPlane: [], rollouts: [], ...change },
    ...hop,
  };
  return { lastHop };
}

const isVerified = true;
const inTalos = { kind: "talos", to: "1.13.0", nodes: [] } as const;

/** `K` with how many kubelets it defers and `?` if it tries one, or `T` with how many it takes over. */
function describeHop({ kind, changes }: Hop): string {
  const [change] = changes;
  if (change?.kind !== "upgrade-kubernetes")
    return `${kind === "talos" ? "T" : "R"}${changes.filter((each) => "kubelet" in each).length}`;
  return `K${change.deferred?.nodes.length ?? 0}${change.deferred?.triesFirst ? "?" : ""}`;
}

const knownIssue = { code: "issue", cluster: "any", from: "*", to: ">=1.13.0", problem: "" };
const withIssue = (issue: object): PlanContext => ({
  matrix: { ...fixedMatrix, badReleases: [{ ...knownIssue, ...issue } as never] },
});
const onOldTalos = (cluster = "any"): PlanContext =>
  withIssue({ effect: "avoid-kubernetes-upgrade", to: "<1.13.0", cluster });
const withUserVolumes = {
  configuration: {
    ...withoutImages.configuration,
    images: { kubelet: `kubelet:v${old}` },
    documentKinds: ["UserVolumeConfig"],
  },
};
const twoMinors = { talosVersion: "1.13.10", kubernetesVersion: "1.36.1" };
const onNewerTalos = (kubernetesVersion: string) =>
  buildSnapshot({ talosVersion: "1.13.0", kubernetesVersion });
const skipped = withControlPlane("1.35.9", []);
const afterSkip = {
  ...skipped,
  nodes: skipped.nodes.map((node) => ({ ...node, talosVersion: "1.13.0" })),
};

describe("deferKubelets", () => {
  const rows: [string, ClusterSnapshot, object, PlanContext, string][] = [
    ["both versions", untouched, {}, {}, "K5? T5"],
    ["only Kubernetes", untouched, { talosVersion: undefined }, {}, "K0"],
    ["Talos first", untouched, { kubernetesVersion: "1.36.1" }, {}, "K5? T5 K0"],
    ["a single node", buildSnapshot({ controlPlaneNodes: 1, workers: 0 }), {}, {}, "K0 T0"],
    ["a node that Talos leaves out", untouched, { nodes: [member, first] }, {}, "K2? T2"],
    ["a staged configuration", withNode(untouched, other, { staged }), {}, {}, "K4? T4"],
    ["no kubelet image", withNode(untouched, other, withoutImages), {}, {}, "K4? T4"],
    [
      "an old kubelet that the new Talos does not support",
      buildSnapshot({ kubernetesVersion: "1.30.4" }),
      { kubernetesVersion: "1.31.4" },
      {},
      "K0 T0",
    ],
    [
      "a known issue of the new Talos with the old kubelet",
      untouched,
      {},
      withIssue({ effect: "avoid", kubernetes: "<1.35.0" }),
      "K0 T0",
    ],
    [
      "a known issue of upgrading Kubernetes on the new Talos",
      untouched,
      {},
      withIssue({ effect: "avoid-kubernetes-upgrade", from: ">=1.13.0" }),
      "K0 T0",
    ],
    ["a declared repair", untouched, { allow: allowing(`repair-from:${old}`) }, {}, "K0 T0"],

    ["a first kubelet that no run has changed", afterFirst, {}, {}, "K4? T4"],
    ["a first kubelet that is not verified", afterFirst, {}, recorded({}), "K4 T4"],
    [
      "a verified one, and a known issue of upgrading Kubernetes on the old Talos",
      afterFirst,
      {},
      { ...recorded({}, { isVerified }), ...onOldTalos() },
      "T0 K0",
    ],
    [
      "a verified one, and such an issue of the one node with user volumes",
      withNode(afterFirst, other, withUserVolumes),
      {},
      { ...recorded({}, { isVerified }), ...onOldTalos("user-volumes") },
      "T3 K0",
    ],
    [
      "a verified one, and a worker whose old Talos does not support the new kubelet",
      withNode(afterFirst, other, { talosVersion: "1.11.5" }),
      { talosVersion: "1.12.6" },
      recorded({}, { isVerified }),
      "T3 K0",
    ],
    ["a verified first kubelet", afterFirst, {}, recorded({}, { isVerified }), "T4"],
    [
      "a verified one, and a node that Talos leaves out",
      afterFirst,
      { nodes: [member] },
      recorded({}, { isVerified }),
      "K1 T1",
    ],
    [
      "a verified one, and a reverted control plane",
      withNode(afterFirst, member, untouched.nodes[0] ?? {}),
      {},
      recorded({}, { isVerified }),
      "K4 T4",
    ],
    ["a begun Talos hop", halfway, {}, recorded(inTalos, { isVerified }), "T3"],
    [
      "a node that has booted without its kubelet",
      withNode(halfway, member, { kubeletVersion: old }),
      {},
      recorded(inTalos, { isVerified }),
      "T3 K0",
    ],
    ["a begun Talos hop after a rollback of the kubelets", halfway, {}, recorded(inTalos), "T0 K0"],
    [
      "a withdrawn Talos",
      halfway,
      { talosVersion: undefined },
      recorded(inTalos, { isVerified }),
      "K0",
    ],
    [
      "a held Talos",
      afterFirst,
      {},
      { ...recorded(inTalos, { isVerified }), fallbacks: [fallbackOf(member)] },
      "K0 T0",
    ],
    [
      "a held Kubernetes",
      halfway,
      {},
      {
        ...recorded(inTalos, { isVerified }),
        rejected: [patchRejection(first, { kind: "kubelet", from: old, to: next })],
      },
      "T0 K0",
    ],
    [
      "a version that replaces a failed one",
      afterFirst,
      { kubernetesVersion: "1.35.2" },
      recorded({ failure: {} }),
      "K0 T0",
    ],
    ["a retry of the same version", afterFirst, {}, recorded({ failure: {} }), "K4 T4"],

    ["two minors", onNewerTalos(old), twoMinors, {}, "K5 K5? T5"],
    [
      "two minors with a profile",
      onNewerTalos(old),
      { ...twoMinors, profile: "cluster.yaml" },
      {},
      "K0 K5? T5",
    ],
    [
      "two minors without Talos",
      onNewerTalos(old),
      { ...twoMinors, talosVersion: undefined },
      {},
      "K0 K0",
    ],
    [
      "more minors than the skew policy allows",
      onNewerTalos("1.31.4"),
      twoMinors,
      {},
      "K5 K5 K0 K5 K5? T5",
    ],
    [
      "a skipped minor that is verified",
      afterSkip,
      twoMinors,
      recorded({ to: "1.35.9", nodes: [] }, { to: "1.35.9", isVerified }),
      "K5? T5",
    ],
    [
      "a skipped minor, once the next has begun",
      afterSkip,
      twoMinors,
      recorded({ to: "1.36.1", nodes: [] }, { to: "1.36.1" }),
      "K5? T5",
    ],
  ];
  for (const [title, snapshot, request, context, expected] of rows)
    it(`plans ${expected} for ${title}`, () => {
      const { plan } = makePlan(snapshot, buildRequest(request), {
        matrix: fixedMatrix,
        ...context,
      });
      assert.equal(plan.hops.map(describeHop).join(" "), expected);
    });

  it("takes a kubelet from the version that it will have by then", () => {
    const { plan } = makePlan(onNewerTalos("1.31.4"), buildRequest(twoMinors), {
      matrix: fixedMatrix,
    });
    const last = plan.changes.filter((change) => "image" in change).at(-1);
    assert.deepEqual(last?.kubelet, { from: "1.34.11", to: "1.36.1" });
  });
});
