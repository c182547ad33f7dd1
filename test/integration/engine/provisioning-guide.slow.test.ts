import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import { codeBlock } from "../../support/code-blocks";
import { tempDirectory } from "../../support/temp-directory";
import { makeProgram, openEngine, succeed } from "./support/engine";
import { type Fixture, mutationsOf, openFixture, runningOn } from "./support/fixture";

const guide = (heading: string, language: string): string =>
  codeBlock(join(projectRoot(), "docs/languages.md"), heading, language);
const heading = "With a provisioning stack";

// provisioning.slow.test.ts has the other side: a provisioning program that uses runningVersions.
describe("engine: the guide for a provisioning stack", function () {
  // Each test continues where the previous one ended.
  this.bail(true);
  let fixture: Fixture;
  let directory: string;

  async function shell(commands: string): Promise<string> {
    const env = { ...fixture.engine.environment, PULUMI_SKIP_CONFIRMATIONS: "true" };
    const options = { cwd: directory, env, all: true, stdin: "ignore" } as const;
    return (await execa("sh", ["-ec", commands], options)).all;
  }
  const stackFile = (): string => readFileSync(join(directory, "Pulumi.dev.yaml"), "utf8");

  before(async () => {
    directory = makeProgram(tempDirectory(), "");
    rmSync(join(directory, "index.js"));
    writeFileSync(join(directory, "package.json"), '{ "main": "index.ts" }');
    writeFileSync(join(directory, "Pulumi.yaml"), "name: upgrades\nruntime: nodejs\n");
    writeFileSync(join(directory, "index.ts"), guide(heading, "typescript"));
    mkdirSync(join(directory, "node_modules/.bin"));
    const cli = `#!/bin/sh\nexec node "${projectRoot()}/dist/cli/pulumi-talos-upgrade.js" "$@"\n`;
    writeFileSync(join(directory, "node_modules/.bin/pulumi-talos-upgrade"), cli, { mode: 0o755 });
    fixture = await openFixture({
      sim: { talosVersion: "1.13.0", controlPlanes: 3, workers: 0 },
      engine: { program: directory, environment: { PULUMI_NODEJS_TRANSPILE_ONLY: "true" } },
    });

    const source = `
      exports.talosconfig = require("@pulumi/pulumi").secret(${JSON.stringify(fixture.simulator.talosconfig)});
      exports.talosVersion = "v1.13.0";`;
    const program = makeProgram(join(fixture.engine.directory, "infra"), source);
    writeFileSync(join(program, "Pulumi.yaml"), "name: infra\nruntime: nodejs\n");
    const infra = await openEngine({ directory: fixture.engine.directory, program });
    await infra.init("production");
    succeed(await infra.run("production", "up", "--yes", "--skip-preview"));
    await shell("pulumi stack init dev");
  });

  after(() => {
    fixture.close();
  });

  it("records the cluster without copying its credentials, even with --secret", async () => {
    await shell(guide(heading, "sh"));
    await shell("npx --no-install pulumi-talos-upgrade init --secret");
    assert.match(stackFile(), /^ {2}upgrade:talosVersion: 1\.13\.0$/m);
    assert.doesNotMatch(stackFile(), /talosconfig/);
    assert.deepEqual(mutationsOf(fixture), []);
  });

  it("warns of the other stack in the preview, upgrades, and then has nothing to say", async () => {
    const preview = await shell(guide("Upgrade", "sh"));
    assert.match(
      preview,
      /warning: .*infra\/production.*runningVersions.*\(stored-configurations\)/,
    );
    await shell("pulumi up --skip-preview");
    assert.ok(runningOn(fixture).every((line) => line.includes(" 1.13.4 ")));
    assert.doesNotMatch(await shell("pulumi preview --expect-no-changes"), /infra\/production/);
  });
});
