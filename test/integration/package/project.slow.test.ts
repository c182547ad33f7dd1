import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import { succeed } from "../engine/support/engine";
import { openFixture } from "../engine/support/fixture";
import { removeDirectory } from "../../support/remove-directory";

const program = `
  const pulumi = require("@pulumi/pulumi");
  const { TalosClusterVersion } = require("pulumi-talos-upgrade");
  const config = new pulumi.Config();
  new TalosClusterVersion("cluster", {
    talosVersion: config.require("talosVersion"),
    kubernetesVersion: config.require("kubernetesVersion"),
    talosconfig: config.requireSecret("talosconfig"),
    backup: config.requireObject("backup"),
  });`;

/** Creates a source for `npm install` and returns its argument. */
const sources = {
  package: async (dir: string) => {
    const argv = ["pack", "--silent", "--ignore-scripts", "--pack-destination", dir];
    const { stdout } = await execa("npm", argv, { cwd: projectRoot() });
    return join(dir, stdout.trim());
  },
  "git URL": async (dir: string) => {
    const clone = join(dir, "clone.git");
    await execa("git", ["clone", "--quiet", "--bare", projectRoot(), clone]);
    const { stdout } = await execa("git", ["rev-parse", "HEAD"], { cwd: projectRoot() });
    return `git+file://${clone}#${stdout.trim()}`;
  },
};

describe("a user's own Pulumi project", () => {
  for (const { source, sdk } of [
    { source: "package", sdk: "3.52.0" },
    { source: "git URL", sdk: "latest" },
  ] as const) {
    it(`adopts and removes a cluster, installed from a ${source} with @pulumi/pulumi ${sdk}`, async () => {
      const dir = realpathSync(mkdtempSync(join(tmpdir(), "own-project-")));
      const project = join(dir, "project");
      mkdirSync(project);
      const runtime = "runtime:\n  name: nodejs\n  options:\n    typescript: false\n";
      writeFileSync(join(project, "Pulumi.yaml"), `name: own\n${runtime}`);
      writeFileSync(join(project, "package.json"), '{ "name": "own", "main": "index.js" }');
      writeFileSync(join(project, "index.js"), program);
      const packages = [await sources[source](dir), `@pulumi/pulumi@${sdk}`];
      await execa("npm", ["install", "--allow-git=all", "--no-audit", "--no-fund", ...packages], {
        cwd: project,
      });
      const installed = join(project, "node_modules", "pulumi-talos-upgrade");
      // With a second copy of the SDK, programs of the Automation API would upgrade nothing and report success.
      assert.ok(!existsSync(join(installed, "node_modules", "@pulumi")));

      const fixture = await openFixture({ engine: { program: project } });
      try {
        await fixture.openStack("dev");
        const up = ["up", "--yes", "--skip-preview"];
        assert.match(succeed(await fixture.engine.run("dev", ...up)).output, /2 created/);
        // The resource and the package are removed in one commit.
        writeFileSync(join(project, "index.js"), "");
        rmSync(installed, { recursive: true });
        assert.match(succeed(await fixture.engine.run("dev", ...up)).output, /1 deleted/);
      } finally {
        fixture.close();
        removeDirectory(dir);
      }
    });
  }
});
