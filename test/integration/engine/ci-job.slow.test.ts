import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { removeDirectory } from "../../support/remove-directory";
import { runProgram } from "../../unit/cli/run-program";
import { makeProgram, openEngine, succeed } from "./support/engine";
import { mutationsOf, openFixture, secretsOf, type Fixture } from "./support/fixture";
import { recipient } from "../../unit/components/support/schedule-arguments";

const source = `
const { stackSettings } = require("pulumi-talos-upgrade");
const { ClusterUpgrade } = require("pulumi-talos-upgrade/components");
new ClusterUpgrade("cluster", stackSettings());
`;

describe("engine: a CI job without a backup location, with credentials from clusterStack", function () {
  const root = join(projectRoot(), "scratch", "ci-job", randomBytes(6).toString("hex"));
  const program = join(root, "program");
  const settings = { clusterStack: "organization/other/provisioning", backup: {} };
  const upgrade = { ...settings, kubernetesVersion: "1.35.1" };
  let fixture: Fixture;

  before(async () => {
    const environment = { CI: "true" };
    fixture = await openFixture({ engine: { program: makeProgram(program, source), environment } });
    const secret = `require("@pulumi/pulumi").secret(${JSON.stringify(fixture.simulator.talosconfig)})`;
    const provisioning = await openEngine({
      directory: fixture.engine.directory,
      program: makeProgram(join(root, "provisioning"), `exports.talosconfig = ${secret};`),
    });
    await provisioning.init("provisioning");
    provisioning.configure("provisioning", {});
    succeed(await provisioning.runPlain("provisioning", "up", "--yes", "--skip-preview"));
    await fixture.engine.init("dev");
  });

  after(() => {
    fixture.close();
    removeDirectory(root);
  });

  async function cli(...words: readonly string[]) {
    const file = "Pulumi.dev.yaml";
    copyFileSync(join(fixture.engine.directory, "config", file), join(program, file));
    const env = fixture.engine.environment as Record<string, string>;
    const result = await runProgram({ cwd: program, env }, ...words, "--stack", "dev");
    for (const secret of secretsOf(fixture)) assert.ok(!result.stdout.includes(secret));
    return result;
  }

  it("runs up while nothing is pending", async () => {
    fixture.configure(settings);
    await fixture.succeeds("up");
  });

  it("previews an upgrade with a warning, but refuses to plan or run it", async () => {
    fixture.configure(upgrade);
    const saved = join(root, "plan.json");
    const { output } = await fixture.succeeds(`preview --save-plan ${saved}`);
    assert.match(output, /warning: .*backup\.directory/);
    const { exitCode, stdout } = await cli("plan", "--markdown");
    assert.equal(exitCode, 1, stdout);
    assert.match(stdout, /backup-location-needed/);
    for (const command of ["up", `up --yes --plan ${saved}`])
      assert.match(await fixture.fails(command), /backup\.directory[^]*INPUTS_WRONG/);
    assert.deepEqual(mutationsOf(fixture), []);
    assert.ok(!existsSync(join(program, "talos-backups")));
  });

  it("reports the upgrade once it has a location and a key", async () => {
    const since = new Date().toISOString();
    const backup = fixture.settings["backup"] as object;
    fixture.configure({ ...upgrade, backup });
    assert.match(await fixture.fails("preview"), /backup-key-needed/);
    fixture.configure({
      ...upgrade,
      backup: { ...backup, encryption: { recipients: [recipient] } },
    });
    await fixture.succeeds("up");
    assert.match((await cli("report", "--markdown", "--since", since)).stdout, /^### ✅/);
    const { stdout } = await cli("report", "--prometheus");
    assert.match(stdout, /^talos_upgrade_backup_timestamp_seconds\{project="other",stack="dev"/m);
  });
});
