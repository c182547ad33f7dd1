import assert from "node:assert/strict";
import fc from "fast-check";
import { render } from "../../../../../provider/errors/render";
import type { NodeTrait } from "../../../../../provider/model/releases";
import { extendMatrix } from "../../../../../provider/releases/matrix";
import { assertLike } from "../../../../support/assert-like";
import { fixedMatrix } from "../../../../support/releases";
import { findPath, unknownRefusals } from "../../../../../provider/plan/path/find-path";
import type {
  PathHop,
  PathNode,
  PathRequest,
} from "../../../../../provider/plan/path/search-space";
import { compareVersions, type Version } from "../../../../../provider/model/version";
import { rowsOf } from "../../../../support/rows-of";
import {
  buildNode,
  buildNodes,
  buildRequest,
  readRequest,
  shorten,
  summarize,
} from "./path-builder";

const worker = (talos: string, kubernetes: string) =>
  buildNode({ role: "worker", talos, kubernetes: [kubernetes] });

/** Clusters whose nodes differ. All others run one pair of versions. */
const clusters: Readonly<Record<string, readonly PathNode[]>> = {
  none: [],
  "half-upgraded": [buildNode({ kubernetes: ["1.34.11", "1.33.1"] }), worker("1.12.0", "1.33.1")],
  "kubelet 1.31": [buildNode(), worker("1.12.0", "1.31.4")],
  "kubelet 1.30": [buildNode(), worker("1.12.0", "1.30.4")],
  staggered: [
    buildNode({ talos: "1.11.6" }),
    buildNode({ talos: "1.12.11" }),
    buildNode({ talos: "1.13.0", waitsForImage: true }),
  ],
  "new schematic": [buildNode(), buildNode({ role: "worker", waitsForImage: true })],
  excluded: [
    ...buildNodes("1.12.0", "1.33.1"),
    ...buildNodes("1.11.0", "1.33.1", { controlPlane: 0, isRequested: false }),
  ],
  "one etcd": buildNodes("1.10.9", "1.33.1", { controlPlane: 1 }),
  "one old member": [...buildNodes("1.13.9", "1.35.1"), buildNode({ talos: "1.13.0" })],
  "old workers": [
    buildNode({ talos: "1.13.9" }),
    buildNode({ talos: "1.13.9" }),
    worker("1.13.0", "1.34.1"),
  ],
  "old locked member": [
    buildNode({ talos: "1.13.9" }),
    buildNode({ talos: "1.13.0", isRequested: false }),
  ],
  "half crossed": ["1.11.0", "1.10.9"].map((talos) => buildNode({ talos, kubernetes: ["1.33.1"] })),
  "workers behind": [
    buildNode({ talos: "1.11.6", kubernetes: ["1.33.1"] }),
    worker("1.10.9", "1.33.1"),
  ],
};

// Talos/Kubernetes that run and that are requested; hops of Talos (t) and Kubernetes (k) with their hazards.
const rows = rowsOf(`
  the newest patches between, the requested ones at the end | 1.9.5/1.30.4 | 1.13.0/1.36.1 | | k1.31.14 k1.32.13 t1.10.9 k1.33.13 t1.11.6 k1.34.11 t1.12.11 k1.35.9 t1.13.0 k1.36.1
  nothing to do                                  | 1.13.0/1.36.1  | 1.13.0/1.36.1 | |
  nothing to do, though not supported            | 1.20.0/1.20.1  | 1.20.0/1.20.1 | |
  nothing requested                              | 1.13.0/1.36.1  | -/-           | |
  no nodes                                       | none           | 1.13.0/1.36.1 | |
  Talos alone                                    | 1.12.0/1.33.1  | 1.13.0/-      | | t1.13.0
  Kubernetes alone                               | 1.12.0/1.33.1  | -/1.35.1      | | k1.34.11 k1.35.1
  patches                                        | 1.12.0/1.34.1  | 1.12.3/1.34.3 | | k1.34.3 t1.12.3
  a partial Kubernetes upgrade is finished first       | half-upgraded  | 1.12.0/1.35.1 | | k1.34.11 k1.35.1
  kubelets may lag                               | kubelet 1.31   | 1.12.0/1.35.1 | | k1.34.11 k1.35.1
  but not too far                                | kubelet 1.30   | 1.12.0/1.35.1 | | refused: NO_SUPPORTED_PATH
  the lowest nodes first, a schematic at the end | staggered      | 1.13.0/1.34.1 | | t1.12.11 t1.13.0
  another schematic of the same version          | new schematic  | 1.12.0/1.34.1 | | t1.12.0
  excluded nodes stay                            | excluded       | 1.13.0/1.34.1 | | k1.34.1 t1.13.0
  and bound the matrix                           | excluded       | 1.13.0/1.35.1 | | refused: KUBERNETES_UNSUPPORTED
  no minor of Talos is skipped                   | 1.12.11/1.34.1 | 1.14.4/1.34.1 | | t1.13.10 t1.14.4
  unless that is allowed                         | 1.12.11/1.34.1 | 1.14.4/1.34.1 | skip-talos-minor | t1.14.4(skip-talos-minor)
  the skip without a bad edge: etcd 3.5.26 first | 1.9.6/1.30.4   | 1.12.0/1.30.4 | skip-talos-minor | t1.10.9 t1.12.0(skip-talos-minor)
  down, if allowed                               | 1.13.4/1.34.1  | 1.12.3/1.34.1 | downgrade | t1.12.3(downgrade)
  down one minor at a time                       | 1.13.4/1.34.1  | 1.11.3/1.34.1 | downgrade | t1.12.11(downgrade) t1.11.3(downgrade)
  down before Kubernetes, which cannot be undone | 1.13.4/1.34.1  | 1.12.3/1.35.1 | downgrade | t1.12.3(downgrade) k1.35.1
  never down across an etcd minor                | 1.11.4/1.33.1  | 1.10.9/1.33.1 | downgrade | refused: TALOS_DOWNGRADE
  a patch of Kubernetes down                     | 1.13.4/1.34.4  | 1.13.4/1.34.1 | downgrade | k1.34.1(downgrade)
  never a minor of Kubernetes down               | 1.13.4/1.34.4  | 1.13.4/1.33.1 | downgrade | refused: KUBERNETES_DOWNGRADE
  one etcd member does not cross an etcd minor   | one etcd       | 1.11.6/1.33.1 | | refused: HAZARD_NOT_ALLOWED
  unless that is allowed                         | one etcd       | 1.11.6/1.33.1 | etcd-minor-crossing | t1.11.6(etcd-minor-crossing)
  three members do                               | 1.10.9/1.33.1  | 1.11.6/1.33.1 | | t1.11.6
  and workers, which have none                   | workers behind | 1.11.6/1.33.1 | | t1.11.6
  etcd 3.6.11 before 3.7                         | 1.13.0/1.35.1  | 1.14.4/1.35.1 | | t1.13.10 t1.14.4
  even if the hazard is allowed                  | 1.13.0/1.35.1  | 1.14.4/1.35.1 | etcd-minor-crossing | t1.13.10 t1.14.4
  or a minor may be skipped                      | 1.12.7/1.35.1  | 1.14.4/1.35.1 | skip-talos-minor | t1.12.11 t1.14.4(skip-talos-minor)
  a patch that has it needs no detour            | 1.13.3/1.35.1  | 1.14.4/1.35.1 | | t1.14.4
  every member needs it                          | one old member | 1.14.4/-      | | t1.13.10 t1.14.4
  workers do not                                 | old workers    | 1.14.4/-      | | t1.14.4
  a member that stays too old is a hazard        | old locked member | 1.14.4/-   | | refused: HAZARD_NOT_ALLOWED
  an early 3.6 is no obstacle on the way to 3.6  | half crossed   | 1.11.6/-      | | t1.11.6
  a pre-release that is requested exactly        | 1.14.4/1.36.4  | 1.15.0-alpha.0/1.37.2 | | k1.37.2 t1.15.0-alpha.0
  patches newer than known                       | 1.12.40/1.34.1 | 1.13.30/1.34.1 | | t1.13.30
  from outside the matrix Kubernetes may rise: Talos 1.10 validates no configuration by it | 1.10.9/1.27.3 | 1.10.9/1.29.1 | | k1.28.15 k1.29.1
  or Talos, if it is behind                      | 1.9.5/1.33.3   | 1.11.6/1.34.1 | | t1.10.9 t1.11.6 k1.34.1
  also over a minor that is not enough           | 1.11.5/1.36.3  | 1.13.6/1.36.3 | | t1.12.11 t1.13.6
  down and up again if no configuration is accepted | 1.12.5/1.29.3  | 1.12.6/1.30.1 | downgrade | t1.11.6(downgrade) k1.30.1 t1.12.6
  siderolabs/talos#12398: etcd prevents the downgrade | 1.11.5/1.28.3  | 1.11.6/1.29.15 | downgrade | refused: CLUSTER_STRANDED
  installers up to 1.10 check the host's Kubernetes (v1.10.9 cmd/installer/pkg/install/preflight.go) | 1.9.5/1.34.3 | 1.11.6/1.34.3 | skip-talos-minor | refused: HAZARD_NOT_ALLOWED
  so they are skipped                            | 1.9.5/1.34.3   | 1.11.6/1.34.3 | skip-talos-minor etcd-minor-crossing | t1.11.6(skip-talos-minor,etcd-minor-crossing)
`);

describe("findPath", () => {
  for (const [title = "", runs = "", to = "", allow = "", expected = ""] of rows) {
    it(`${title}: ${runs} → ${to}`, () => {
      const path = findPath(readRequest(clusters[runs] ?? runs, to, allow), fixedMatrix);
      const hops = path.hops.map((hop) =>
        hop.hazards.length === 0 ? shorten([hop]) : `${shorten([hop])}(${hop.hazards.join()})`,
      );
      assert.equal(path.kind === "path" ? hops.join(" ") : summarize(path), expected);
    });
  }

  it("gives the reason for each hop", () => {
    const request = buildRequest(buildNodes("1.10.2", "1.32.4"), "1.11.6/1.34.1");
    assertLike(
      findPath(request, fixedMatrix).hops.map(
        ({ from, to, reason }) => `${from} → ${to}: ${reason}`,
      ),
      [
        "1.32.4 → 1.33.13: one minor …",
        "1.10.2 → 1.10.9: … newest patch of 1.10 … etcd … 3.5.26",
        "1.10.2 → 1.11.6: Talos 1.10 … 1.33; etcd … 3.5 to 3.6 … no rollback …",
        "1.33.13 → 1.34.1: the requested version",
      ],
    );
  });

  it("takes the workers along for an etcd entry by Talos version, as in data of earlier releases", () => {
    const badReleases = fixedMatrix.badReleases.map(({ etcd, ...entry }) =>
      etcd === "<3.5.26"
        ? { ...entry, from: "<1.10.9", to: ">=1.11.0-0" }
        : { ...entry, to: "0.0.0" },
    );
    const request = buildRequest(buildNodes("1.10.2", "1.33.1"), "1.11.6/-");
    const { hops } = findPath(request, { ...fixedMatrix, badReleases });
    assert.deepEqual(
      hops.map(({ from, to }) => `${from} ${to}`),
      ["1.10.2 1.10.9", "1.10.9 1.11.6"],
    );
  });

  it("never uses a pre-release as an intermediate hop", () => {
    const future = extendMatrix(fixedMatrix, {
      talos: [
        {
          minor: "1.16",
          latest: "1.16.0",
          hosts: { from: 14, to: 17 },
          kubernetes: { from: 34, to: 39 },
          etcd: "3.7",
          upgradeApi: "lifecycle",
          installers: ["factory"],
          source: "a test",
        },
      ],
      kubernetes: [],
    });
    const refused = findPath(buildRequest(buildNodes("1.14.4", "1.37.2"), "1.16.0/1.37.2"), future);
    assert.equal(summarize(refused), "refused: HAZARD_NOT_ALLOWED");
    assert.deepEqual(
      refused.hops.map(({ to, hazards }) => [to, hazards]),
      [["1.16.0", ["skip-talos-minor"]]],
    );
  });

  it("finds the longest path for 500 nodes as it does for five", () => {
    const hops = (workers: number) =>
      findPath(
        buildRequest(buildNodes("1.8.0", "1.26.3", { workers }), "1.14.4/1.37.2"),
        fixedMatrix,
      ).hops;
    assert.equal(hops(2).length, 17);
    assert.deepEqual(hops(497), hops(2));
  });
});

// What a Talos minor accepts (pkg/machinery v1.14.1 compatibility/talos1X): both ends move by one a minor.
function accepts(talos: Version, kubernetes: Version): boolean {
  const first = minorOf(talos) + 18;
  return minorOf(kubernetes) >= first && minorOf(kubernetes) <= first + 5;
}

function minorOf(version: Version): number {
  return Number(version.split(".")[1]);
}

const traits: NodeTrait[] = [
  "ghcr-installer",
  "install-extensions",
  "legacy-path",
  "user-volumes",
  "writes-meta",
];

const patch = fc.integer({ min: 0, max: 12 });

function version(from: number, to: number): fc.Arbitrary<Version> {
  return fc.tuple(fc.integer({ min: from, max: to }), patch).map((parts) => `1.${parts.join(".")}`);
}

/** Clusters within two minors of Talos and of Kubernetes, some outside the matrix, with a request. */
const requests: fc.Arbitrary<PathRequest> = fc
  .tuple(fc.integer({ min: 8, max: 13 }), fc.integer({ min: -1, max: 5 }))
  .chain(([talos, offset]) => {
    const kubernetes = talos + 18 + offset;
    const node = fc.record({
      role: fc.constantFrom("controlplane" as const, "worker" as const),
      talos: version(talos, talos + 1),
      kubernetes: fc.array(version(kubernetes, kubernetes + 1), { minLength: 1, maxLength: 3 }),
      isRequested: fc.integer({ min: 0, max: 9 }).map((number) => number > 0),
      waitsForImage: fc.boolean(),
      traits: fc.subarray(traits),
    });
    return fc.record({
      nodes: fc.array(node, { minLength: 1, maxLength: 6 }),
      talos: fc.option(version(talos, Math.min(14, talos + 4)), { nil: undefined, freq: 8 }),
      kubernetes: fc.option(version(kubernetes, Math.min(37, kubernetes + 5)), {
        nil: undefined,
        freq: 8,
      }),
      allow: fc.subarray(["skip-talos-minor", "downgrade", "etcd-minor-crossing"] as const),
    });
  });

/**
 * What the nodes run after a hop. The last hop, and one to the newest patch of a minor, includes every requested node
 * below it; any other hop only those of older minors. One that only prepares etcd may leave the workers out.
 */
function walk(
  before: readonly PathNode[],
  { kind, to, hazards, moving = [] }: PathHop,
  request: PathRequest,
): PathNode[] {
  if (kind === "kubernetes") return before.map((node) => ({ ...node, kubernetes: [to] }));
  const isDown = hazards.includes("downgrade");
  const below = before.filter((node) => node.isRequested && compareVersions(node.talos, to) < 0);
  const hasLaggards = below.some((node) => minorOf(node.talos) < minorOf(to));
  const waits = (node: PathNode): boolean =>
    to !== request.talos &&
    minorOf(node.talos) === minorOf(to) &&
    (hasLaggards || (node.role === "worker" && moving.every(({ role }) => role !== "worker")));
  return before.map((node) => {
    const order = compareVersions(node.talos, to);
    const moves = isDown
      ? order > 0
      : (order < 0 && !waits(node)) || (order === 0 && to === request.talos && node.waitsForImage);
    return node.isRequested && moves ? { ...node, talos: to, waitsForImage: false } : node;
  });
}

function violation(running: readonly PathNode[]): number {
  const kubernetes = running.flatMap((node) => node.kubernetes).map(minorOf);
  return Math.max(
    0,
    ...running.flatMap(({ talos }) =>
      kubernetes.map((minor) => Math.max(minorOf(talos) + 18 - minor, minor - minorOf(talos) - 23)),
    ),
  );
}

function states(
  request: PathRequest,
): { readonly hop: PathHop; readonly before: PathNode[]; readonly after: PathNode[] }[] {
  const path = findPath(request, fixedMatrix);
  if (path.kind === "refused") return [];
  let before = [...request.nodes];
  return path.hops.map((hop) => {
    const fixture = { hop, before, after: walk(before, hop, request) };
    before = fixture.after;
    return fixture;
  });
}

describe("paths of mixed clusters", function () {
  it("never move further from the support matrix, and end within it at the request", () => {
    let travelled = 0;
    fc.assert(
      fc.property(requests, (request) => {
        const stages = states(request);
        for (const { before, after } of stages) {
          assert.ok(violation([...before, ...after]) <= violation(before));
        }
        const end = stages.at(-1)?.after;
        if (end === undefined) return;
        travelled++;
        assert.equal(violation(end), 0);
        for (const node of end) {
          if (request.talos !== undefined && node.isRequested)
            assert.equal(node.talos, request.talos);
          if (request.kubernetes !== undefined)
            assert.deepEqual([...new Set(node.kubernetes)], [request.kubernetes]);
        }
      }),
      { numRuns: 100 },
    );
    assert.ok(travelled > 10, `${String(travelled)} ways`);
  });

  it("downgrade or skip a minor only if that is allowed", () => {
    fc.assert(
      fc.property(requests, (request) => {
        for (const { hop, before, after } of states(request)) {
          assert.ok(hop.hazards.every((hazard) => request.allow.includes(hazard)));
          for (const [index, node] of after.entries()) {
            const old = before[index];
            assert.ok(old !== undefined);
            const step = minorOf(node.talos) - minorOf(old.talos);
            assert.ok(step <= (hop.hazards.includes("skip-talos-minor") ? 2 : 1));
            if (hop.hazards.includes("downgrade")) continue;
            assert.ok(compareVersions(node.talos, old.talos) >= 0);
            for (const version of old.kubernetes)
              assert.ok(hop.kind === "talos" || compareVersions(hop.to, version) >= 0);
          }
          const lowest = Math.min(...before.flatMap((node) => node.kubernetes).map(minorOf));
          const highest = Math.max(...before.flatMap((node) => node.kubernetes).map(minorOf));
          if (hop.kind === "kubernetes")
            assert.ok(minorOf(hop.to) <= Math.max(lowest + 1, highest));
          if (hop.kind === "kubernetes")
            assert.ok(before.every(({ talos }) => accepts(talos, hop.to)));
        }
      }),
      { numRuns: 50 },
    );
  });

  it("do not depend on node order, and are empty once applied", () => {
    fc.assert(
      fc.property(requests, (request) => {
        const path = findPath(request, fixedMatrix);
        const turned = { ...request, nodes: [...request.nodes].reverse() };
        assert.deepEqual(findPath(turned, fixedMatrix), path);
        const end = states(request).at(-1)?.after;
        if (end === undefined) return;
        assert.deepEqual(findPath({ ...request, nodes: end }, fixedMatrix), {
          kind: "path",
          hops: [],
        });
      }),
      { numRuns: 50 },
    );
  });

  it("yield the rest of the path from each state on it", () => {
    fc.assert(
      fc.property(requests, (request) => {
        const stages = states(request);
        for (const [index, { before }] of stages.entries()) {
          const again = findPath({ ...request, nodes: before }, fixedMatrix);
          assert.equal(shorten(again.hops), shorten(stages.slice(index).map(({ hop }) => hop)));
        }
      }),
      { numRuns: 50 },
    );
  });

  it("have refusals that say what to do next, in complete sentences", () => {
    let refused = 0;
    fc.assert(
      fc.property(requests, (request) => {
        const path = findPath(request, fixedMatrix);
        if (path.kind === "path") return;
        refused++;
        assert.ok(path.refusals.length > 0);
        for (const { message, hazard } of path.refusals) {
          assert.match(render(message), /(Set|set|Move|On each node|Update|update)/);
          assert.doesNotMatch(render(message), /undefined|\.\.|: \.| {2}/);
          if (hazard !== undefined)
            assert.match(render(message), new RegExp(`allow: \\[.*"${hazard}(?:-from:.+)?"`));
        }
      }),
      { numRuns: 50 },
    );
    assert.ok(refused > 5, `only ${refused} requests were refused`);
  });
});

describe("unknownRefusals", () => {
  const nearest = { talos: "1.14.4", kubernetes: "1.37.2" };
  const write =
    'Set talosVersion: "1.14.4" and kubernetesVersion: "1.37.2", the nearest that works: pulumi config set ';
  const runs = "The cluster runs this version, so no upgrade path is known.";
  const cases = [
    [
      "accepts any patch of a known minor",
      buildNodes("1.12.99", "1.34.99"),
      "1.15.0-alpha.0/1.38.0-alpha.0",
      [],
    ],
    [
      "reports both requested versions, with the nearest pair",
      buildNodes("1.13.4", "1.35.4"),
      "1.16.0/1.99.1",
      [
        ["TALOS_UNKNOWN", nearest, `Talos 1.16.0 supports. It knows Talos 1.8 to 1.15. ${write}`],
        [
          "KUBERNETES_UNKNOWN",
          nearest,
          `Kubernetes 1.99.1. It knows Kubernetes 1.25 to 1.38. ${write}`,
        ],
      ],
    ],
    [
      "reports running versions from which no path is known",
      buildNodes("1.6.4", "1.24.4"),
      "1.13.0/1.36.1",
      [
        ["TALOS_UNKNOWN", undefined, `Talos 1.6.4 supports. It knows Talos 1.8 to 1.15. ${runs}`],
        [
          "KUBERNETES_UNKNOWN",
          undefined,
          `Kubernetes 1.24.4. It knows Kubernetes 1.25 to 1.38. ${runs}`,
        ],
      ],
    ],
  ] as const;
  for (const [title, nodes, to, expected] of cases) {
    it(title, () => {
      const refusals = unknownRefusals(buildRequest(nodes, to), fixedMatrix);
      assert.deepEqual(
        refusals.map((refusal) => [refusal.code, refusal.nearest]),
        expected.map(([code, pair]) => [code, pair]),
      );
      expected.forEach(([, , text], index) => {
        assert.ok(
          render(refusals[index]?.message ?? "").includes(text),
          render(refusals[index]?.message ?? ""),
        );
      });
    });
  }
});

describe("findPath for nodes with user volumes", () => {
  for (const [talos, kubernetes, to, expected] of [
    ["1.12.4", "1.34.1", "1.12.5/1.35.4", "t1.12.5 k1.35.4"],
    ["1.12.4", "1.34.1", "1.13.9/1.35.4", "t1.13.9 k1.35.4"],
    ["1.12.5", "1.34.1", "1.13.9/1.35.4", "k1.35.4 t1.13.9"],
    ["1.12.0", "1.34.1", "1.12.4/1.35.4", "k1.35.4 t1.12.4"],
    ["1.12.4", "1.34.1", "-/1.35.4", "k1.35.4"],
    ["1.12.4", "1.30.5", "1.13.9/1.31.4", "t1.12.11 k1.31.4 t1.13.9"],
    ["1.10.4", "1.32.1", "1.10.5/1.32.4", "t1.10.5 k1.32.4"],
  ] as const)
    it(`goes from ${talos}/${kubernetes} to ${to} by ${expected}`, () => {
      const nodes = buildNodes(talos, kubernetes, { traits: ["user-volumes"] });
      assert.equal(summarize(findPath(buildRequest(nodes, to), fixedMatrix)), expected);
    });
});
