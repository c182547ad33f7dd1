import assert from "node:assert/strict";
import { imagePatch } from "../../../../../../provider/model/configuration-patch";
import { PortError, type Ports } from "../../../../../../provider/ports";
import { errorLines } from "../../../../../../provider/run/cluster/control-plane/component-containers";
import { runUpgrade } from "../../../../../../provider/run/run";
import { imageVersion } from "../../../../../../simulator/cluster/compatibility";
import { injectConfiguration } from "../../../../../../simulator/cluster/defects/configuration-defects";
import { withField } from "../../../../../../simulator/cluster/machine-configuration/layout";
import { controlPlanesOf } from "../../../../../../simulator/cluster/nodes";
import { patchImages } from "../../../../../../simulator/in-process/talosctl/patch";
import { assertRuns } from "../../../../../simulation/assertions";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { allowing } from "../../../../../support/request-builder";

const gate = "SizeMemoryBackedVolumes";

/** A cluster whose component exits on Kubernetes 1.35. A run alone, without the preview, does not notice the gate. */
function brokenCluster(section: string, controlPlanes: number) {
  const simulation = simulate({
    sim: { controlPlanes, workers: 1 },
    request: {
      talosVersion: undefined,
      allow: allowing("control-plane-downtime"),
      rollbackOnFailure: false,
    },
  });
  const { sim } = simulation;
  injectConfiguration(sim, controlPlanesOf(sim), (yaml) =>
    withField(yaml, ["cluster", section, "extraArgs"], { "feature-gates": `${gate}=true` }),
  );
  return simulation;
}

async function failure(simulation: Simulation, change = (ports: Ports): Ports => ports) {
  const { upgrade, ports } = simulation.start();
  const result = await simulation.settle(runUpgrade({ ...upgrade, ports: change(ports) }));
  assert.equal(result.kind, "failed");
  const quotes = ports.reporter.lines.filter(({ text }) => text.includes(gate));
  return { error: result.error, quotes };
}

function versionsOf({ sim }: Simulation, component: string): (string | undefined)[] {
  return controlPlanesOf(sim).map(({ machineConfig }) =>
    imageVersion(new RegExp(`\\S+/${component}:\\S+`).exec(machineConfig)?.[0] ?? ""),
  );
}

/** Does what the printed talosctl commands do. */
function paste({ sim, clock }: Simulation, message: string): void {
  for (const [command, address] of message.matchAll(/talosctl patch machineconfig -n (\S+) .*/g)) {
    const node = controlPlanesOf(sim).find((each) => each.address === address) ?? assert.fail();
    for (const [, patch = ""] of command.matchAll(/--patch '(.*?)'/g))
      patchImages(sim, node, patch);
  }
  clock.advance(120_000);
}

describe("a control-plane component that does not start on its new version", () => {
  for (const [component, section, controlPlanes] of [
    ["kube-apiserver", "apiServer", 1],
    ["kube-controller-manager", "controllerManager", 3],
    ["kube-scheduler", "scheduler", 1],
  ] as const) {
    it(`stops at the first of ${controlPlanes} nodes, and the advice leads out: ${component}`, async () => {
      const simulation = brokenCluster(section, controlPlanes);
      const { sim } = simulation;
      const { error, quotes } = await failure(simulation);
      assert.equal(error.code, "COMPONENT_NOT_READY");
      assert.equal(error.values["component"], component);
      assert.deepEqual(
        versionsOf(simulation, component),
        ["1.35.1", "1.34.1", "1.34.1"].slice(0, controlPlanes),
      );
      // Warnings and errors are stored and sent.
      assert.deepEqual(
        quotes.map(({ kind }) => kind),
        ["info"],
      );
      assert.ok(!error.message.includes(gate));

      paste(simulation, error.message);
      assert.ok(controlPlanesOf(sim).every((node) => node.staticPods.get(component)?.isReady));
      injectConfiguration(sim, controlPlanesOf(sim), (yaml) => yaml.replace(gate, "Other"));
      const retry = await simulation.start().run();
      assert.ifError(retry.kind === "failed" ? retry.error : undefined);
      assertRuns(sim, { talosVersion: "1.12.0", kubernetesVersion: "1.35.1" });
    });
  }

  it("does not wait for timeouts.verifySeconds if an API server keeps crashing", async () => {
    const simulation = brokenCluster("apiServer", 3);
    const started = simulation.clock.now();
    const { error } = await failure(simulation);
    assert.equal(error.code, "COMPONENT_NOT_READY");
    assert.ok(simulation.clock.now() - started < simulation.request.timeouts.verifyMs);
  });

  it("continues if an API server exits once and then runs", async () => {
    const simulation = simulate({ request: { talosVersion: undefined } });
    const { upgrade, ports } = simulation.start();
    let exits = 0;
    const containers: Ports["talos"]["containers"] = async (node) =>
      (await ports.talos.containers(node)).map((container) =>
        container.image.endsWith("apiserver:v1.35.1") && exits++ === 0
          ? { ...container, state: "exited" }
          : container,
      );
    const talos = { ...ports.talos, containers };
    const result = await simulation.settle(runUpgrade({ ...upgrade, ports: { ...ports, talos } }));
    assert.deepEqual([result.kind, exits > 0], ["done", true]);
  });

  // A real machine needed more than the five minutes of talosctl and another two (test/e2e/real/machine.test.ts).
  it("continues if the components are only slow", async () => {
    const simulation = simulate({
      sim: { controlPlanes: 1, workers: 1, durations: { staticPodRestart: 9 * 60_000 } },
      request: { talosVersion: undefined, allow: allowing("control-plane-downtime") },
    });
    const result = await simulation.start().run();
    assert.ifError(result.kind === "failed" ? result.error : undefined);
    assertRuns(simulation.sim, { talosVersion: "1.12.0", kubernetesVersion: "1.35.1" });
  });

  it("prints the command even if the node serves no logs", async () => {
    const simulation = brokenCluster("apiServer", 3);
    const refuse = () => Promise.reject(new PortError({ kind: "unsupported", message: "no" }));
    const { error, quotes } = await failure(simulation, (ports) => ({
      ...ports,
      talos: { ...ports.talos, containers: refuse, containerLog: refuse },
    }));
    assert.deepEqual([error.code, quotes], ["COMPONENT_NOT_READY", []]);
    assert.match(error.message, /config set kubernetesVersion 1\.34\.1/);
    assert.deepEqual(versionsOf(simulation, "kube-apiserver"), ["1.35.1", "1.34.1", "1.34.1"]);
  });

  it("patches the component's own document where the node has one", () => {
    const facts = { images: {}, settings: [], installsExtensions: false, shape: "" };
    const configuration = { ...facts, documentKinds: ["KubeAPIServerConfig"] };
    assert.deepEqual(imagePatch({ configuration }, "kube-apiserver", "a:v1"), {
      apiVersion: "v1alpha1",
      kind: "KubeAPIServerConfig",
      image: "a:v1",
    });
  });
});

describe("errorLines", () => {
  const log = (...lines: readonly string[]) =>
    lines.map((line) => `2026-01-01T00:00:00.1Z stderr F ${line}\n`).join("");

  it("returns the last distinct errors", () => {
    const lines = ["a", "b", "c", "d", "d"].map((text) => `E0101 00:00:00.1 1 x.go:1] ${text}`);
    assert.deepEqual(errorLines(log(...lines, "I0101 00:00:00.1 1 x.go:1] e")), ["b", "c", "d"]);
    assert.deepEqual(errorLines(log("Error: unknown flag: --x", "Usage:")), [
      "Error: unknown flag: --x",
    ]);
  });

  it("returns the last lines of a log without errors, and no control characters", () => {
    assert.deepEqual(errorLines(log("exec \u001b[2Jformat")), ["exec  [2Jformat"]);
  });

  it("redacts secrets", () => {
    const [line = ""] = errorLines(log("Error: cannot reach https://admin:hunter22@etcd.lan"));
    assert.ok(line.includes("etcd.lan") && !line.includes("hunter22"), line);
  });
});
