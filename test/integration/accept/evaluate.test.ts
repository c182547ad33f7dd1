import assert from "node:assert/strict";
import { evaluate, type Evidence, type Upgrade } from "../../e2e/accept/evaluate";
import type { ClusterFacts, NodeFacts } from "../../e2e/accept/observe";
import { describeAnonymously } from "../../e2e/accept/report";

const members = ["1111aaaa cp-secret-1", "2222bbbb cp-secret-2", "3333cccc cp-secret-3"];

function node(index: number, change: Partial<NodeFacts>): NodeFacts {
  return {
    name: `cp-secret-${index}`,
    address: `192.0.2.${index}`,
    isControlPlane: true,
    isCordoned: false,
    isReady: true,
    talos: "1.12.0",
    platform: "metal",
    kubernetes: { kubelet: "1.34.1", "kube-apiserver": "1.34.1" },
    schematic: "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba",
    extensions: ["private-driver"],
    etcd: members,
    ...change,
  };
}

function cluster(change: Partial<NodeFacts>, others: Partial<ClusterFacts> = {}): ClusterFacts {
  return {
    nodes: [1, 2, 3].map((index) => node(index, change)),
    healthError: "",
    unready: [],
    ...others,
  };
}

const upgraded = {
  talos: "1.13.0",
  kubernetes: { kubelet: "1.35.1", "kube-apiserver": "1.35.1" },
};
const good = { isGood: true, codes: [] };
const upgrade: Upgrade = {
  up: good,
  minutes: 12,
  previewAfterwards: good,
  after: cluster(upgraded),
  seen: {
    writes: 600,
    lost: 0,
    reads: 600,
    stale: 0,
    pauseSeconds: 4,
    probes: 300,
    inconclusive: 0,
    down: ["cp-secret-2"],
  },
};

function evidence(change: Partial<Upgrade>): Evidence {
  return {
    request: { talos: "1.13.0", kubernetes: "1.35.1" },
    before: cluster({}),
    preview: good,
    upgrade: { ...upgrade, ...change },
  };
}

function failures(change: Partial<Upgrade>): readonly string[] {
  return evaluate(evidence(change))
    .filter(({ isGood }) => !isGood)
    .map(({ what, detail }) => `${what}: ${detail}`);
}

describe("acceptance checks", () => {
  it("pass for a successful upgrade", () => {
    assert.deepEqual(failures({}), []);
  });

  const seen = upgrade.seen;
  const cases: readonly (readonly [Partial<Upgrade>, RegExp])[] = [
    [{ up: { isGood: false, codes: ["NODE_FELL_BACK"] } }, /^up: it failed: NODE_FELL_BACK$/],
    [{ previewAfterwards: { isGood: false, codes: [] } }, /^preview after it: /],
    [{ after: cluster({ ...upgraded, talos: "1.12.0" }) }, /^Talos: cp-secret-1: 1\.12\.0/],
    [{ after: cluster({ ...upgraded, kubernetes: { kubelet: "1.35.1" } }) }, /apiserver is gone/],
    [{ after: cluster({ ...upgraded, etcd: members.slice(1) }) }, /^after: .*lists as etcd/],
    [{ after: cluster({ ...upgraded, isCordoned: true }) }, /^nodes: cp-secret-1 is cordoned/],
    [{ after: cluster({ ...upgraded, extensions: [] }) }, /^extensions: /],
    [{ after: cluster(upgraded, { healthError: "kubelet is down" }) }, /^after: kubelet is down$/],
    [{ after: cluster(upgraded, { unready: ["shop/web"] }) }, /^pods: shop\/web is not ready$/],
    [{ seen: { ...seen, down: ["cp-secret-1", "cp-secret-2"] } }, /^control plane: down at once/],
    [{ seen: { ...seen, lost: 1 } }, /^writes: 1 of 600 are lost$/],
    [{ seen: { ...seen, stale: 2 } }, /^reads: 2 of 600 missed a write$/],
  ];
  for (const [change, pattern] of cases) {
    it(String(pattern), () => {
      const found = failures(change);
      assert.equal(found.length, 1, found.join("\n"));
      assert.match(found[0] ?? "", pattern);
    });
  }
});

describe("the shareable report", () => {
  it("contains versions and problems, but no node names, addresses, workloads or extensions", () => {
    const after = cluster(
      { ...upgraded, extensions: [], isCordoned: true },
      { healthError: "192.0.2.1: refused", unready: ["shop/web"] },
    );
    const text = describeAnonymously(
      evidence({ after, seen: { ...upgrade.seen, down: ["cp-secret-1", "cp-secret-2"] } }),
    );
    assert.match(text, /control-plane-1 .*Talos 1\.13\.0 .*Kubernetes 1\.35\.1/);
    assert.match(text, /WRONG +control plane +down at once: control-plane-1, control-plane-2/);
    assert.doesNotMatch(text, /secret|192\.0|shop|private|376567988ad/);
  });

  it("contains no cluster-specific values, even if every check fails", () => {
    const bad = { isGood: false, codes: ["NODE_FELL_BACK"] };
    const marked = (stage: string): ClusterFacts => {
      const own = `marker-${stage}`;
      const change: Partial<NodeFacts> = {
        address: own,
        isReady: false,
        isCordoned: stage === "after",
        talos: `1.12.0-${own}`,
        kubernetes: { kubelet: `1.34.1+${own}`, "kube-apiserver": own },
        schematic: own,
        extensions: [own],
        etcd: [`1111aaaa ${own}`],
      };
      const nodes = [1, 2].map((index) => node(index, { ...change, name: `marker-${index}` }));
      return { nodes, healthError: own, unready: [`${own}/${own}`] };
    };
    const allFailing: Evidence = {
      request: { talos: "1.13.0-marker", kubernetes: "1.35.1+marker" },
      before: marked("before"),
      preview: bad,
      upgrade: {
        up: bad,
        minutes: 1,
        previewAfterwards: bad,
        after: marked("after"),
        seen: { ...upgrade.seen, lost: 1, stale: 1, down: ["marker-1", "marker-2"] },
      },
    };
    const text = describeAnonymously(allFailing);
    assert.equal(text.match(/WRONG/g)?.length, evaluate(allFailing).length, text);
    assert.doesNotMatch(text, /marker/i);
    assert.match(text, /requested: Talos 1\.13\.0-build-\d, Kubernetes 1\.35\.1-build-\d\n/);
  });
});
