import assert from "node:assert/strict";
import { join } from "node:path";
import { makeProgram, succeed } from "../engine/support/engine";
import { openFixture, runningOn } from "../engine/support/fixture";
import { install, usePackages } from "./packages";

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
  const packages = usePackages();

  for (const commit of commits) {
    const name = commit.slice(0, 7);
    it(`previews no change, then upgrades a cluster adopted by ${name}`, async function () {
      const release = packages.release(this, commit);
      const program = makeProgram(join(packages.directory, `program-of-${name}`), source);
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

        install(packages.today(), program);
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
