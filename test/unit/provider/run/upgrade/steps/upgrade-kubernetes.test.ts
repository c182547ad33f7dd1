import assert from "node:assert/strict";
import { PortError, type Talosctl } from "../../../../../../provider/ports";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { upgradeKubernetes } from "../../../../../../provider/run/upgrade/steps/upgrade-kubernetes";
import { injectConfiguration } from "../../../../../../simulator/cluster/defects/configuration-defects";
import { withField } from "../../../../../../simulator/cluster/machine-configuration/layout";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import { rowsOf } from "../../../../../support/rows-of";
import { mutations } from "../../../../../simulation/assertions";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { backup, perform } from "./perform";
import { injectDefect } from "../../../../../../simulator/cluster/defects/inject-defect";
import { manifestsTimeoutMs } from "../../../../../../provider/run/upgrade/manifests/apply-manifests";

type Upgrade = Talosctl["upgradeKubernetes"];

/** Runs the step with a modified talosctl. Returns its error, its output and how often talosctl applied the manifests. */
async function performWith(
  simulation: Simulation,
  change: (upgrade: Upgrade, run: RunState) => Upgrade = (upgrade) => upgrade,
  before: (run: RunState) => void = () => undefined,
  check?: Upgrade,
) {
  const engine = simulation.start();
  const run = await engine.begin();
  run.progress.backup = backup;
  before(run);
  const { talosctl } = run.ports;
  const changed = change((...given) => talosctl.upgradeKubernetes(...given), run);
  let tries = 0;
  const upgrade: Upgrade = (...given) => {
    if (given[0].isDryRun) return (check ?? talosctl.upgradeKubernetes.bind(talosctl))(...given);
    tries += 1;
    return changed(...given);
  };
  const ports = { ...run.ports, talosctl: { ...talosctl, upgradeKubernetes: upgrade } };
  const performed = perform(simulation, { ...run, ports }, upgradeKubernetes);
  const error = await performed.then(
    () => "",
    (thrown: unknown) => (thrown instanceof Error ? thrown.message : String(thrown)),
  );
  return { error, tries, lines: engine.ports.reporter.lines, timings: run.progress.timings.all };
}

const secret = "c2VjcmV0";
const failed = buildCommandResult({
  exitCode: 1,
  stdout: `+  token-secret: ${secret}`,
  stderr: 'unsupported upgrade path 1.34->1.35 (from "1.34.1" to "1.35.1")',
  durationMs: 1_000,
});
const interrupted = buildCommandResult({ exitCode: 1, signal: "SIGINT", durationMs: 1_000 });
const stop = { cause: "cancelled", reason: "the user cancelled it" } as const;

describe("step upgrade-kubernetes", () => {
  it("upgrades every component but no kubelet, and reports only talosctl's progress", async () => {
    const simulation = simulate();
    const { error, lines } = await performWith(simulation);
    assert.equal(error, "");
    const { snapshot } = await simulation.start().begin();
    for (const { components, kubeletVersion } of snapshot.nodes) {
      assert.ok(components.every(({ version }) => version === "1.35.1"));
      assert.equal(kubeletVersion, "1.34.1");
    }
    assert.ok(lines.some(({ text }) => text === "Kubernetes: upgrading manifests"));
    assert.ok(!lines.some(({ text }) => text.startsWith("Kubernetes: waiting for")));
  });

  it("times a full upgrade for later estimates, but not a resumed one", async () => {
    const onlyKubernetes = { request: { talosVersion: undefined } };
    assert.equal((await performWith(simulate(onlyKubernetes))).timings.length, 1);
    // The hop lacks its kubelets.
    assert.equal((await performWith(simulate())).timings.length, 0);
    const simulation = simulate(onlyKubernetes);
    const breakOff =
      (upgrade: Upgrade): Upgrade =>
      (command, options) => {
        const ending = new AbortController();
        const onLine = (line: string) => {
          if (line.startsWith('updating "kube-scheduler"')) ending.abort();
        };
        return upgrade(command, { ...options, signal: ending.signal, onLine });
      };
    assert.match((await performWith(simulation, breakOff)).error, /KUBERNETES_NOT_UPGRADED/);
    const { error, timings } = await performWith(simulation);
    assert.deepEqual({ error, timings }, { error: "", timings: [] });
  });

  it("times out after an hour, two minutes per node in large clusters, or the configured time", async () => {
    const { request } = await simulate().start().begin();
    const hour = 3_600_000;
    assert.equal(manifestsTimeoutMs(request, 30), hour);
    assert.equal(manifestsTimeoutMs(request, 500), 1_000 * 60_000);
    const timeouts = { ...request.timeouts, kubernetesMs: 5_000 };
    assert.equal(manifestsTimeoutMs({ ...request, timeouts }, 500), 5_000);
  });

  it("runs on one control-plane node, with the version, the user's images and no pruning", async () => {
    const simulation = simulate();
    const { sim } = simulation;
    const image = (yaml: string) =>
      withField(yaml, ["machine", "kubelet", "image"], "harbor.lan/k8s/kubelet:v1.34.1");
    injectConfiguration(sim, [...sim.nodes.values()], image);
    const commands: unknown[] = [];
    await performWith(simulation, () => (command) => {
      commands.push(command);
      return Promise.resolve(failed);
    });
    const images = { kubelet: "harbor.lan/k8s/kubelet" };
    const versions = { from: "1.34.1", to: "1.35.1" };
    assert.deepEqual(commands.slice(0, 1), [
      { node: "10.5.0.2", ...versions, prune: false, images, skipsKubelets: true },
    ]);
  });

  for (const [title, before, error] of [
    ["this run's backup", (run) => (run.progress.backup = undefined), /BACKUP_MISSING/],
    [
      "a healthy etcd",
      (_run, { sim }) => void armFault(sim, { kind: "etcd-learner", node: "demo-control-plane-2" }),
      /Code: QUORUM_AT_RISK$/,
    ],
    [
      "permission to continue",
      ({ stopping }) => {
        stopping.requestStop(stop);
      },
      /before Kubernetes was changed[^]*Code: RUN_STOPPED$/,
    ],
  ] as readonly (readonly [string, (run: RunState, simulation: Simulation) => unknown, RegExp])[]) {
    it(`touches nothing without ${title}`, async () => {
      const simulation = simulate();
      const result = await performWith(simulation, undefined, (run) => before(run, simulation));
      assert.match(result.error, error);
      assert.equal(result.tries, 0);
      assert.deepEqual(mutations(simulation.sim), []);
    });
  }

  // How each attempt ends: with success, with a failure after the upgrade, or with a failure at an output line.
  const tries = rowsOf(`
    success                                                    |
    failure, success                                           |
    failure, failure, failure                                  | manifests
    updating manifests, success                                |
    discovered, updating kube-proxy, success                   |
    updating manifests, updating manifests, updating manifests | manifests
  `);
  for (const [ends = "", missing = ""] of tries) {
    const outcome = missing === "" ? "reaches the version" : `gives up without ${missing}`;
    it(`reruns talosctl, and ${outcome}: ${ends}`, async () => {
      const script = ends.split(", ");
      let count = 0;
      const result = await performWith(simulate(), (upgrade) => async (command, options) => {
        const end = script[count++] ?? assert.fail("it was run once more");
        const ending = new AbortController();
        const onLine = (line: string): void => {
          options.onLine?.(line);
          if (line.startsWith(end)) ending.abort();
        };
        const signal = end === "success" ? options.signal : ending.signal;
        const done = await upgrade(command, { ...options, ...(signal && { signal }), onLine });
        return end === "success" ? done : { ...failed, stderr: "connection reset" };
      });
      const error = new RegExp(`connection reset[^]*${missing}[^]*NOT_UPGRADED$`);
      assert.match(result.error, missing === "" ? /^$/ : error);
      assert.equal(result.tries, script.length);
    });
  }

  const unstarted = new PortError({ kind: "other", message: "talosctl could not be started" });
  for (const [title, upgrade, error] of [
    [
      "reports talosctl's error and what is missing, but never a manifest",
      () => Promise.resolve(failed),
      /unsupported upgrade path 1\.34->1\.35[^]*manifests[^]*Code: KUBERNETES_NOT_UPGRADED$/,
    ],
    [
      "does not trust exit code 0",
      () => Promise.resolve({ ...failed, exitCode: 0, stderr: "" }),
      /code 0[^]*Code: KUBERNETES_NOT_UPGRADED$/,
    ],
    [
      "reports the stop if talosctl was interrupted",
      ({ stopping }) => {
        stopping.requestStop(stop);
        return Promise.resolve(interrupted);
      },
      /Kubernetes to 1\.35\.1.*interrupted[^]*Code: RUN_STOPPED$/,
    ],
    [
      "reports why talosctl could not be started",
      () => Promise.reject(unstarted),
      /talosctl could not be started/,
    ],
  ] as readonly (readonly [string, (run: RunState) => ReturnType<Upgrade>, RegExp])[]) {
    it(title, async () => {
      const result = await performWith(simulate(), (_upgrade, run) => () => upgrade(run));
      assert.match(result.error, error);
      assert.ok(!result.error.includes(secret));
    });
  }

  for (const [title, isStopped, error] of [
    ["waits for an API that is still down when talosctl fails", false, /^$/],
    ["stops on request while it waits for the API", true, /Code: RUN_STOPPED$/],
  ] as const) {
    it(title, async () => {
      const simulation = simulate();
      let hasFailed = false;
      const result = await performWith(simulation, (upgrade, run) => async (...given) => {
        const done = await upgrade(...given);
        if (hasFailed) return done;
        hasFailed = true;
        const clear = armFault(simulation.sim, { kind: "kubernetes-api-away" });
        void run.ports.clock.sleep(150_000).then(() => {
          if (isStopped) run.stopping.requestStop(stop);
          else clear();
        });
        return { ...failed, stderr: "connection refused" };
      });
      assert.match(result.error, error);
    });
  }

  it("lets a long-running talosctl finish", async () => {
    const simulation = simulate({ sim: { controlPlanes: 3, workers: 12 } });
    const exits: unknown[] = [];
    await performWith(simulation, (upgrade) => async (command, options) => {
      const result = await upgrade(command, options);
      exits.push([result.exitCode, options.signal?.aborted]);
      return result;
    });
    assert.deepEqual(exits, [[0, false]]);
    assert.ok(simulation.clock.now() > 300_000, String(simulation.clock.now()));
  });

  it("changes nothing if talosctl's checks fail", async () => {
    const simulation = simulate();
    const { error } = await performWith(simulation, undefined, undefined, () =>
      Promise.resolve(failed),
    );
    assert.match(error, /unsupported upgrade path[^]*KUBERNETES_NOT_UPGRADED$/);
    assert.ok(simulation.sim.log.every(({ action }) => action !== "apply-configuration"));
  });

  it("configures kube-proxy first, so that talosctl applies no stale manifest", async () => {
    const simulation = simulate();
    injectDefect(simulation.sim, { kind: "stale-proxy-manifest" });
    const { error, tries } = await performWith(simulation);
    assert.deepEqual({ error, tries }, { error: "", tries: 1 });
  });

  it("runs talosctl again if it has exited with 0 before the manifests, after a trial", async () => {
    let calls = 0;
    const silentOnce =
      (upgrade: Upgrade): Upgrade =>
      (...given) => {
        calls += 1;
        return calls === 1
          ? Promise.resolve(buildCommandResult({ exitCode: 0 }))
          : upgrade(...given);
      };
    const { error, tries } = await performWith(
      simulate({ request: { rollbackOnFailure: true } }),
      silentOnce,
    );
    assert.deepEqual({ error, tries }, { error: "", tries: 2 });
  });

  it("terminates a talosctl that hangs, and runs it again", async () => {
    let hasHung = false;
    const simulation = simulate();
    const { error } = await performWith(simulation, (upgrade) => async (command, options) => {
      const result = await upgrade(command, options);
      if (hasHung) return result;
      hasHung = true;
      await new Promise((resolve) => options.signal?.addEventListener("abort", resolve));
      return interrupted;
    });
    assert.equal(error, "");
    assert.ok(simulation.clock.now() < 1_800_000, String(simulation.clock.now()));
  });
});
