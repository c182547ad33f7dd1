import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { makeProgram, succeed } from "../engine/support/engine";
import { openFixture, runningOn } from "../engine/support/fixture";
import { skipBecause } from "../../support/skip-because";
import { removeDirectory } from "../../support/remove-directory";
import { buildRelease } from "./build-release";

const secret = "quiet-5f1d";

const source = `
  const { readFileSync } = require("node:fs");
  const { Config } = require("@pulumi/pulumi");
  const { TalosClusterVersion } = require("pulumi-talos-upgrade");
  const config = new Config();
  const declared = readFileSync(require.resolve("pulumi-talos-upgrade").replace("index.js", "resource.d.ts"), "utf8");
  const hooks = { afterRun: [{ command: ["true", "--token=${secret}"] }] };
  new TalosClusterVersion("cluster", {
    talosVersion: config.require("talosVersion"),
    kubernetesVersion: config.require("kubernetesVersion"),
    talosconfig: config.requireSecret("talosconfig"),
    backup: config.requireObject("backup"),
    allow: config.requireObject("allow"),
    ...(declared.includes("hooks?:") && { hooks }),
  });`;

/** Defines one test for each release, in which today's package takes over its stack. */
export function newerPackageTests(commits: readonly string[]): void {
  // Inside the checkout, so that every installed package resolves its dependencies.
  const dir = join(projectRoot(), "scratch", "promise", randomUUID());

  before(() => {
    mkdirSync(dir, { recursive: true });
    const pack = ["pack", "--ignore-scripts", "--pack-destination", dir];
    execFileSync("npm", pack, { cwd: projectRoot(), stdio: "pipe" });
  });

  after(() => {
    removeDirectory(dir);
  });

  for (const commit of commits) {
    const name = commit.slice(0, 7);
    it(`previews no change, then upgrades a cluster adopted by ${name}`, async function () {
      const release =
        buildRelease(commit) ??
        skipBecause(this, `this clone lacks commit ${name}; run git fetch --unshallow`);
      const [today = ""] = readdirSync(dir).filter((file) => file.endsWith(".tgz"));
      const program = makeProgram(join(dir, `program-of-${name}`), source);
      const fixture = await openFixture({
        sim: { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
        engine: { program },
      });
      const run = async (...argv: readonly string[]) =>
        succeed(await fixture.engine.run("dev", ...argv));
      try {
        install(release, program);
        await fixture.openStack("dev");
        await run("up", "--yes", "--skip-preview");

        install(join(dir, today), program);
        await run("preview", "--expect-no-changes");
        await run("up", "--yes", "--skip-preview", "--expect-no-changes");
        // Older releases stored such arguments in plaintext.
        assert.ok(!fixture.engine.state("dev").includes(secret));

        fixture.engine.configure("dev", { ...fixture.settings, talosVersion: "1.12.4" });
        await run("up", "--yes", "--skip-preview");
        const reached = ["demo-control-plane-1 1.12.4 1.34.1", "demo-worker-1 1.12.4 1.34.1"];
        assert.deepEqual(runningOn(fixture), reached);
        await run("preview", "--expect-no-changes");
      } finally {
        fixture.close();
      }
    });
  }
}

/** Replaces the installed package completely, as npm does. */
function install(tarball: string, program: string): void {
  const installed = join(program, "node_modules", "pulumi-talos-upgrade");
  rmSync(installed, { recursive: true, force: true });
  mkdirSync(installed);
  execFileSync("tar", ["-xzf", tarball, "--strip-components=1", "-C", installed]);
}
