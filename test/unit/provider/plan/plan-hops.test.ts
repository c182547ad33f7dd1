import assert from "node:assert/strict";
import type { Node } from "../../../../provider/model/node";
import type { Hop } from "../../../../provider/model/plan";
import type { Hazard, Request } from "../../../../provider/model/request";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import type { PathHop } from "../../../../provider/plan/path/search-space";
import { planHops } from "../../../../provider/plan/plan-hops";
import { buildRequest, allowing } from "../../../support/request-builder";
import { rowsOf } from "../../../support/rows-of";
import { buildSnapshot, vanillaSchematicId, withNode } from "../../../support/snapshot-builder";
import { findPath } from "../../../../provider/plan/path/find-path";
import { pathRequest } from "../../../../provider/plan/requested";
import { fixedMatrix } from "../../../support/releases";

const kubernetes: PathHop = {
  kind: "kubernetes",
  from: "1.34.1",
  to: "1.35.1",
  reason: "it may",
  hazards: [],
};
const moving = (...versions: string[]) =>
  (["controlplane", "worker"] as const).flatMap((role) =>
    versions.map((from) => ({ role, from, target: "1.13.0" })),
  );
const talos = { ...kubernetes, kind: "talos" } as const;
const toLatest: PathHop = { ...talos, from: "1.11.0", to: "1.12.11", moving: moving("1.11.0") };
const toRequested: PathHop = {
  ...talos,
  from: "1.12.11",
  to: "1.13.0",
  moving: moving("1.11.0", "1.12.0", "1.12.11", "1.13.0"),
};

function plan(path: readonly PathHop[], snapshot: ClusterSnapshot, request: Partial<Request> = {}) {
  return planHops(path, { snapshot, request: buildRequest(request) });
}

function moves({ changes }: Hop): string[] {
  return changes.map((change) =>
    change.kind === "upgrade-kubernetes"
      ? `kubernetes ${change.from} → ${change.to}`
      : `${change.node} ${change.from} → ${change.to}`,
  );
}

const cluster = buildSnapshot({ controlPlaneNodes: 1, workers: 2, talosVersion: "1.11.0" });
const mixed = withNode(cluster, "demo-worker-1", { talosVersion: "1.12.11" });
const otherSchematic = "ef".repeat(32);
const extensions = [{ name: "iscsi-tools", version: "v0.2.0" }];
const install = { image: undefined, extraKernelArgs: ["a=b"], grubUseUkiCmdline: false };

describe("planHops", () => {
  it("plans each hop from the result of the previous hops", () => {
    const { hops, refusals } = plan([toLatest, kubernetes, toRequested], mixed);
    assert.deepEqual(refusals, []);
    assert.deepEqual(hops.map(moves), [
      ["demo-control-plane-1 1.11.0 → 1.12.11", "demo-worker-2 1.11.0 → 1.12.11"],
      ["kubernetes 1.34.1 → 1.35.1"],
      [
        "demo-control-plane-1 1.12.11 → 1.13.0",
        "demo-worker-1 1.12.11 → 1.13.0",
        "demo-worker-2 1.12.11 → 1.13.0",
      ],
    ]);
  });

  it("plans a node with everything that talosctl needs", () => {
    const grub = withNode(
      buildSnapshot({ workers: 0, controlPlaneNodes: 1 }),
      "demo-control-plane-1",
      {
        bootedWithUki: false,
        install,
      },
    );
    const [hop] = plan([toRequested], grub).hops;
    assert.deepEqual(hop?.changes, [
      {
        kind: "upgrade-control-plane-node",
        node: "demo-control-plane-1",
        address: "10.5.0.2",
        from: "1.12.0",
        to: "1.13.0",
        image: `factory.talos.dev/metal-installer/${vanillaSchematicId}:v1.13.0`,
        legacy: true,
        etcdImage: "registry.k8s.io/etcd:v3.6.9",
      },
    ]);
  });

  it("installs the requested schematic once, with a node's first upgrade", () => {
    const schematicId = otherSchematic;
    const { hops } = plan([toLatest, toRequested, toRequested], mixed, { schematicId });
    for (const { changes } of hops)
      for (const change of changes)
        assert.ok("image" in change && change.image.includes(`/${schematicId}:`));
    assert.deepEqual(
      hops.map((hop) => hop.changes.length),
      [2, 3],
    );
  });

  it("refuses a node once rather than per hop, and plans the others", () => {
    const lost = withNode(cluster, "demo-worker-1", { schematic: undefined, extensions });
    const { hops, refusals } = plan([toLatest, toRequested], lost);
    assert.deepEqual(
      refusals.map(({ code, node }) => [code, node]),
      [["EXTENSIONS_WOULD_BE_LOST", "demo-worker-1"]],
    );
    assert.deepEqual(
      hops.map((hop) => hop.changes.length),
      [2, 2],
    );
  });

  it("refuses an invalid argument once rather than per node", () => {
    const installerImage = "ghcr.io/siderolabs/installer:v1.9.0";
    const { hops, refusals } = plan([toRequested], cluster, { installerImage });
    assert.deepEqual([refusals.map(({ code }) => code), hops], [["INSTALLER_IMAGE_WRONG"], []]);
  });

  it("prunes in a Kubernetes upgrade if that is allowed", () => {
    const [hop] = plan([kubernetes], cluster, { allow: allowing("prune-manifests") }).hops;
    assert.deepEqual(hop?.changes, [
      { kind: "upgrade-kubernetes", from: "1.34.1", to: "1.35.1", prune: true },
    ]);
    assert.deepEqual(hop.hazards, ["prune-manifests"]);
    assert.deepEqual(plan([kubernetes], cluster).hops[0]?.hazards, []);
  });

  // The versions of two workers, the request, and the workers that take part in each hop.
  const parts = rowsOf(`
    only a node below                            | 1.12.0 1.13.0  | 1.13.0       | 1.13.0: 1
    on the way down only a node above            | 1.13.4 1.13.0  | 1.13.0       | 1.13.0: 1
    no node that already runs the minor passed   | 1.12.0 1.11.0  | 1.13.0       | 1.12.11: 2; 1.13.0: 1 2
    another schematic at the requested version   | 1.13.0 1.12.0  | 1.13.0 other | 1.13.0: 1 2
    another schematic no earlier than that       | 1.13.0 1.11.0  | 1.13.0 other | 1.12.11: 2; 1.13.0: 1 2
    another schematic not on the way down        | 1.13.0 1.13.4  | 1.13.0 other | 1.13.0: 2; 1.13.0: 1
  `);
  for (const [title = "", run = "", requested = "", expected = ""] of parts) {
    it(`includes ${title}`, () => {
      const [first = "", second = ""] = run.split(" ");
      const [talosVersion = "", other] = requested.split(" ");
      const snapshot = withNode(
        withNode(buildSnapshot({ controlPlaneNodes: 0 }), "demo-worker-1", { talosVersion: first }),
        "demo-worker-2",
        { talosVersion: second },
      );
      const schematicId = other === undefined ? undefined : otherSchematic;
      const request = buildRequest({
        talosVersion,
        kubernetesVersion: undefined,
        schematicId,
        allow: allowing("downgrade"),
      });
      const path = findPath(pathRequest(snapshot, request), fixedMatrix);
      const hops = plan(path.hops, snapshot, request).hops.map(({ to, changes }) => {
        const numbers = changes.flatMap((change) =>
          "node" in change ? change.node.slice(-1) : [],
        );
        return `${to}: ${numbers.join(" ")}`;
      });
      assert.equal(hops.join("; "), expected);
    });
  }
});

describe("the hazards of a hop", () => {
  const allow = allowing(...extensions.map(({ name }) => `generic-image:${name}`));
  const own = { extensions, schematic: { id: "ab".repeat(32), factory: undefined } };
  const unknownImage = {
    extensions,
    schematic: undefined,
    install: { ...install, image: "registry.local/own-installer:v1.12.0" },
  };
  const vanilla = { schematicId: vanillaSchematicId, allow };
  const cases: readonly (readonly [string, Partial<Node>, Partial<Request>, readonly Hazard[]])[] =
    [
      ["are empty with three control-plane nodes", {}, {}, []],
      ["include generic-image for an image without extensions", own, vanilla, ["generic-image"]],
      [
        "include generic-image for the public image",
        own,
        { installerImage: "ghcr.io/siderolabs/installer", allow },
        ["generic-image"],
      ],
      [
        "include generic-image for an image with unknown contents",
        unknownImage,
        { allow },
        ["generic-image"],
      ],
      ["trust an installerImage", unknownImage, { installerImage: "registry.local/own" }, []],
      ["are empty for a node that keeps its extensions", own, { allow }, []],
      ["are empty for a node without extensions", {}, vanilla, []],
    ];
  for (const [title, eachNode, request, hazards] of cases) {
    it(title, () => {
      const { hops } = plan([toRequested], buildSnapshot({ eachNode }), request);
      assert.deepEqual(
        hops.map((hop) => hop.hazards),
        [hazards],
      );
    });
  }

  it("combine those of the path and of a single control-plane node, in canonical order", () => {
    const hop = { ...toRequested, hazards: ["skip-talos-minor", "etcd-minor-crossing"] as const };
    assert.deepEqual(plan([hop], cluster).hops[0]?.hazards, [
      "control-plane-downtime",
      "skip-talos-minor",
      "etcd-minor-crossing",
    ]);
  });

  it("include generic-image only on the hop that loses the extensions", () => {
    const snapshot = buildSnapshot({ talosVersion: "1.11.0", eachNode: own });
    assert.deepEqual(
      plan([toLatest, toRequested], snapshot, vanilla).hops.map((hop) => hop.hazards),
      [["generic-image"], []],
    );
  });
});
