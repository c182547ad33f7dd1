import assert from "node:assert/strict";
import {
  askKubernetes,
  checkReleases,
} from "../../../../../provider/adapters/image-factory/check-releases";
import {
  imageFactory,
  imageRegistry,
} from "../../../../../provider/adapters/image-factory/image-factory";
import { type ImagePorts, questionsTo } from "../../../../../provider/adapters/image-factory/http";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import type { Finding } from "../../../../../provider/model/plan";
import type { SchematicCustomization } from "../../../../../provider/model/request";
import { PortError } from "../../../../../provider/ports";
import type { ImageFactory } from "../../../../../provider/ports/images";
import {
  imageFactoryPort,
  imageRegistryPort,
} from "../../../../../simulator/in-process/external-port";
import { createLifeline } from "../../../../../simulator/in-process/lifeline";
import { createSchematic } from "../../../../../simulator/cluster/factory/schematics";
import { armFault } from "../../../../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { vanillaSchematicId } from "../../../../support/snapshot-builder";
import { serveSimulated } from "../../../simulator/image-factory/serve-world";
import { smallSimulated } from "../../../simulator/cluster/fixtures/small-world";
import { notingClock } from "./fake-web";
import { builtImage, type QuestionShape, releaseQuestion } from "./release-question";

interface Place {
  readonly sim: SimulatedCluster;
  /** Everything that was asked for, in order. */
  readonly asked: readonly string[];
  readonly ask: (shape: QuestionShape) => Promise<readonly Finding[]>;
}

/** A world in memory, and what is asked of it. */
function place(): Place {
  const { sim, play } = smallSimulated();
  const lifeline = createLifeline(sim);
  const asked: string[] = [];
  const ports: ImagePorts = {
    factory: imageFactoryPort(sim, lifeline),
    registry: imageRegistryPort(sim, lifeline),
  };
  const noting = <T extends object>(port: T): T =>
    Object.fromEntries(
      Object.entries(port).map(([name, call]: [string, (...rest: unknown[]) => unknown]) => [
        name,
        (...rest: unknown[]) => {
          asked.push([name, ...rest].join(" "));
          return call(...rest);
        },
      ]),
    ) as T;
  const noted = { factory: noting(ports.factory), registry: noting(ports.registry) };
  return { sim, asked, ask: (shape) => play(checkReleases(releaseQuestion(shape), noted)) };
}

function customization(...extensions: string[]): SchematicCustomization {
  const systemExtensions = { officialExtensions: extensions };
  const schematic = parseSchematic({ customization: { systemExtensions } });
  assert.ok(typeof schematic !== "string");
  return schematic;
}

function briefly(findings: readonly Finding[]): string[] {
  return findings.map(({ severity, code, message }) => `${severity} ${code}: ${message}`);
}

const vanilla = (version: string) => ({
  to: version,
  image: builtImage(vanillaSchematicId, version),
});

describe("askReleases", () => {
  it("finds nothing where everything is there, and asks each question once", async () => {
    const { asked, ask } = place();
    const shape = { talos: [vanilla("1.13.14"), vanilla("1.14.8")], kubernetes: ["1.35.1"] };
    assert.deepEqual(await ask(shape), []);
    assert.deepEqual([...asked].sort(), [...new Set(asked)].sort());
    assert.equal(asked.filter((question) => question.startsWith("exists")).length, 4);
    assert.equal(asked.filter((question) => question.startsWith("versions")).length, 1);
  });

  it("blocks what does not exist: a Talos version, an image, a Kubernetes version", async () => {
    const { sim, ask } = place();
    const missing = builtImage(vanillaSchematicId, "1.13.14");
    armFault(sim, { kind: "image-missing", reference: missing });
    const findings = await ask({
      talos: [vanilla("1.13.14"), vanilla("1.13.99")],
      kubernetes: ["1.35.99"],
    });
    assert.deepEqual(briefly(findings), [
      `blocker image-missing: Image ${missing} for demo-control-plane-1, demo-control-plane-2, demo-control-plane-3, demo-worker-1, demo-worker-2 does not exist.`,
      "blocker kubernetes-version-missing: Kubernetes 1.35.99 does not exist: there is no registry.k8s.io/kube-apiserver:v1.35.99, ghcr.io/siderolabs/kubelet:v1.35.99.",
      "blocker talos-version-missing: The factory factory.talos.dev has no Talos 1.13.99.",
    ]);
    assert.equal(
      findings.at(-1)?.remedy,
      'Write talosVersion: "1.13.14", the newest good 1.13 that it has: pulumi config set talosVersion 1.13.14.',
    );
  });

  it("notes a newer patch of the version with which the plan ends", async () => {
    const { ask } = place();
    const findings = await ask({ talos: [vanilla("1.12.1"), vanilla("1.13.0")] });
    assert.deepEqual(briefly(findings), [
      "note talos-patch-newer: Talos 1.13 has a newer patch than 1.13.0: 1.13.14.",
    ]);
  });

  it("blocks a schematic that only its id names and that the factory does not know", async () => {
    const { ask } = place();
    const id = "ab".repeat(32);
    const [finding, ...more] = await ask({
      talos: [{ to: "1.13.14", image: builtImage(id, "1.13.14") }],
    });
    assert.deepEqual(more, []);
    assert.equal(finding?.code, "schematic-unknown");
    assert.match(finding.remedy, /Set schematic with its content/);
  });

  it("notes a customization that is to be posted, and what it changes", async () => {
    const { ask, asked } = place();
    const schematic = customization("siderolabs/zfs", "siderolabs/gvisor");
    const findings = await ask({
      talos: [{ to: "1.13.14", image: builtImage(schematic.id, "1.13.14") }],
      request: { schematic, schematicId: schematic.id },
      eachNode: { extensions: [{ name: "gvisor", version: "1" }] },
    });
    assert.deepEqual(briefly(findings), [
      "note schematic-change: demo-control-plane-1, demo-control-plane-2, demo-control-plane-3, demo-worker-1, demo-worker-2: " +
        `from schematic 37656798… to ${schematic.id.slice(0, 8)}…, with siderolabs/zfs.`,
      `note schematic-new: The factory factory.talos.dev does not know schematic ${schematic.id} yet.`,
    ]);
    assert.ok(!asked.some((question) => question.startsWith("exists")));
  });

  it("blocks an extension that the factory has not for a hop's version", async () => {
    const { sim, ask } = place();
    const { id } = createSchematic(
      sim,
      "customization: {systemExtensions: {officialExtensions: [siderolabs/xdma-driver]}}",
    );
    const findings = await ask({
      talos: [
        { to: "1.12.11", image: builtImage(id, "1.12.11") },
        { to: "1.13.14", image: builtImage(id, "1.13.14") },
      ],
      eachNode: { schematic: { id, factory: undefined } },
    });
    assert.deepEqual(
      findings.map(({ code, message }) => [code, message.split(",")[0]]),
      [["extension-missing", "The factory has no siderolabs/xdma-driver for Talos 1.13.14"]],
    );
  });

  it("blocks the loss of an extension behind an id, unless it is given up, with both lists", async () => {
    const { sim, ask } = place();
    const { id } = createSchematic(
      sim,
      "customization: {systemExtensions: {officialExtensions: [siderolabs/zfs]}}",
    );
    const shape: QuestionShape = {
      talos: [{ to: "1.13.14", image: builtImage(id, "1.13.14") }],
      request: { schematicId: id },
      eachNode: { extensions: [{ name: "gvisor", version: "1" }] },
    };
    const [lost] = await ask(shape);
    assert.equal(lost?.severity, "blocker");
    assert.match(
      lost.message,
      /would lose gvisor. Running: gvisor. Schematic .* has siderolabs\/zfs\.$/,
    );
    const allowed = await ask({ ...shape, request: { schematicId: id, allow: ["generic-image"] } });
    assert.deepEqual(
      allowed.map(({ code }) => code),
      ["schematic-change"],
    );
    assert.match(allowed[0]?.message ?? "", /with siderolabs\/zfs, without gvisor\.$/);
  });

  it("notes once a host what cannot be asked from here, since the nodes settle it", async () => {
    const { sim, ask } = place();
    armFault(sim, { kind: "factory-unreachable" });
    const findings = await ask({
      talos: [vanilla("1.13.14"), vanilla("1.14.8")],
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
    assert.match(findings[0]?.remedy ?? "", /the nodes pull it before the first change/);
  });

  it("asks the factory behind a proxy, but the proxy for the image", async () => {
    const { asked, ask } = place();
    const image = `harbor.local/factory-proxy/metal-installer/${vanillaSchematicId}:v1.13.99`;
    const findings = await ask({ talos: [{ to: "1.13.99", image }] });
    assert.deepEqual(
      findings.map(({ code }) => code),
      ["talos-version-missing"],
    );
    assert.ok(asked.includes("versions factory.talos.dev"));
  });

  it("says that a pinned digest does not carry over", async () => {
    const { ask } = place();
    const image = `${builtImage(vanillaSchematicId, "1.12.0")}@sha256:${"ab".repeat(32)}`;
    const install = { image, extraKernelArgs: [], grubUseUkiCmdline: false };
    const findings = await ask({ talos: [vanilla("1.13.14")], eachNode: { install } });
    assert.deepEqual(
      findings.map(({ severity, code }) => [severity, code]),
      [["note", "digest-dropped"]],
    );
  });

  it("gives the same over HTTP", () =>
    serveSimulated(async ({ host, sim }) => {
      const mirrors = Object.fromEntries(
        ["factory.talos.dev", "ghcr.io", "registry.k8s.io"].map((name) => [name, host]),
      );
      const web = { clock: notingClock(), mirrors };
      const ports = { factory: imageFactory(web), registry: imageRegistry(web) };
      const good = { talos: [vanilla("1.13.14")], kubernetes: ["1.35.1"] };
      assert.deepEqual(await checkReleases(releaseQuestion(good), ports), []);
      const bad = { talos: [vanilla("1.13.99")], kubernetes: ["1.35.99"] };
      assert.deepEqual(
        (await checkReleases(releaseQuestion(bad), ports)).map(({ code }) => code),
        ["kubernetes-version-missing", "talos-version-missing"],
      );
      armFault(sim, { kind: "factory-unreachable" });
      const unknown = await checkReleases(releaseQuestion(good), ports);
      assert.ok(unknown.every(({ severity }) => severity === "note") && unknown.length > 0);
    }));

  it("lets errors that are no answer pass", async () => {
    const broken = () => Promise.reject(new TypeError("a mistake of ours"));
    const ports: ImagePorts = {
      factory: {
        schematic: broken,
        createSchematic: broken,
        versions: broken,
        brokenVersions: broken,
        extensions: broken,
      },
      registry: { exists: broken },
    };
    await assert.rejects(
      checkReleases(releaseQuestion({ talos: [vanilla("1.13.14")] }), ports),
      TypeError,
    );
  });
});

const question = releaseQuestion({ kubernetes: ["1.35.1", "1.36.0"] });

function ask(exists: (image: string) => Promise<boolean>, { snapshot } = question) {
  return askKubernetes(
    { ...question, snapshot },
    questionsTo({ factory: {} as ImageFactory, registry: { exists } }),
  );
}

describe("askKubernetes", () => {
  it("tells the version that is missing by the images that are", async () => {
    const { findings, unknown } = await ask((image) =>
      Promise.resolve(!image.includes("kubelet:v1.36")),
    );
    assert.deepEqual(
      findings.map(({ code, message }) => [code, message]),
      [
        [
          "kubernetes-version-missing",
          "Kubernetes 1.36.0 does not exist: there is no ghcr.io/siderolabs/kubelet:v1.36.0.",
        ],
      ],
    );
    assert.deepEqual(unknown, []);
  });

  it("asks the registry that all machine configurations name", async () => {
    const configuration = {
      ...{ documentKinds: [], settings: [], installsExtensions: false, shape: "" },
      images: { kubelet: "harbor.lan/kubernetes/kubelet:v1.34.1" },
    };
    const nodes = question.snapshot.nodes.map((node) => ({ ...node, configuration }));
    const snapshot = { ...question.snapshot, nodes };
    const isThere = (image: string) => Promise.resolve(!image.startsWith("harbor.lan/"));
    const { findings } = await ask(isThere, { ...question, snapshot });
    assert.deepEqual(
      findings.map(({ code, message }) => [code, /there is no (.*)\./.exec(message)?.[1]]),
      ["1.35.1", "1.36.0"].map((version) => [
        "kubernetes-image-missing",
        `harbor.lan/kubernetes/kubelet:v${version}`,
      ]),
    );
  });

  it("leaves open what cannot be asked", async () => {
    const { findings, unknown } = await ask(() =>
      Promise.reject(new PortError({ kind: "unreachable", message: "no way." })),
    );
    assert.deepEqual(findings, []);
    assert.equal(unknown.length, 4);
    assert.deepEqual(new Set(unknown.map(({ reason }) => reason)), new Set(["no way"]));
  });
});
