import assert from "node:assert/strict";
import { copyFileSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import type { Context } from "mocha";
import { findTalosctl } from "../../../scripts/find-tools";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { tempDirectory } from "../../support/temp-directory";
import { program as cli } from "../../unit/cli/run-program";
import { type Engine, fail, makeProgram } from "../engine/support/engine";
import { type Fixture, openFixture, runningOn, whenLogged } from "../engine/support/fixture";
import { install, usePackages } from "./packages";

interface Release {
  readonly version: string;
  readonly commit: string;
  /** Its default directory for backups. */
  readonly backupsOf: (program: string, engine: Engine) => string;
  readonly snapshotSuffix: string;
}

const releases: readonly Release[] = [
  {
    version: "0.10.0",
    commit: "45a68bdde8ee86b7feb7e600c41307cd67b1e866",
    backupsOf: (program) => join(program, "talos-backups"),
    snapshotSuffix: ".snapshot",
  },
  {
    version: "0.11.0",
    commit: "ddfc33576fc41f17509b992d8d79af7939d454c3",
    backupsOf: (_, { environment }) =>
      join(environment["XDG_STATE_HOME"] ?? "", "pulumi-talos-upgrade", "backups"),
    snapshotSuffix: ".snapshot.age",
  },
];

const running = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const patched = { talosVersion: "1.13.4", kubernetesVersion: "1.35.5" };

const ownProgram = `
  const { Config } = require("@pulumi/pulumi");
  const { TalosClusterVersion } = require("pulumi-talos-upgrade");
  const config = new Config();
  new TalosClusterVersion("cluster", {
    talosVersion: config.require("talosVersion"),
    kubernetesVersion: config.require("kubernetesVersion"),
    talosconfig: config.requireSecret("talosconfig"),
    allow: config.requireObject("allow"),
  });`;

for (const release of releases)
  describe(`a stack of ${release.version} that gets today's package`, () => testStackOf(release));

function testStackOf({ commit, backupsOf, snapshotSuffix }: Release): void {
  const packages = usePackages();
  let fixture: Fixture;
  let program: string;

  /** Adopts a cluster with the release, and with its default directory for backups. */
  async function adopt(test: Context, name: string, kind: "template" | "own"): Promise<void> {
    program = makeProgram(join(packages.directory, name), ownProgram);
    install(packages.release(test, commit), program);
    if (kind === "template") {
      const template = join(program, "node_modules/pulumi-talos-upgrade/stacks/template");
      const project = readFileSync(join(template, "Pulumi.yaml"), "utf8");
      writeFileSync(join(program, "Pulumi.yaml"), project.replace(/\$\{\w+\}/g, "other"));
      copyFileSync(join(template, "index.js"), join(program, "index.js"));
    }
    fixture = await openFixture({ sim: { ...running, workers: 2 }, engine: { program } });
    await fixture.openStack("dev");
    request(running);
    await fixture.succeeds("up");
  }

  function request(versions: Partial<typeof running>): void {
    fixture.configure({ backup: undefined, ...versions });
  }

  afterEach(() => fixture?.close());

  it("finishes an upgrade that was stopped, with a program of its own", async function () {
    await adopt(this, "stopped", "own");
    request(patched);
    const node = "demo-worker-1";
    const letBoot = armFault(fixture.simulator.sim, { kind: "node-stays-down", node });
    const up = fixture.start("up");
    const stopping = up.waitForOutput(/Stopping: /);
    await whenLogged(fixture, (entry) => entry.node === node && entry.action === "down");
    up.signal("SIGINT");
    await stopping;
    letBoot();
    assert.match(fail(await up.ended), /RUN_STOPPED/);

    install(packages.today(), program);
    await fixture.succeeds("preview");
    await fixture.succeeds("up");
    assert.deepEqual(
      runningOn(fixture).map((line) => line.replace(/^\S+ /, "")),
      Array(3).fill("1.13.4 1.35.5"),
    );
    await fixture.succeeds("preview --expect-no-changes");
  });

  it("keeps a hold, and restores its backup, with the template", async function () {
    await adopt(this, "held", "template");
    const { sim } = fixture.simulator;
    const { talosVersion } = patched;
    injectDefect(sim, { kind: "inventory-lost", item: "resolvers", talosVersion });
    request({ talosVersion });
    assert.match(await fixture.fails("up"), /ROLLED_BACK/);
    const backups = backupsOf(program, fixture.engine);
    const [snapshot = ""] = readdirSync(backups, { recursive: true })
      .map(String)
      .filter((file) => file.endsWith(snapshotSuffix));

    install(packages.today(), program);
    assert.match(await fixture.fails("up"), /NODE_FELL_BACK_BEFORE/);
    request(running);
    await fixture.succeeds("preview");
    await fixture.succeeds("up");
    request({ talosVersion });
    assert.match(await fixture.fails("preview"), /NODE_FELL_BACK_BEFORE/);

    const later = { namespace: "default", name: "later" };
    sim.kubernetes.create({ apiVersion: "v1", kind: "ConfigMap", metadata: later });
    await restore(join(backups, snapshot));
    assert.equal(sim.kubernetes.get("ConfigMap", later.namespace, later.name), undefined);
  });

  /** Finds the snapshot with `list-backups`, and runs the script of `restore-help`. */
  async function restore(path: string): Promise<void> {
    const { engine } = fixture;
    const bin = tempDirectory();
    symlinkSync(await findTalosctl("1.13.0"), join(bin, "talosctl"));
    copyFileSync(
      join(engine.directory, "config/Pulumi.dev.yaml"),
      join(program, "Pulumi.dev.yaml"),
    );
    const PATH = [bin, engine.environment["PATH"]].join(delimiter);
    const options = { cwd: program, env: { ...engine.environment, PATH, ROLL_BACK: "yes" } };
    const run = (...args: readonly string[]) =>
      execa(process.execPath, [cli, ...args, "--stack=dev"], options);
    assert.ok((await run("list-backups", "--json")).stdout.includes(path), path);
    const { stdout } = await run("restore-help", path);
    writeFileSync(join(bin, "recover.sh"), stdout);
    await execa("sh", [join(bin, "recover.sh")], options);
  }
}
