import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import {
  checkKubernetesImages,
  checkReleases,
} from "../../../../../provider/adapters/image-factory/check-releases";
import {
  imageFactory,
  imageRegistry,
} from "../../../../../provider/adapters/image-factory/image-factory";
import {
  type ImagePorts,
  imageQueries,
} from "../../../../../provider/adapters/image-factory/image-queries";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import type { Finding } from "../../../../../provider/model/plan";
import type { SchematicCustomization } from "../../../../../provider/model/request";
import { PortError } from "../../../../../provider/ports";
import type { ImageFactory } from "../../../../../provider/ports/images";
import {
  imageFactoryPort,
  imageRegistryPort,
} from "../../../../../simulator/in-process/external-port";
import { createProcessLifetime } from "../../../../../simulator/in-process/process-lifetime";
import { createSchematic } from "../../../../../simulator/cluster/factory/schematics";
import { armFault } from "../../../../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { assertLike } from "../../../../support/assert-like";
import { vanillaSchematicId } from "../../../../support/snapshot-builder";
import { serveCluster } from "../../../simulator/image-factory/serve-cluster";
import { smallCluster } from "../../../simulator/cluster/fixtures/small-cluster";
import { recordingClock } from "./fake-web";
import { builtImage, type QueryOptions, releaseQuery } from "./release-query";
import { buildOverride, allowing } from "../../../../support/request-builder";

interface Fixture {
  readonly sim: SimulatedCluster;
  /** All queries, in order. */
  readonly queries: readonly string[];
  readonly check: (options: QueryOptions) => Promise<readonly Finding[]>;
}

/** A simulated cluster whose factory and registry record their queries. */
function createFixture(): Fixture {
  const { sim, play } = smallCluster();
  const lifetime = createProcessLifetime(sim);
  const queries: string[] = [];
  const ports: ImagePorts = {
    factory: imageFactoryPort(sim, lifetime),
    registry: imageRegistryPort(sim, lifetime),
  };
  const recording = <T extends object>(port: T): T =>
    Object.fromEntries(
      Object.entries(port).map(([name, call]: [string, (...rest: unknown[]) => unknown]) => [
        name,
        (...rest: unknown[]) => {
          queries.push([name, ...rest].join(" "));
          return call(...rest);
        },
      ]),
    ) as T;
  const recorded = { factory: recording(ports.factory), registry: recording(ports.registry) };
  return {
    sim,
    queries,
    check: (options) => play(checkReleases(releaseQuery(options), recorded)),
  };
}

function customization(...extensions: string[]): SchematicCustomization {
  const systemExtensions = { officialExtensions: extensions };
  const schematic = parseSchematic({ customization: { systemExtensions } });
  assert.ok(typeof schematic !== "string");
  return schematic;
}

function summarize(findings: readonly Finding[]): string[] {
  return findings.map(({ severity, code, message }) => `${severity} ${code}: ${message}`);
}

const vanilla = (version: string) => ({
  to: version,
  image: builtImage(vanillaSchematicId, version),
});

describe("checkReleases", () => {
  it("reports nothing if all images exist, and sends each query once", async () => {
    const { queries, check } = createFixture();
    const shape = { talos: [vanilla("1.13.14"), vanilla("1.14.9")], kubernetes: ["1.35.1"] };
    assert.deepEqual(await check(shape), []);
    assert.deepEqual([...queries].sort(), [...new Set(queries)].sort());
    assert.equal(queries.filter((query) => query.startsWith("exists")).length, 4);
    assert.equal(queries.filter((query) => query.startsWith("versions")).length, 1);
  });

  it("blocks a missing Talos version, image or Kubernetes version", async () => {
    const { sim, check } = createFixture();
    const missing = builtImage(vanillaSchematicId, "1.13.14");
    armFault(sim, { kind: "image-missing", reference: missing });
    const findings = await check({
      talos: [vanilla("1.13.14"), vanilla("1.13.99")],
      kubernetes: ["1.35.99"],
      request: { talosVersion: "1.13.99" },
    });
    assertLike(summarize(findings), [
      `blocker image-missing: Image ${missing} for demo-control-plane-1, demo-control-plane-2, demo-control-plane-3, demo-worker-1, demo-worker-2 …`,
      "blocker kubernetes-version-missing: Kubernetes 1.35.99 …: registry.k8s.io/kube-apiserver:v1.35.99, ghcr.io/siderolabs/kubelet:v1.35.99.",
      "blocker talos-version-missing: … factory.talos.dev … Talos 1.13.99.",
    ]);
    assertLike(
      findings.at(-1)?.remedy,
      'Set talosVersion: "1.13.14", … pulumi config set talosVersion 1.13.14.',
    );
  });

  it("points the remedy for an override's missing version at that override", async () => {
    const overrides = [buildOverride({ nodes: ["demo-worker-1"], talosVersion: "1.13.99" })];
    const query = { talos: [vanilla("1.13.99")], request: { overrides } };
    const [finding] = await createFixture().check(query);
    assert.match(render(finding?.remedy ?? ""), /--path 'overrides\[0\]\.talosVersion' 1\.13\.\d+/);
  });

  it("notes a newer patch release of the target version", async () => {
    const { check } = createFixture();
    const findings = await check({ talos: [vanilla("1.12.1"), vanilla("1.13.0")] });
    assertLike(summarize(findings), ["note talos-patch-newer: Talos 1.13 … 1.13.0: 1.13.14."]);
  });

  it("blocks a schematic ID that the factory does not have", async () => {
    const { check } = createFixture();
    const id = "ab".repeat(32);
    const [finding, ...more] = await check({
      talos: [{ to: "1.13.14", image: builtImage(id, "1.13.14") }],
    });
    assert.deepEqual(more, []);
    assert.equal(finding?.code, "schematic-unknown");
    assert.match(render(finding.remedy), /Set schematic .*content/);
  });

  it("notes a schematic that will be uploaded, and the extensions it changes", async () => {
    const { check, queries } = createFixture();
    const schematic = customization("siderolabs/zfs", "siderolabs/gvisor");
    const findings = await check({
      talos: [{ to: "1.13.14", image: builtImage(schematic.id, "1.13.14") }],
      request: { schematic, schematicId: schematic.id },
      eachNode: { extensions: [{ name: "gvisor", version: "1" }] },
    });
    assert.deepEqual(summarize(findings), [
      "note schematic-change: demo-control-plane-1, demo-control-plane-2, demo-control-plane-3, demo-worker-1, demo-worker-2: " +
        `from schematic 37656798… to ${schematic.id.slice(0, 8)}…, with siderolabs/zfs.`,
      `note schematic-new: Image Factory factory.talos.dev does not have schematic ${schematic.id} yet.`,
    ]);
    assert.ok(!queries.some((query) => query.startsWith("exists")));
  });

  it("blocks an extension that the factory lacks for a hop's version", async () => {
    const { sim, check } = createFixture();
    const { id } = createSchematic(
      sim,
      "customization: {systemExtensions: {officialExtensions: [siderolabs/xdma-driver]}}",
    );
    const findings = await check({
      talos: [
        { to: "1.12.11", image: builtImage(id, "1.12.11") },
        { to: "1.13.14", image: builtImage(id, "1.13.14") },
      ],
      eachNode: { schematic: { id, factory: undefined } },
    });
    assertLike(
      findings
        .filter(({ severity }) => severity === "blocker")
        .map(({ code, message }) => [code, message.split(",")[0]]),
      [["extension-missing", "… siderolabs/xdma-driver for Talos 1.13.14"]],
    );
  });

  it("blocks a schematic ID that drops an extension, unless generic-image is allowed", async () => {
    const { sim, check } = createFixture();
    const { id } = createSchematic(
      sim,
      "customization: {systemExtensions: {officialExtensions: [siderolabs/zfs]}}",
    );
    const shape: QueryOptions = {
      talos: [{ to: "1.13.14", image: builtImage(id, "1.13.14") }],
      request: { schematicId: id },
      eachNode: { extensions: [{ name: "gvisor", version: "1" }] },
    };
    const [lost] = await check(shape);
    assert.equal(lost?.severity, "blocker");
    assert.match(
      lost.message,
      /would lose gvisor. Running: gvisor. Schematic .* has siderolabs\/zfs\.$/,
    );
    const allowed = await check({
      ...shape,
      request: { schematicId: id, allow: allowing("generic-image:gvisor") },
    });
    assert.deepEqual(
      allowed.map(({ code }) => code),
      ["schematic-change"],
    );
    assert.match(allowed[0]?.message ?? "", /with siderolabs\/zfs, without gvisor\.$/);
  });

  it("reports one note per unreachable host", async () => {
    const { sim, check } = createFixture();
    armFault(sim, { kind: "factory-unreachable" });
    const findings = await check({
      talos: [vanilla("1.13.14"), vanilla("1.14.9")],
      kubernetes: ["1.35.1"],
    });
    assert.deepEqual(
      findings.map(({ severity, code }) => [severity, code]),
      Array(3).fill(["note", "image-unknown"]),
    );
    assert.match(
      findings.map(({ message }) => message).join("\n"),
      /factory\.talos\.dev cannot be reached/,
    );
    assert.match(render(findings[0]?.remedy ?? ""), /nodes pull it/);
  });

  it("queries the origin factory for an image behind a proxy", async () => {
    const { queries, check } = createFixture();
    const image = `harbor.local/factory-proxy/metal-installer/${vanillaSchematicId}:v1.13.99`;
    const findings = await check({ talos: [{ to: "1.13.99", image }] });
    assert.deepEqual(
      findings.map(({ code }) => code),
      ["talos-version-missing"],
    );
    assert.ok(queries.includes("versions factory.talos.dev"));
  });

  it("notes that a pinned digest is dropped", async () => {
    const { check } = createFixture();
    const image = `${builtImage(vanillaSchematicId, "1.12.0")}@sha256:${"ab".repeat(32)}`;
    const install = { image, extraKernelArgs: [], grubUseUkiCmdline: false };
    const findings = await check({ talos: [vanilla("1.13.14")], eachNode: { install } });
    assert.deepEqual(
      findings.map(({ severity, code }) => [severity, code]),
      [["note", "digest-dropped"]],
    );
  });

  it("gives the same results over HTTP", () =>
    serveCluster(async ({ host, sim }) => {
      const mirrors = Object.fromEntries(
        ["factory.talos.dev", "ghcr.io", "registry.k8s.io"].map((name) => [name, host]),
      );
      const web = { clock: recordingClock(), mirrors };
      const ports = { factory: imageFactory(web), registry: imageRegistry(web) };
      const good = { talos: [vanilla("1.13.14")], kubernetes: ["1.35.1"] };
      assert.deepEqual(await checkReleases(releaseQuery(good), ports), []);
      const bad = { talos: [vanilla("1.13.99")], kubernetes: ["1.35.99"] };
      assert.deepEqual(
        (await checkReleases(releaseQuery(bad), ports)).map(({ code }) => code),
        ["kubernetes-version-missing", "talos-version-missing"],
      );
      armFault(sim, { kind: "factory-unreachable" });
      const unknown = await checkReleases(releaseQuery(good), ports);
      assert.ok(unknown.every(({ severity }) => severity === "note") && unknown.length > 0);
    }));

  it("rethrows unexpected errors", async () => {
    const broken = () => Promise.reject(new TypeError("unexpected"));
    const ports: ImagePorts = {
      factory: {
        schematic: broken,
        createSchematic: broken,
        versions: broken,
        brokenVersions: broken,
        extensions: broken,
      },
      registry: { exists: broken, architectures: broken },
    };
    await assert.rejects(
      checkReleases(releaseQuery({ talos: [vanilla("1.13.14")] }), ports),
      TypeError,
    );
  });
});

const query = releaseQuery({ kubernetes: ["1.35.1", "1.36.0"] });

function check(exists: (image: string) => Promise<boolean>, { snapshot } = query) {
  return checkKubernetesImages(
    { ...query, snapshot },
    imageQueries({
      factory: {} as ImageFactory,
      registry: { exists, architectures: () => assert.fail() },
    }),
  );
}

describe("checkKubernetesImages", () => {
  it("reports a missing version with its missing images", async () => {
    const { findings, unknown } = await check((image) =>
      Promise.resolve(!image.includes("kubelet:v1.36")),
    );
    assertLike(
      findings.map(({ code, message }) => [code, message]),
      [["kubernetes-version-missing", "Kubernetes 1.36.0 …: ghcr.io/siderolabs/kubelet:v1.36.0."]],
    );
    assert.deepEqual(unknown, []);
  });

  it("queries the registry set in the machine configurations", async () => {
    const configuration = {
      ...{ documentKinds: [], settings: [], installsExtensions: false, shape: "" },
      images: { kubelet: "harbor.lan/kubernetes/kubelet:v1.34.1" },
    };
    const nodes = query.snapshot.nodes.map((node) => ({ ...node, configuration }));
    const snapshot = { ...query.snapshot, nodes };
    const isThere = (image: string) => Promise.resolve(!image.startsWith("harbor.lan/"));
    const { findings } = await check(isThere, { ...query, snapshot });
    assert.deepEqual(
      findings.map(({ code, message }) => [code, /not found: (.*)\./.exec(message)?.[1]]),
      ["1.35.1", "1.36.0"].map((version) => [
        "kubernetes-image-missing",
        `harbor.lan/kubernetes/kubelet:v${version}`,
      ]),
    );
  });

  it("reports failed queries as unknown", async () => {
    const { findings, unknown } = await check(() =>
      Promise.reject(new PortError({ kind: "unreachable", message: "timed out." })),
    );
    assert.deepEqual(findings, []);
    assert.equal(unknown.length, 4);
    assert.deepEqual(new Set(unknown.map(({ reason }) => reason)), new Set(["timed out"]));
  });
});
