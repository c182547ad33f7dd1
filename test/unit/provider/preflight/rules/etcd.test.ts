import assert from "node:assert/strict";
import type { Plan } from "../../../../../provider/model/plan";
import type { ClusterSnapshot } from "../../../../../provider/model/snapshot";
import { kubernetesMoves, nodeMoves } from "../../../../../provider/preflight/facts";
import {
  etcdHealth,
  pinnedEtcd,
  unknownEtcdImages,
} from "../../../../../provider/preflight/rules/etcd";
import { buildFacts } from "../../../../support/facts-builder";
import { buildPlan } from "../../../../support/preflight-cluster";
import {
  buildSnapshot,
  memberId,
  withEtcdView,
  withNode,
} from "../../../../support/snapshot-builder";

describe("rule etcd-health", () => {
  const healthy = buildSnapshot();
  const node = "demo-control-plane-2";
  const members = healthy.etcd[0]?.members ?? [];
  const joining = { id: "ff", name: "", isLearner: false, peerUrls: ["https://10.5.1.2:2380"] };
  const withMember = (member: typeof joining): ClusterSnapshot => ({
    ...healthy,
    etcd: healthy.etcd.map((view) => ({ ...view, members: [...members, member] })),
  });
  const cases: readonly (readonly [code: string, at: string, snapshot: ClusterSnapshot])[] = [
    ["etcd-alarm", node, withEtcdView(healthy, node, { alarms: [`NOSPACE ${memberId(1)}`] })],
    ["etcd-learner", node, withEtcdView(healthy, node, { isLearner: true })],
    ["etcd-member-lists-differ", node, withEtcdView(healthy, node, { members: members.slice(1) })],
    [
      "etcd-member-missing",
      node,
      { ...healthy, etcd: healthy.etcd.filter((view) => view.node !== node) },
    ],
    ["etcd-member-not-started", "demo-worker-1", withMember(joining)],
    ["etcd-member-without-node", "-", withMember({ ...joining, name: "old", peerUrls: [] })],
  ];
  for (const [code, at, snapshot] of cases)
    it(`${code} blocks a plan that takes control-plane nodes down, and ${code === "etcd-alarm" ? "every other" : "warns elsewhere"}`, () => {
      const all = buildPlan(snapshot);
      const changes = all.changes.filter(({ kind }) => kind !== "upgrade-control-plane-node");
      const others: Plan = { ...all, changes };
      const summarize = (plan: Plan) =>
        etcdHealth(buildFacts({ snapshot, plan })).map((finding) =>
          [finding.severity, finding.node ?? "-", finding.code].join(" "),
        );
      assert.deepEqual(summarize(all), [`blocker ${at} ${code}`]);
      const severity = code === "etcd-alarm" ? "blocker" : "warning";
      assert.deepEqual(summarize(others), [`${severity} ${at} ${code}`]);
    });
});

describe("rule pinned-etcd", () => {
  const node = "demo-control-plane-2";

  /** The findings for upgrading a node with this etcd image to a Talos version. */
  function found(etcdImage: string | undefined, to: string, shipped?: string): string[] {
    const configuration = {
      ...{ images: {}, documentKinds: [], settings: [] },
      ...{ installsExtensions: false, shape: "a" },
      ...(etcdImage === undefined ? {} : { etcdImage }),
    };
    const facts = buildFacts({ snapshot: withNode(buildSnapshot(), node, { configuration }) });
    const changes = facts.plan.changes.map((change) =>
      change.kind === "upgrade-kubernetes" ? change : { ...change, to },
    );
    const talos = facts.matrix.talos.map((entry) => ({ ...entry, etcd: shipped ?? entry.etcd }));
    const matrix = { ...facts.matrix, talos };
    const findings = pinnedEtcd({ ...facts, matrix, plan: { ...facts.plan, changes } });
    return findings.map(({ code, severity, node: at = "-" }) => `${severity} ${at} ${code}`);
  }

  const etcd = (version: string): string => `registry.k8s.io/etcd:${version}`;

  it("reports nothing if the image is not pinned", () => {
    assert.deepEqual(found(undefined, "1.14.0"), []);
  });

  it("blocks if Talos would pass flags that this etcd rejects", () => {
    const blocked = [`blocker ${node} etcd-image-too-far`];
    for (const version of ["v3.5.21", "3.5.21-0", `v3.5.9@sha256:${"ab".repeat(32)}`])
      assert.deepEqual(found(etcd(version), "1.14.0"), blocked, version);
    assert.deepEqual(found(etcd("v3.7.1"), "1.13.0"), blocked);
  });

  for (const first of ["talos", "kubernetes"])
    it(`blocks a staged image that is too old if ${first} goes first`, () => {
      const snapshot = withNode(buildSnapshot(), node, { stagedEtcd: { image: etcd("v3.5.21") } });
      const facts = buildFacts({ snapshot });
      const reboots = nodeMoves(facts.plan).map((change) => ({ ...change, to: "1.14.0" }));
      const changes = [...(first === "kubernetes" ? kubernetesMoves(facts.plan) : []), ...reboots];
      const findings = pinnedEtcd({ ...facts, plan: { ...facts.plan, changes } });
      assert.equal(findings[0]?.code, "etcd-image-too-far");
    });

  it("accepts the minor that the release data lists for that Talos", () => {
    assert.deepEqual(found(etcd("v3.7.1"), "1.13.0", "3.7"), ["note - etcd-image-pinned"]);
  });

  it("otherwise notes that etcd is not upgraded", () => {
    const noted = ["note - etcd-image-pinned"];
    assert.deepEqual(found(etcd("v3.5.21"), "1.13.0"), noted);
    assert.deepEqual(found(etcd("v3.6.12"), "1.14.0"), noted);
    assert.deepEqual(found("registry.local:5000/etcd", "1.14.0"), noted);
  });
});

describe("rule unknown-etcd-images", () => {
  for (const [to, image, codes] of [
    ["1.13.14", undefined, []],
    ["1.13.99", undefined, ["etcd-image-unknown"]],
    ["1.13.99", "registry.test/etcd:v3.6.14", []],
  ] as const)
    it(`reports [${codes.join()}] for Talos ${to} with ${image ?? "its own etcd"}`, () => {
      const snapshot = buildSnapshot();
      const nodes = snapshot.nodes.map((node) => ({ ...node, stagedEtcd: { image } }));
      const facts = buildFacts({ snapshot: { ...snapshot, nodes } });
      const changes = nodeMoves(facts.plan).map((change) => ({ ...change, to }));
      const findings = unknownEtcdImages({ ...facts, plan: { ...facts.plan, changes } });
      assert.deepEqual(
        findings.map(({ code }) => code),
        codes,
      );
    });
});
