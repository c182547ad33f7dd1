import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { changeFactory } from "../../../../simulator/cluster/factory/releases";
import { type Simulator, startSimulator } from "../../../../simulator/start-simulator";
import type { SurveyAsJson } from "../../../../cli/versions/survey-json";
import { levels } from "../../../../cli/versions/targets";
import { approximately } from "../../../../provider/plan/lines/estimate";
import { tempDirectory } from "../../../support/temp-directory";
import { runProgram } from "../run-program";
import { advisory } from "./run-command";

describe("versions, on a cluster", () => {
  let directory: string;
  let simulator: Simulator;
  const file = "Pulumi.dev.yaml";
  const put = (name: string, text: string): void => writeFileSync(join(directory, name), text);
  const stackFile = (): string => readFileSync(join(directory, file), "utf8");
  const access = "config:\n  p:talosconfigPath: sandbox/talosconfig\n";

  const run = (...args: readonly string[]) => {
    const env = {
      PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
      XDG_CACHE_HOME: join(directory, "cache"),
    };
    return runProgram({ cwd: directory, env }, ...args, "--stack-file", file, "--json");
  };
  const versions = async (...args: readonly string[]) => {
    const { exitCode, stdout } = await run("versions", ...args);
    return { exitCode, ...(JSON.parse(stdout) as SurveyAsJson) };
  };

  before(async () => {
    directory = tempDirectory();
    const sim = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
    simulator = await startSimulator({ directory: join(directory, "sandbox"), sim });
    changeFactory(simulator.sim, { published: ["1.12.90", "1.13.90"] });
    put("Pulumi.yaml", "name: p\nruntime: nodejs\n");
  });

  after(() => {
    simulator.stop();
  });

  afterEach("has not changed the cluster", () => {
    assert.ok(simulator.sim.log.every(({ isMutation }) => !isMutation));
  });

  it("agrees with plan on every row that it writes", async () => {
    put(file, `${access}  p:talosVersion: latest\n  p:workers: { soakSeconds: 600 }\n`);
    assert.equal((await versions()).exitCode, 2);
    for (const level of levels) {
      const { exitCode, written, patch, ...rows } = await versions("--write", level);
      assert.deepEqual([exitCode, written?.changed, patch?.talos], [0, true, "1.12.90"]);
      const row = { patch, ...rows }[level];
      assert.ok(row);
      const { plan, hops, refusals } = JSON.parse((await run("plan")).stdout) as {
        plan: string[];
        hops: { nodes: string[] }[];
        refusals: { code: string }[];
      };
      assert.deepEqual(
        [hops.length, hops.flatMap(({ nodes }) => nodes).length, refusals.length],
        [row.hops, row.reboots, row.refusals.length],
      );
      assert.ok(plan[0]?.includes(`${approximately(row.seconds * 1000)}: `), plan[0]);
      assert.ok(plan[0]?.includes(`→ ${row.talos}`) && plan[0].includes(`→ ${row.kubernetes}`));
    }
  });

  it("lists only the advisories that the machine configuration meets", async () => {
    const blocker = { to: "1.13.x", severity: "blocker" };
    const advisories = [
      advisory("met", { ...blocker, when: { path: "machine.type", value: "worker" } }),
      advisory("not-met", { ...blocker, when: { path: "machine.absent" } }),
    ];
    put("matrix.json", JSON.stringify({ advisories }));
    put(file, `${access}  p:supportMatrix: matrix.json\n`);
    const { patch, minor, advisories: found } = await versions();
    assert.deepEqual([patch?.verdict, minor?.verdict], ["pending", "refused"]);
    assert.deepEqual(
      found.filter(({ code }) => code.endsWith("met")).map(({ levels, nodes }) => [levels, nodes]),
      [
        [
          ["minor", "newest"],
          ["demo-worker-1", "demo-worker-2"],
        ],
      ],
    );
  });

  it("names the hazard that overrides a blocking advisory, until it is allowed", async () => {
    const fields = { to: "1.12.x", severity: "blocker", hazard: "manual-step" };
    put("matrix.json", JSON.stringify({ advisories: [advisory("liftable", fields)] }));
    put(file, `${access}  p:supportMatrix: matrix.json\n`);
    const { patch } = await versions();
    assert.deepEqual([patch?.verdict, patch?.needsAllow], ["refused", ["manual-step"]]);
    for (const [entry, verdict] of [
      ["manual-step", "pending"],
      [`manual-step@${patch?.talos ?? ""}`, "pending"],
      ["manual-step@1.13.90", "refused"],
    ] as const)
      assert.equal((await versions("--allow", entry)).patch?.verdict, verdict, entry);
  });

  it("writes only the version that upgradeType uses", async () => {
    const text = `${access}  p:upgradeType: os\n  p:talosVersion: v1.12.0\n`;
    put(file, text);
    await versions("--write", "patch");
    assert.equal(stackFile(), text.replace("1.12.0", "1.12.90"));
  });

  it("adds config to a stack file that has none", async () => {
    put(file, "# new\n");
    await versions("--write", "patch", "--talosconfig", simulator.talosconfigPath);
    assert.match(stackFile(), /^# new\nconfig:\n {2}p:talosVersion: "1\.12\.90"\n/);
  });

  it("writes nothing for a row without a pair", async () => {
    const entry = { minor: "1.12", latest: "1.12.12", etcd: "3.6", upgradeApi: "legacy" };
    const ranges = {
      hosts: { from: "1.10", to: "1.13" },
      kubernetes: { from: "1.30", to: "1.33" },
    };
    put(
      "matrix.json",
      JSON.stringify({ talos: [{ ...entry, ...ranges, installers: ["factory"] }] }),
    );
    put(file, access);
    const { exitCode, refusals } = await versions("--write", "patch", "--matrix", "matrix.json");
    assert.deepEqual([exitCode, refusals[0]?.code, stackFile()], [1, "PLAN_REFUSED", access]);
  });

  it("lists upgrades for a secret version, but does not overwrite it", async () => {
    const text = `${access}  p:kubernetesVersion: { secure: "v1:a" }\n`;
    put(file, text);
    assert.equal((await versions()).exitCode, 2);
    const { exitCode, refusals } = await versions("--write", "patch");
    assert.deepEqual([exitCode, refusals[0]?.code, stackFile()], [1, "STACK_FILE_UNUSABLE", text]);
  });
});
