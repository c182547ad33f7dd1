import assert from "node:assert/strict";
import type { Hazard } from "../../provider/model/request";
import { watchInvariants } from "../../simulator/invariants";
import type { TalosctlFault } from "../../simulator/in-process/talosctl-port";
import type { TalosctlCommand } from "../../simulator/cluster/fault";
import { sample } from "../support/sample";
import { assertDone, assertNoViolation, assertRuns, assertSettled } from "./assertions";
import { simulate } from "./simulate";
import { allowing, withoutSurge } from "../support/request-builder";

describe("upgrades that need a hazard", () => {
  const schematicId = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba";
  const none: readonly Hazard[] = [];

  async function run(options: Parameters<typeof simulate>[0], checker = {}) {
    const simulation = simulate(options);
    const watch = watchInvariants(simulation.sim, checker);
    const engine = simulation.start();
    const result = await engine.run();
    assertDone(result);
    watch.finish();
    assertNoViolation(simulation.sim);
    await assertSettled(simulation);
    return { ...simulation, engine, result };
  }

  it("changing only the schematic is a hop, verified by the booted schematic", async () => {
    const sim = {
      talosVersion: "1.13.0",
      kubernetesVersion: "1.35.1",
      schematic: { id: "a".repeat(64), factory: "factory.talos.dev", extensions: [] },
    };
    const done = await run({ sim, request: { schematicId, allow: allowing(...none) } });
    for (const node of done.sim.nodes.values()) {
      assert.equal(node.running.schematicId, schematicId);
      assert.equal(node.running.talosVersion, "1.13.0");
      assert.equal(node.bootCount, 2);
    }
    assert.ok(done.result.changed.some((line) => line.includes(`schematic ${"a".repeat(64)} → `)));
  });

  for (const [from, to] of [
    ["1.13.0", "1.12.11"],
    ["1.12.11", "1.11.6"],
    ["1.13.9", "1.13.0"],
  ] as const) {
    it(`Talos is downgraded from ${from} to ${to} if allowed`, async () => {
      const done = await run(
        {
          sim: { talosVersion: from, kubernetesVersion: "1.34.1" },
          request: {
            talosVersion: to,
            kubernetesVersion: "1.34.1",
            allow: allowing("downgrade"),
          },
        },
        { talosMayGoBack: true },
      );
      assertRuns(done.sim, { talosVersion: to, kubernetesVersion: "1.34.1" });
    });
  }

  it("Talos skips a minor if allowed", async () => {
    const done = await run(
      {
        sim: { talosVersion: "1.11.6", kubernetesVersion: "1.34.1" },
        request: {
          talosVersion: "1.13.0",
          kubernetesVersion: "1.34.1",
          allow: allowing("skip-talos-minor"),
        },
      },
      { talosMinorsPerUpgrade: 2 },
    );
    assertRuns(done.sim, { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" });
  });

  it("pods covered by a PDB are deleted at the deadline, with a warning, if allowed", async () => {
    const web = { namespace: "default", name: "web", replicas: 2, minAvailable: 2 };
    const options = {
      sim: { kubernetesVersion: "1.35.1", workloads: [web] },
      request: { ...withoutSurge, allow: allowing("force-drain:default/web") },
    };
    const { result, engine } = await run(options, { forcedBudgets: ["default/web"] });
    const noted = result.changed.filter((line) => /^pods deleted from .* default\/web-/.test(line));
    assert.ok(noted.length > 0, result.changed.join("\n"));
    const warned = engine.ports.reporter.lines.filter(
      ({ kind, text }) => kind === "warn" && /: deleting pod default\/web-/.test(text),
    );
    assert.ok(warned.length > 0);
  });

  it("a damaged backup is reported and the run continues, if allowed", async () => {
    const simulation = simulate({ request: { allow: allowing("unproven-backup") } });
    const checker = watchInvariants(simulation.sim, { backupMayBeDamaged: true });
    const engine = simulation.start({
      talosctlFault: (name) => (name === "etcd-snapshot" ? "damages-file" : undefined),
    });
    const result = await engine.run();
    assertDone(result);
    checker.finish();
    assertNoViolation(simulation.sim);
    assert.ok(result.changed.some((line) => /etcd snapshot .* was not verified/.test(line)));
    assert.match(result.backup?.problem ?? "", /checksum/);
  });
});

const commands: readonly TalosctlCommand[] = ["upgrade", "upgrade-k8s"];
const faults: readonly TalosctlFault[] = ["fails-after-success", "hangs-after-success"];

describe("a talosctl that misbehaves", () => {
  for (const command of commands) {
    for (const fault of faults) {
      for (const [from, to] of sample(command === "upgrade" ? 2 : 1, [
        ["1.12.0", "1.13.0"],
        ["1.13.0", "1.13.9"],
      ] as const)) {
        it(`${command} ${fault} from ${from}: ${command === "upgrade" ? "the observed state decides" : "the next run applies the manifests"}`, async () => {
          const { sim, start, clock, ...simulation } = simulate({
            sim: { seed: 5, talosVersion: from },
            request: { talosVersion: to },
          });
          const checker = watchInvariants(sim);
          const engine = start({ talosctlFault: (name) => (name === command ? fault : undefined) });
          const result = await engine.run();
          // A hanging talosctl costs minutes per node, not the whole deadline of half an hour.
          assert.ok(clock.now() < 3_600_000, `took ${clock.now()} ms`);
          if (command === "upgrade") assertDone(result);
          else {
            assert.ok(result.kind === "failed");
            assert.equal(result.error.code, "KUBERNETES_NOT_UPGRADED");
            assert.doesNotMatch(result.error.message, /rollout undo/);
            assertDone(await start().run());
          }
          checker.finish();
          assertNoViolation(sim);
          assertRuns(sim, { talosVersion: to, kubernetesVersion: "1.35.1" });
          await assertSettled({ sim, start, clock, ...simulation });
        });
      }
    }
  }
});
