import assert from "node:assert/strict";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import { PortError } from "../../../../../../provider/ports";
import { armFault } from "../../../../../../simulator/cluster/faults";
import {
  pullImage,
  requireImage,
  notPulled,
} from "../../../../../../provider/run/cluster/images/pull-image";
import { mutations } from "../../../../../simulation/assertions";
import { namesImage } from "../../../../../../provider/model/images";
import { buildCommandResult } from "../../../../../support/command-result-builder";

const deadlineMs = 1_800_000;

async function beginRoll(): Promise<{
  simulation: Simulation;
  run: RunState;
  change: UpgradeNode;
}> {
  const simulation = simulate({ sim: { kubernetesVersion: "1.35.1" } });
  const run = await simulation.start().begin();
  const [change] = pendingNodes(run, "upgrade-worker");
  assert.ok(change !== undefined);
  return { simulation, run, change };
}

/** The run with a node that cannot list its images. */
function withoutList(run: RunState): RunState {
  const systemImages = () =>
    Promise.reject(new PortError({ kind: "unsupported", message: "unknown method" }));
  return { ...run, ports: { ...run.ports, talos: { ...run.ports.talos, systemImages } } };
}

describe("pullImage", () => {
  it("checks that the node has the image, whatever talosctl's exit code", async () => {
    const scenarios = [
      { kind: "talosctl-exits-without-doing", outcome: /does not have the image$/ },
      { kind: "talosctl-fails-after-success", outcome: undefined },
    ] as const;
    for (const { kind, outcome } of scenarios) {
      const { simulation, run, change } = await beginRoll();
      armFault(simulation.sim, { kind, command: "image-pull" });
      const given = await simulation.settle(pullImage(run, change));
      if (outcome === undefined) assert.equal(given, undefined);
      else assert.match(given ?? "", outcome);
    }
  });

  it("trusts talosctl if the node cannot list its images", async () => {
    const { simulation, run, change } = await beginRoll();
    const given = await simulation.settle(pullImage(withoutList(run), change));
    assert.equal(given, undefined);
  });

  it("gives a slow retry the whole deadline", async () => {
    const { simulation, run, change } = await beginRoll();
    const { talosctl, clock } = run.ports;
    let attempts = 0;
    const pull: typeof talosctl.pullImage = async (node, image, options) => {
      attempts += 1;
      if (attempts === 1) {
        const stderr = "read: connection reset by peer";
        options.onLine?.(stderr);
        return buildCommandResult({ exitCode: 1, stderr });
      }
      await clock.sleep(deadlineMs / 2);
      return talosctl.pullImage(node, image, options);
    };
    const ports = { ...run.ports, talosctl: { ...talosctl, pullImage: pull } };
    const given = await simulation.settle(pullImage({ ...run, ports }, change));
    assert.equal(given, undefined);
  });

  it("ends a stalled pull at the deadline", async () => {
    const { simulation, run, change } = await beginRoll();
    armFault(simulation.sim, { kind: "pull-stalls", node: change.node });
    const started = simulation.clock.now();
    const request = { ...run.request, timeouts: { ...run.request.timeouts, nodeMs: 300_000 } };
    assert.notEqual(await simulation.settle(pullImage({ ...run, request }, change)), undefined);
    assert.ok(simulation.clock.now() - started < 330_000);
  });
});

describe("requireImage", () => {
  it("pulls the image only if the node does not have it", async () => {
    const { simulation, run, change } = await beginRoll();
    for (const expected of [1, 1]) {
      await simulation.settle(requireImage(run, change));
      const lines = mutations(simulation.sim);
      assert.equal(lines.length, expected);
      assert.match(lines[0] ?? "", /^demo-worker-1 pull-image system /);
    }
  });

  it("pulls the image if the node cannot list its images", async () => {
    const { simulation, run, change } = await beginRoll();
    await simulation.settle(requireImage(withoutList(run), change));
    assert.equal(mutations(simulation.sim).length, 1);
  });

  it("fails if the pull fails", async () => {
    const { simulation, run, change } = await beginRoll();
    armFault(simulation.sim, { kind: "image-missing", reference: change.image });
    await assert.rejects(
      simulation.settle(requireImage(run, change)),
      /demo-worker-1[^]*Code: IMAGE_NOT_PULLED$/,
    );
  });

  it("reports a node that has left the cluster", async () => {
    const { simulation, run, change } = await beginRoll();
    armFault(simulation.sim, { kind: "operator-removes-worker", node: change.node });
    await assert.rejects(
      simulation.settle(requireImage(run, change)),
      /demo-worker-1[^]*Code: NODE_LEFT_KUBERNETES$/,
    );
  });

  it("reports a stop request before or during the pull", async () => {
    const request = { cause: "cancelled", reason: "Pulumi was interrupted" } as const;
    const early = await beginRoll();
    early.run.stopping.requestStop(request);
    await assert.rejects(
      early.simulation.settle(requireImage(early.run, early.change)),
      /before demo-worker-1 got its image[^]*Code: RUN_STOPPED$/,
    );
    assert.deepEqual(mutations(early.simulation.sim), []);

    const { simulation, run, change } = await beginRoll();
    simulation.clock.after(100, () => {
      run.stopping.requestStop(request);
    });
    await assert.rejects(
      simulation.settle(requireImage(run, change)),
      /before demo-worker-1 had its image[^]*Code: RUN_STOPPED$/,
    );
  });
});

const digest = `sha256:${"0a".repeat(32)}`;

describe("namesImage", () => {
  it("matches by tag, or by digest if one was requested", () => {
    const image = "factory.talos.dev/metal-installer/376567:v1.13.9";
    assert.equal(namesImage([digest, image], image), true);
    assert.equal(namesImage([image], `${image}@${digest}`), false);
    const pinned = `factory.talos.dev/metal-installer/376567@${digest}`;
    assert.equal(namesImage([pinned], `${image}@${digest}`), true);
  });

  it("matches a short name with its default registry", () => {
    assert.equal(namesImage(["docker.io/mine/installer:v1"], "mine/installer:v1"), true);
  });

  it("does not match other images", () => {
    const image = "registry.local:5000/installer:v1.13.9";
    const others = [digest, "registry.local:5000/installer:v1.13.0", "ghcr.io/installer:v1.13.9"];
    assert.equal(namesImage(others, image), false);
    assert.equal(namesImage([], "no reference at all"), false);
  });
});

describe("notPulled", () => {
  it("quotes a reason once for all nodes that have it", () => {
    const failures = ["no such host", "no such host", "disk full"].map((reason, index) => {
      const pull = { node: `node-${index}`, address: `192.0.2.${index}`, image: "example.org/a:1" };
      return [pull, `${pull.address}: ${reason}`] as const;
    });
    assert.deepEqual(notPulled(failures).message.match(/no such host|disk full/g), [
      "no such host",
      "disk full",
    ]);
  });
});
