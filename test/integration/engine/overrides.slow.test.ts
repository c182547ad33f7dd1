import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { succeed } from "./support/engine";
import { openFixture, runningOn, type Fixture } from "./support/fixture";
import { rollbackCommandsIn } from "../../simulation/runner/config-commands";

describe("engine: three schematics and one pinned node", () => {
  let fixture: Fixture;
  const kernelArgument = "console=ttyS7";
  const schematic = (extension: string, extraKernelArgs: readonly string[] = []) => {
    const names = ["iscsi-tools", "util-linux-tools", extension];
    const officialExtensions = names.map((name) => `siderolabs/${name}`);
    return { customization: { extraKernelArgs, systemExtensions: { officialExtensions } } };
  };
  const overrides = [
    {
      nodeSelector: "kubernetes.io/hostname=demo-worker-1",
      schematic: schematic("amd-ucode", [kernelArgument]),
    },
    { nodes: ["demo-worker-2"], schematic: schematic("qemu-guest-agent") },
    { nodes: ["demo-worker-3"], talosVersion: "1.11.6" },
  ];

  before(async () => {
    const sim = { workers: 3, talosVersion: "1.11.6", kubernetesVersion: "1.34.1" };
    fixture = await openFixture({ sim });
    await fixture.openStack("dev");
    await fixture.engine.setSecret("dev", "overrides", JSON.stringify(overrides));
    fixture.configure({ talosVersion: "1.13.0" });
  });

  after(() => fixture.close());

  it("go through two hops, keep the schematics secret, and leave nothing pending", async () => {
    const preview = await fixture.succeeds("preview --diff");
    assert.match(preview.output, /hop 2 of 2/);
    assert.match(preview.output, /\[demo-worker-1 .*overrides\[0\]/);
    assert.match(preview.output, /overrides\[2\] .*1\.11\.6.*demo-worker-3/);
    const up = await fixture.succeeds("up");
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.0 1.34.1",
      "demo-worker-1 1.13.0 1.34.1",
      "demo-worker-2 1.13.0 1.34.1",
      "demo-worker-3 1.11.6 1.34.1",
    ]);
    const { nodes, log } = fixture.simulator.sim;
    const systems = [...nodes.values()].map(({ running }) => running);
    assert.equal(new Set(systems.map(({ schematicId }) => schematicId)).size, 3);
    assert.deepEqual(
      systems.map(
        ({ extensions }) => extensions.find(({ name }) => !/-tools$/.test(name))?.name ?? "",
      ),
      ["", "amd-ucode", "qemu-guest-agent", ""],
    );
    assert.ok(!log.some(({ action, node }) => action === "down" && node === "demo-worker-3"));
    await fixture.succeeds("refresh --yes --expect-no-changes");
    await fixture.succeeds("preview --expect-no-changes");
    const texts = { preview: preview.output, up: up.output, state: fixture.engine.state("dev") };
    for (const [name, text] of Object.entries(texts))
      assert.doesNotMatch(text, new RegExp(kernelArgument), name);
  });
});

describe("engine: a worker that comes back without its GPU", () => {
  let fixture: Fixture;

  before(async () => {
    fixture = await openFixture({
      sim: { workers: 2, talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
    });
    await fixture.openStack("dev");
  });

  after(() => fixture.close());

  it("is rolled back, and the commands in the error take the other nodes back", async () => {
    const talosVersion = "1.13.9";
    injectDefect(fixture.simulator.sim, {
      kind: "gpu-not-found",
      node: "demo-worker-1",
      talosVersion,
    });
    fixture.configure({ talosVersion, timeouts: { recoverySeconds: 10 } });
    const output = await fixture.fails("up");
    assert.match(output, /Code: ROLLED_BACK/);
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.9 1.35.1",
      "demo-worker-1 1.13.0 1.35.1",
      "demo-worker-2 1.13.0 1.35.1",
    ]);
    const commands = rollbackCommandsIn(output) ?? assert.fail(output);
    for (const command of commands.split(" && ")) {
      const [, ...argv] = command.split(" ").map((word) => word.replace(/^'(.*)'$/, "$1"));
      succeed(await fixture.engine.run("dev", ...argv));
    }
    await fixture.succeeds("up");
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.0 1.35.1",
      "demo-worker-1 1.13.0 1.35.1",
      "demo-worker-2 1.13.0 1.35.1",
    ]);
    await fixture.succeeds("preview --expect-no-changes");
  });
});
