import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { findTalosctl } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { setImage } from "../../../simulator/in-process/talosctl/upgrade-kubernetes";
import { type Engine, fail, openEngine, succeed } from "./support/engine";
import { type Fixture, mutationsOf, openFixture, runningOn } from "./support/fixture";
import { newMachineEndpoint } from "./support/new-machine";
import type { StandInSettings } from "./support/talos-provider";

/** Compiles a copy of stacks/provisioning, with stand-ins for its providers. */
async function compileExample(directory: string, main: string): Promise<string> {
  const root = projectRoot();
  const program = join(directory, "program");
  cpSync(join(root, "stacks/provisioning"), program, { recursive: true });
  for (const [name, file] of [
    ["@pulumiverse/talos", "talos-provider.js"],
    ["@pulumi/hcloud", "cloud-provider.js"],
  ] as const) {
    const standIn = join(program, "node_modules", name);
    mkdirSync(standIn, { recursive: true });
    const manifest = JSON.stringify({ main: resolve(__dirname, "support", file) });
    writeFileSync(join(standIn, "package.json"), manifest);
  }
  symlinkSync(root, join(program, "node_modules/pulumi-talos-upgrade"));
  const sdk = "node_modules/@pulumi/pulumi";
  symlinkSync(join(root, sdk), join(program, sdk));
  writeFileSync(join(program, "with-machines.ts"), 'import "./with-upgrade"; import "./machines";');
  await execa(join(root, "node_modules/.bin/tsc"), ["-p", program]);
  writeFileSync(join(program, "package.json"), JSON.stringify({ main }));
  const runtime = "{ name: nodejs, options: { typescript: false } }";
  writeFileSync(join(program, "Pulumi.yaml"), `name: talos-provisioning\nruntime: ${runtime}\n`);
  return program;
}

function useExample(main: string) {
  let fixture: Fixture;
  let engine: Engine;
  let machine: Awaited<ReturnType<typeof newMachineEndpoint>>;
  let edits = 0;
  const nodes = () => [...fixture.simulator.sim.nodes.values()];

  before(async () => {
    fixture = await openFixture({ sim: { talosVersion: "1.13.0" } });
    machine = await newMachineEndpoint(fixture.simulator);
    const { directory } = fixture.engine;
    const settings: StandInSettings = {
      talosctl: await findTalosctl("1.13.0"),
      talosconfigPath: fixture.simulator.talosconfigPath,
      configurations: Object.fromEntries(nodes().map((node) => [node.role, node.machineConfig])),
    };
    const environment = { ...fixture.environment, TALOS_STAND_IN: join(directory, "stand-in") };
    writeFileSync(environment.TALOS_STAND_IN, JSON.stringify(settings));
    const program = await compileExample(directory, main);
    engine = await openEngine({ directory, program, environment });
    await engine.init("provisioning");
  });

  after(() => {
    machine.close();
    fixture.close();
  });

  /** Edits an unrelated field, so that every configuration is applied again. */
  const edit = (settings: Readonly<Record<string, unknown>>): string => {
    const label = `edit-${++edits}`;
    engine.configure("provisioning", {
      clusterName: "demo",
      clusterEndpoint: "https://10.5.0.2:6443",
      versionContract: "v1.13",
      talosVersion: "1.13.0",
      installer: "registry.example.org/installer",
      endpoints: [machine.endpoint],
      machines: nodes().map(({ name, address, role }) => ({ name, address, role })),
      patches: [{ machine: { nodeLabels: { edit: label } } }],
      ...settings,
    });
    return label;
  };
  return {
    fixture: () => fixture,
    nodes,
    machineIds: () => {
      const { checkpoint } = JSON.parse(engine.state("provisioning")) as {
        checkpoint: { latest: { resources: readonly { type: string; id: string }[] } };
      };
      const servers = checkpoint.latest.resources.filter(({ type }) => type.endsWith(":Server"));
      return servers.map(({ id }) => id).toSorted();
    },
    /** Removes a resource option from the compiled machines.ts. */
    dropOption: (option: RegExp) => {
      const file = join(fixture.engine.directory, "program/machines.js");
      writeFileSync(file, readFileSync(file, "utf8").replace(option, ""));
    },
    upFails: async () => fail(await engine.run("provisioning", "up", "--yes", "--skip-preview")),
    /** The Kubernetes versions in the configurations, in order. */
    configured: () =>
      nodes().flatMap(({ machineConfig }) => machineConfig.match(/(?<=\/kube\S+:v)\S+/g) ?? []),
    preview: async (settings: Readonly<Record<string, unknown>>) => {
      edit(settings);
      return succeed(await engine.run("provisioning", "preview")).output;
    },
    up: async (settings: Readonly<Record<string, unknown>>) => {
      const label = edit(settings);
      const { output } = succeed(await engine.run("provisioning", "up", "--yes", "--skip-preview"));
      assert.ok(
        nodes().every(({ machineConfig }) => machineConfig.includes(label)),
        output,
      );
      return output;
    },
  };
}

describe("engine: stacks/provisioning as a stack of its own", () => {
  const { fixture, nodes, configured, preview, up } = useExample("index.js");

  it("previews machines that do not respond yet", async () => {
    const output = await preview({ kubernetesVersion: "1.34.2", endpoints: ["127.0.0.1:1"] });
    assert.match(output, /unknown in this preview/);
  });

  it("gives a new cluster the stack's versions", async () => {
    await up({ kubernetesVersion: "1.34.2" });
    assert.deepEqual(new Set(configured()), new Set(["1.34.2"]));
    assert.ok(
      nodes().every(({ machineConfig }) => machineConfig.includes("example.org/installer")),
    );
  });

  it("changes no version when its own is raised", async () => {
    await up({ kubernetesVersion: "1.36.1" });
    assert.deepEqual(new Set(configured()), new Set(["1.34.2"]));
    for (const { machineConfig, running } of nodes())
      assert.ok(machineConfig.includes(running.image));
  });

  it("changes no version while an upgrade is stopped halfway", async () => {
    const [node = assert.fail()] = nodes();
    const image = "registry.k8s.io/kube-apiserver:v1.35.1";
    setImage(fixture().simulator.sim, node, "kube-apiserver", image);
    const before = configured();
    await up({ kubernetesVersion: "1.34.2" });
    assert.deepEqual(configured(), before);
  });

  it("gives its credentials to the upgrade, and does not revert it", async () => {
    await fixture().engine.init("dev");
    const clusterStack = "organization/talos-provisioning/provisioning";
    fixture().configure({ clusterStack, kubernetesVersion: "1.35.1" });
    await fixture().succeeds("up");
    await up({ kubernetesVersion: "1.34.2" });
    assert.deepEqual(new Set(configured()), new Set(["1.35.1"]));
  });
});

describe("engine: stacks/provisioning with the upgrade in the same program", () => {
  const { fixture, configured, up } = useExample("with-upgrade.js");
  const request = (kubernetesVersion: string) => ({ ...fixture().settings, kubernetesVersion });
  const command = (name: string) =>
    execa("node", [
      resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js"),
      ...[name, "--talosconfig", fixture().simulator.talosconfigPath],
    ]);

  it("creates a cluster and adopts it", async () => {
    assert.doesNotMatch(await up(request("1.34.1")), /\bwarning:/);
    assert.deepEqual(new Set(configured()), new Set(["1.34.1"]));
  });

  it("changes no version while the upgrade is held", async () => {
    await command("pause");
    await up(request("1.35.1"));
    await command("resume");
    assert.deepEqual(new Set(configured()), new Set(["1.34.1"]));
  });

  it("changes the version only after the backup, and does not revert it", async () => {
    assert.doesNotMatch(await up(request("1.35.1")), /stored machine configurations/);
    const { log } = fixture().simulator.sim;
    const first = mutationsOf(fixture()).find(({ detail }) => detail.includes(":v1.35.1"));
    const backup = log.findIndex(({ action }) => action === "etcd-snapshot");
    assert.ok(backup >= 0 && backup < log.indexOf(first ?? assert.fail()));
    await up(request("1.35.1"));
    assert.deepEqual(new Set(configured()), new Set(["1.35.1"]));
    assert.ok(runningOn(fixture()).every((line) => line.endsWith(" 1.35.1")));
  });
});

describe("engine: stacks/provisioning with machines that a new image or new user data replaces", () => {
  const { fixture, machineIds, dropOption, up, upFails } = useExample("with-machines.js");
  const request = (kubernetesVersion: string, bootImage: string) => ({
    ...fixture().settings,
    networkId: 1,
    kubernetesVersion,
    bootImage,
  });
  let created: readonly string[];

  it("keeps every machine through an upgrade and a change of the boot image", async () => {
    await up(request("1.34.1", "first"));
    created = machineIds();
    assert.equal(created.length, 2);
    await up(request("1.35.1", "first"));
    assert.ok(runningOn(fixture()).every((line) => line.endsWith(" 1.35.1")));
    await up(request("1.35.1", "second"));
    assert.deepEqual(machineIds(), created);
  });

  it("refuses to replace them without ignoreChanges", async () => {
    dropOption(/ignoreChanges: \[.*?\],/);
    assert.match(await upFails(), /protect/);
    assert.deepEqual(machineIds(), created);
  });

  it("would replace them for their user data alone without either option", async () => {
    dropOption(/protect: true/);
    await up(request("1.35.1", "first"));
    assert.equal(new Set([...created, ...machineIds()]).size, 4);
  });
});
