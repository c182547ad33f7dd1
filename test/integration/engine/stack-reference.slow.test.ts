import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withForeignClient } from "../../support/credentials";
import { type Engine, makeProgram, openEngine, succeed } from "./support/engine";
import { openFixture, secretsOf, type Fixture } from "./support/fixture";

const clusterStack = "organization/other/provisioning";
const profileText = `# The cluster that we all share.
talos:
  version: v1.12.0   # bumped by the upgrade
  kubernetes_version: "1.34.1"
`;

describe("engine: a cluster that another stack provisions", function () {
  let fixture: Fixture;
  let provisioning: Engine;
  let profile: string;

  before(async () => {
    fixture = await openFixture();
    const { directory: dir } = fixture.engine;
    profile = join(dir, "profile.yaml");
    writeFileSync(profile, profileText);
    const { talosconfigPath, kubeconfigPath } = fixture.simulator;
    const source = `
      const read = (path) => require("node:fs").readFileSync(path, "utf8");
      const { secret } = require("@pulumi/pulumi");
      exports.talosconfig = secret(read(${JSON.stringify(talosconfigPath)}));
      exports.kubeconfig = secret(read(${JSON.stringify(kubeconfigPath)}));
      [exports.talosVersion, exports.kubernetesVersion] = read(${JSON.stringify(profile)}).match(/1\\.[\\d.]+/g);
    `;
    const program = makeProgram(join(dir, "provisioning"), source);
    provisioning = await openEngine({ directory: dir, program });
    await provisioning.init("provisioning");
    provisioning.configure("provisioning", {});
    succeed(await provisioning.run("provisioning", "up", "--yes", "--skip-preview"));
    await fixture.engine.init("dev");
    fixture.configure({ clusterStack });
  });

  after(() => {
    fixture.close();
  });

  it("reads its credentials from that stack's outputs, which stay secret", async () => {
    const { output } = await fixture.succeeds("up --yes");
    const state = fixture.engine.state("dev");
    for (const secret of secretsOf(fixture)) {
      assert.ok(!state.includes(secret) && !output.includes(secret), "a secret was leaked");
    }
    assert.ok(state.includes("demo-control-plane-1"));
  });

  it("reports a missing output", async () => {
    const settings = {
      ...fixture.settings,
      clusterStack,
      clusterStackOutputs: { talosconfig: "x" },
    };
    fixture.engine.configure("dev", settings);
    const output = await fixture.fails("preview");
    assert.match(output, /The stack .*provisioning has no output "x" with a talosconfig/);
  });

  it("warns in the preview of an upgrade that the stack declares older versions", async () => {
    const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", clusterStack };
    fixture.configure(request);
    const { output } = await fixture.succeeds("preview");
    assert.match(output, /1 to update/);
    assert.match(
      output,
      /warning: .*provisioning declares Talos 1\.12\.0 and Kubernetes 1\.34\.1.*runningVersions/,
    );
  });

  it("upgrades, and writes the versions into the profile that both stacks share", async () => {
    const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", profile, clusterStack };
    fixture.configure(request);
    await fixture.succeeds("up");
    assert.equal(
      readFileSync(profile, "utf8"),
      profileText.replace("v1.12.0", "v1.13.0").replace("1.34.1", "1.35.1"),
    );
  });

  it("does not warn of that once the upgrade is done", async () => {
    const { output } = await fixture.succeeds("preview --expect-no-changes");
    assert.doesNotMatch(output, /stored-configurations/);
  });

  it("uses the kubeconfig from Talos once the cluster rejects that stack's, and says so", async () => {
    const { kubeconfigPath } = fixture.simulator;
    writeFileSync(kubeconfigPath, await withForeignClient(readFileSync(kubeconfigPath, "utf8")));
    succeed(await provisioning.run("provisioning", "up", "--yes", "--skip-preview"));
    const { output } = await fixture.succeeds("up");
    assert.match(output, /kubeconfig-rejected/);
    assert.match(output, /organization\/other\/provisioning.*"kubeconfig"/);
  });
});
