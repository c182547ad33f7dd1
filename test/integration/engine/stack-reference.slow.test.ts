import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findTalosctl } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { type Engine, openEngine, succeed } from "./support/engine";
import { openFixture, runningOn, secretsOf, type Fixture } from "./support/fixture";

const clusterStack = "organization/talos-provisioning/provisioning";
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
    provisioning = await openEngine({
      directory: dir,
      program: join(projectRoot(), "stacks", "provisioning"),
    });
    await provisioning.init("provisioning");
    const { sim, talosconfigPath, kubeconfigPath } = fixture.simulator;
    provisioning.configure("provisioning", {
      profile,
      talosconfigPath,
      kubeconfigPath,
      talosctl: await findTalosctl("1.12.0"),
      machines: [...sim.nodes.values()].map(({ name, address, role, running }) => ({
        name,
        address,
        role,
        installer: running.image.replace(/:[^:/]*$/, ""),
      })),
    });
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

  it("does not treat a requested version as already running", async () => {
    const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", clusterStack };
    fixture.configure(request);
    const { output } = await fixture.succeeds("preview");
    assert.match(output, /1 to update/);
    assert.doesNotMatch(output, /still declares/);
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

  it("warns while that stack still declares older versions than live", async () => {
    const { output } = await fixture.succeeds("preview --expect-no-changes");
    assert.match(output, /warning: The stack .*provisioning still declares Talos 1\.12\.0, older/);
    assert.match(
      output,
      /warning: The stack .*provisioning still declares Kubernetes 1\.34\.1, older/,
    );
  });

  it("lets that stack run again without reverting anything", async () => {
    const upgraded = ["demo-control-plane-1 1.13.0 1.35.1", "demo-worker-1 1.13.0 1.35.1"];
    assert.deepEqual(runningOn(fixture), upgraded);
    const boots = [...fixture.simulator.sim.nodes.values()].map(({ bootId }) => bootId);
    succeed(await provisioning.run("provisioning", "up", "--yes", "--skip-preview"));
    const { output } = await fixture.succeeds("preview --expect-no-changes");
    assert.doesNotMatch(output, /still declares/);
    assert.deepEqual(runningOn(fixture), upgraded);
    assert.deepEqual(
      [...fixture.simulator.sim.nodes.values()].map(({ bootId }) => bootId),
      boots,
    );
  });
});
