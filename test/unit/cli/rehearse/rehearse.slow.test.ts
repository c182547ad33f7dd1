import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterCopy } from "../../../../cli/rehearse/cluster-copy";
import type { RehearsalAsJson } from "../../../../cli/rehearse/rehearsal-json";
import { planRuns } from "../../../../cli/rehearse/scenarios";
import { simulate } from "../../../../cli/rehearse/simulate";
import { fileLimits } from "../../../../provider/ports/file-limits";
import { type Simulator, startSimulator } from "../../../../simulator/start-simulator";
import { findTalosctl } from "../../../../scripts/find-tools";
import { tempDirectory } from "../../../support/temp-directory";
import { runProgram } from "../run-program";
import { buildCopy } from "./build-copy";

const copy = buildCopy();
const web = { kind: "Deployment", namespace: "shop", name: "web" } as const;

describe("the command rehearse", () => {
  let directory: string;
  let env: Record<string, string> = {};

  beforeEach(() => {
    directory = tempDirectory();
  });

  const run = (...words: readonly string[]) => runProgram({ cwd: directory, env }, ...words);
  const page = (): string => readFileSync(join(directory, "upgrade-rehearsal.html"), "utf8");

  async function asJson(...flags: readonly string[]) {
    const { exitCode, stdout } = await run("rehearse", "--json", ...flags);
    const rehearsal = JSON.parse(stdout) as RehearsalAsJson;
    return { exitCode, ...rehearsal, codes: rehearsal.findings.map(({ code }) => code) };
  }

  /** Saves a cluster, and returns the flags that read it. */
  function saved(changes: Partial<ClusterCopy>): readonly string[] {
    writeFileSync(join(directory, "cluster.json"), JSON.stringify({ ...copy, ...changes }));
    return ["--from", "cluster.json"];
  }

  function withNodes(...names: readonly string[]): Partial<ClusterCopy> {
    return {
      // Older versions of Talos refuse to upgrade one of two etcd members.
      nodes: copy.nodes
        .filter(({ name }) => names.includes(name))
        .map((node) => ({ ...node, talosVersion: "1.13.0" })),
      plan: names.map((name) => `${name}: 1.13.0 → 1.13.4`),
      arguments: { ...copy.arguments, talosVersion: "1.13.4", allow: ["control-plane-downtime"] },
      workloads: [{ ...web, replicas: 2 }],
    };
  }

  describe("with a saved cluster", () => {
    it("reports order, pauses and each failure, and stores nothing but the page", async () => {
      const { exitCode, verdict, preflightChecked, upgrade, failures } = await asJson(...saved({}));
      assert.deepEqual([exitCode, verdict, preflightChecked], [2, "ready-with-warnings", false]);
      assert.deepEqual(upgrade?.order.slice(3), ["w-a", "w-b"]);
      assert.deepEqual(
        upgrade.pauses.map(({ workload, reason }) => `${workload}: ${reason}`),
        ["monitoring/prometheus-0: volume on w-b", "shop/checkout: one replica"],
      );
      assert.deepEqual(
        failures.map(({ nodes, code, losesQuorum }) => [nodes.join(), code, losesQuorum]),
        [
          ["cp-a", "NODE_NOT_BACK", false],
          ["w-a", "NODE_NOT_BACK", false],
          ["cp-a", "NODE_FELL_BACK", false],
          ["cp-a", "IMAGE_NOT_PULLED", false],
          ["w-a", "DRAIN_TIMED_OUT", false],
        ],
      );
      assert.doesNotMatch(JSON.stringify(failures), /NODE\b(?!_)|-n \d/);
      assert.deepEqual(readdirSync(directory).sort(), ["cluster.json", "upgrade-rehearsal.html"]);
    });

    it("reports every pause of many workloads, and a drain that one of them blocks", async () => {
      const workloads = Array.from({ length: 30 }, (_, index) => ({
        ...web,
        name: `web-${index}`,
        replicas: 1,
        pods: [{ node: index === 1 ? "w-a" : "w-b" }],
      }));
      const { upgrade, failures } = await asJson(...saved({ version: 2, workloads }));
      assert.equal(upgrade?.pauses.length, workloads.length);
      assert.deepEqual(
        [failures.at(-1)?.nodes, failures.at(-1)?.code],
        [["w-a"], "DRAIN_TIMED_OUT"],
      );
    });

    it("is blocked by a PDB that allows no eviction", async () => {
      const from = saved({ workloads: [{ ...web, replicas: 1, minAvailable: 1 }] });
      const { exitCode, stdout } = await run("rehearse", ...from);
      assert.equal(exitCode, 1);
      for (const output of [stdout, page()]) {
        assert.match(output, /Blocked[^]*shop\/web[^]*DRAIN_BLOCKED[^]*force-drain/);
        assert.doesNotMatch(output, /Duration|workload has downtime/);
      }
    });

    for (const nodes of [["cp-a"], ["cp-a", "w-a"], ["cp-a", "cp-b", "w-a"]]) {
      it(`says that the cluster is down if cp-a of ${nodes.join(", ")} stays down`, async () => {
        const { findings, failures, upgrade } = await asJson(...saved(withNodes(...nodes)));
        const lost = failures.filter(({ losesQuorum }) => losesQuorum);
        assert.deepEqual(
          lost.map(({ kind, role }) => [kind, role]),
          [["node-stays-down", "controlplane"]],
        );
        const risk = findings.find(({ code }) => code === "quorum-at-risk");
        assert.match(risk?.remedy ?? "", /restore-help/);
        assert.ok((upgrade?.apiDowntimeMs ?? 0) > 0);
        if (nodes.length === 1) assert.ok(upgrade?.pauses.some((p) => p.workload === "shop/web"));
      });
    }

    for (const [code, changes] of [
      ["simulation-not-run", { plan: copy.plan.slice(1) }],
      ["saved-cluster-unusable", { arguments: { talosVersion: "none" } }],
    ] as const) {
      it(`is blocked by ${code}`, async () => {
        const { exitCode, codes, upgrade } = await asJson(...saved(changes));
        assert.deepEqual([exitCode, codes[0], upgrade], [1, code, null]);
      });
    }

    it("refuses a file that is missing, invalid or too large, also in JSON", async () => {
      writeFileSync(join(directory, "invalid.json"), "{}");
      writeFileSync(join(directory, "large.json"), " ".repeat(fileLimits.savedCluster + 1));
      for (const name of ["missing.json", "invalid.json", "large.json"]) {
        const { exitCode, verdict, codes } = await asJson("--from", name);
        assert.deepEqual([exitCode, verdict, codes], [1, "blocked", ["saved-cluster-unusable"]]);
      }
    });

    it("takes the number of runs from --runs", async () => {
      const { exitCode, verdict, runs } = await asJson(...saved({ workloads: [] }), "--runs", "2");
      assert.deepEqual([exitCode, verdict, runs], [0, "ready", 2]);
    });

    it("prints the verdict even if the page cannot be written", async () => {
      const flags = [...saved({ workloads: [] }), "--runs", "1", "--page", "cluster.json/page"];
      const { exitCode, verdict, page: path } = await asJson(...flags);
      assert.deepEqual([exitCode, verdict, path], [0, "ready", null]);
    });

    it("does not let text from the file control the terminal or forge a line", async () => {
      const from = saved({ notSimulated: ["\u001B[31mx\nReady."] });
      const { stdout } = await run("rehearse", ...from, "--runs", "1");
      assert.match(stdout, /\\u001b\[31mx Ready\./);
    });

    it("keeps the finished runs when it is cancelled", async () => {
      const controller = new AbortController();
      const onProgress = (): void => {
        controller.abort();
      };
      const options = { onProgress, signal: controller.signal };
      const { results, interruption } = await simulate(copy, planRuns(copy, 1_000), options);
      assert.deepEqual([results.length > 0, interruption], [true, { kind: "cancelled" }]);
    });
  });

  describe("with a live cluster", () => {
    const home = tempDirectory();
    let simulator: Simulator;
    const target = (talos: string, kubernetes: string): readonly string[] => [
      ...["--talosconfig", simulator.talosconfigPath, "--talos", talos, "--kubernetes", kubernetes],
    ];

    before(async () => {
      const sim = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
      simulator = await startSimulator({ directory: home, sim });
      env = {
        PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
        PULUMI_TALOS_UPGRADE_TALOSCTL: await findTalosctl("1.13.0"),
      };
    });

    after(() => {
      env = {};
      simulator.stop();
    });

    it("is ready, with the estimate that plan prints", async () => {
      const flags = target("1.13.0", "1.34.1");
      const { exitCode, verdict, upgrade, codes } = await asJson(...flags, "--runs", "1");
      assert.deepEqual([exitCode, verdict], [0, "ready"], codes.join());
      const { durationMs = 0, planEstimateMs = 0 } = upgrade ?? {};
      const { stdout } = await run("plan", ...flags);
      const printedMs = 60_000 * Number(/reboots, ~(\d+) min/.exec(stdout)?.[1]);
      assert.ok(Math.abs(printedMs - Number(planEstimateMs)) < 60_000, stdout);
      assert.equal(durationMs, planEstimateMs);
    });

    it("is ready if nothing is pending, and replaces that page when the plan is refused", async () => {
      const idle = await run("rehearse", ...target("1.12.0", "1.34.1"));
      assert.deepEqual([idle.exitCode, /^Ready/.test(idle.stdout)], [0, true]);
      const { exitCode, verdict, codes } = await asJson(...target("1.12.0", "1.33.0"));
      assert.deepEqual([exitCode, verdict, codes], [1, "blocked", ["KUBERNETES_DOWNGRADE"]]);
      assert.match(page(), />Blocked/);
    });
  });
});
