import assert from "node:assert/strict";
import fc from "fast-check";
import type { ConfigurationFacts, Node } from "../../../../provider/model/node";
import {
  groupReader,
  isRequestedNode,
  lockedNodes,
  needsLegacyPath,
  pathRequest,
  requestedNodes,
  traitsOf,
  waitsForImage,
} from "../../../../provider/plan/requested";
import { buildRequest, allowing } from "../../../support/request-builder";
import {
  buildNode,
  buildSnapshot,
  vanillaSchematicId,
  withNode,
} from "../../../support/snapshot-builder";

describe("pathRequest", () => {
  it("lists each node's versions, including kube-proxy, and whether it is requested", () => {
    const base = buildSnapshot({ controlPlaneNodes: 1, workers: 1 });
    const kubeProxy = base.kubeProxy.map((pod) => ({ ...pod, version: "1.33.0" }));
    const request = buildRequest({
      nodes: ["demo-worker-1"],
      schematicId: "ef".repeat(32),
      allow: allowing("downgrade"),
    });
    assert.deepEqual(pathRequest({ ...base, kubeProxy }, request), {
      nodes: [
        {
          name: "demo-control-plane-1",
          role: "controlplane",
          talos: "1.12.0",
          kubernetes: ["1.34.1", "1.34.1", "1.34.1", "1.34.1", "1.33.0"],
          isRequested: false,
          waitsForImage: false,
          traits: [],
          etcd: { running: undefined, image: undefined, staged: undefined },
        },
        {
          name: "demo-worker-1",
          role: "worker",
          talos: "1.12.0",
          kubernetes: ["1.34.1", "1.33.0"],
          isRequested: true,
          waitsForImage: true,
          traits: [],
        },
      ],
      talos: "1.13.0",
      kubernetes: "1.35.1",
      allow: ["downgrade"],
      written: { allow: allowing("downgrade"), allowScope: undefined },
    });
  });

  it("omits the version that the upgrade type excludes", () => {
    const request = pathRequest(buildSnapshot(), buildRequest({ talosVersion: undefined }));
    assert.equal(request.talos, undefined);
  });
});

const [plain] = buildSnapshot().nodes;
const configuration: ConfigurationFacts = {
  images: {},
  documentKinds: [],
  settings: [],
  installsExtensions: false,
  shape: "a",
};

function traits(changes: Partial<Node>, request = buildRequest()) {
  assert.ok(plain);
  return traitsOf({ ...plain, configuration, ...changes }, request);
}

describe("traitsOf", () => {
  it("finds none for a plain node with a factory image", () => {
    assert.deepEqual(traits({}), []);
    assert.deepEqual(traits({ configuration: undefined }), []);
  });

  it("detects a ghcr installer on a node without a schematic, unless the request sets an image", () => {
    assert.ok(plain);
    const image = "ghcr.io/siderolabs/installer:v1.12.0";
    const install = { ...plain.install, image };
    const bare = { schematic: undefined, install };
    assert.deepEqual(traits(bare), ["ghcr-installer"]);
    assert.deepEqual(traits({ install }), plain.schematic === undefined ? ["ghcr-installer"] : []);
    const elsewhere = { ...install, image: "registry.example.org/siderolabs/installer:v1.12.0" };
    assert.deepEqual(traits({ ...bare, install: elsewhere }), []);
    assert.deepEqual(traits(bare, buildRequest({ installerImage: image })), []);
    assert.deepEqual(traits(bare, buildRequest({ schematicId: "ef".repeat(32) })), []);
  });

  it("detects configured extensions, a SideroLink and lost kernel arguments, sorted", () => {
    assert.ok(plain);
    const all = {
      configuration: {
        ...configuration,
        installsExtensions: true,
        documentKinds: ["SideroLinkConfig"],
      },
      bootedWithUki: false,
      install: { ...plain.install, extraKernelArgs: ["a=b"], grubUseUkiCmdline: false },
    };
    assert.deepEqual(traits(all), ["install-extensions", "legacy-path", "writes-meta"]);
  });
});

const worker = { role: "worker", number: 1 } as const;

describe("requestedNodes", () => {
  it("are those listed by name or address, in upgrade order", () => {
    const { nodes } = buildSnapshot();
    const snapshot = { ...buildSnapshot(), nodes: [...nodes].reverse() };
    const request = buildRequest({ nodes: ["demo-worker-2", "10.5.0.3", "demo-worker-1"] });
    assert.deepEqual(
      requestedNodes(snapshot, request).map(({ name }) => name),
      ["demo-control-plane-2", "demo-worker-1", "demo-worker-2"],
    );
    assert.ok(!isRequestedNode(buildNode({ role: "worker", number: 3 }), request));
  });

  it("are all nodes if none is listed", () => {
    assert.equal(requestedNodes(buildSnapshot(), buildRequest()).length, 5);
  });

  it("exclude locked nodes of either role", () => {
    const snapshot = withNode(
      withNode(buildSnapshot(), "demo-worker-1", { lock: "" }),
      "demo-control-plane-2",
      { lock: "in repair" },
    );
    const names = requestedNodes(snapshot, buildRequest()).map(({ name }) => name);
    assert.deepEqual(names, ["demo-control-plane-1", "demo-control-plane-3", "demo-worker-2"]);
    assert.deepEqual(
      lockedNodes(snapshot, buildRequest()).map(({ name }) => name),
      ["demo-control-plane-2", "demo-worker-1"],
    );
    assert.deepEqual(lockedNodes(snapshot, buildRequest({ nodes: ["demo-worker-2"] })), []);
  });

  it("are sorted by group, then by name, regardless of input order", () => {
    const pools = fc.array(fc.constantFrom("a", "b", "c"), { minLength: 1, maxLength: 9 });
    fc.assert(
      fc.property(pools, (drawn) => {
        const nodes = drawn.map((pool, index) =>
          buildNode({ role: "worker", number: index + 1 }, { labels: { pool } }),
        );
        const snapshot = { ...buildSnapshot(), nodes };
        const request = buildRequest({ workerGroups: ["pool=b", "pool in (a, b)"] });
        const ordered = requestedNodes(snapshot, request).map(({ name, labels }) => {
          const index = ["b", "a", "c"].indexOf(labels["pool"] ?? "");
          return `${String(index)} ${name}`;
        });
        assert.deepEqual(ordered, ordered.toSorted());
        const reversed = { ...snapshot, nodes: nodes.toReversed() };
        assert.deepEqual(requestedNodes(reversed, request), requestedNodes(snapshot, request));
      }),
    );
  });
});

describe("waitsForImage", () => {
  it("compares with the requested schematic, from its ID or from the image", () => {
    const node = buildNode(worker);
    assert.ok(!waitsForImage(node, buildRequest()));
    assert.ok(!waitsForImage(node, buildRequest({ schematicId: vanillaSchematicId })));
    assert.ok(waitsForImage(node, buildRequest({ schematicId: "ef".repeat(32) })));
    const installerImage = `factory.local/metal-installer/${"ef".repeat(32)}`;
    assert.ok(waitsForImage(node, buildRequest({ installerImage })));
    const without = buildNode(worker, { schematic: undefined });
    assert.ok(waitsForImage(without, buildRequest({ schematicId: vanillaSchematicId })));
  });
});

describe("waitsForImage, after a fallback", () => {
  const given = "cd".repeat(32);
  const image = `factory.talos.dev/metal-installer/${given}:v1.12.0`;
  const fallback = { node: "demo-worker-1", kind: "other-schematic", image, bootId: "b" } as const;
  const node = buildNode(worker, { talosVersion: "1.12.0", fallback });

  it("is true for a node that came back with a different schematic than was installed", () => {
    assert.ok(waitsForImage(node, buildRequest()));
    assert.ok(
      !waitsForImage({ ...node, schematic: { id: given, factory: undefined } }, buildRequest()),
    );
  });

  it("prefers the request to the last installed image", () => {
    assert.ok(!waitsForImage(node, buildRequest({ schematicId: vanillaSchematicId })));
    assert.ok(!waitsForImage(node, buildRequest({ installerImage: "registry.local/installer" })));
  });

  it("is true for a node that has lost extensions", () => {
    const lossy = { ...fallback, kind: "lost-extensions", extensions: ["gvisor"] } as const;
    const there = { ...node, schematic: { id: given, factory: undefined }, fallback: lossy };
    assert.ok(waitsForImage(there, buildRequest()));
    const intact = { ...there, extensions: [{ name: "gvisor", version: "1" }] };
    assert.ok(!waitsForImage(intact, buildRequest()));
  });
});

describe("needsLegacyPath", () => {
  it("is true for GRUB with kernel arguments that the image does not contain", () => {
    const install = { image: undefined, extraKernelArgs: ["a=b"], grubUseUkiCmdline: false };
    const grub = buildNode(worker, { bootedWithUki: false, install });
    assert.ok(needsLegacyPath(grub));
    assert.ok(!needsLegacyPath({ ...grub, bootedWithUki: true }));
    assert.ok(!needsLegacyPath({ ...grub, install: { ...install, grubUseUkiCmdline: true } }));
    assert.ok(!needsLegacyPath({ ...grub, install: { ...install, extraKernelArgs: [] } }));
  });
});

describe("groupReader", () => {
  it("returns the index of the first matching selector", () => {
    const groupOf = groupReader(["tier=canary", "pool in (a, b)", "pool"]);
    assert.equal(groupOf({ labels: { tier: "canary", pool: "a" } }), 0);
    assert.equal(groupOf({ labels: { pool: "a" } }), 1);
    assert.equal(groupOf({ labels: { pool: "c" } }), 2);
  });

  it("puts unmatched nodes last", () => {
    fc.assert(
      fc.property(fc.array(fc.constantFrom("a", "b=1", "!c"), { maxLength: 4 }), (groups) => {
        const labels = { c: "1" };
        assert.equal(groupReader(groups)({ labels }), groups.length);
      }),
    );
  });
});
