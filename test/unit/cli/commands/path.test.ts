import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { pathCommand } from "../../../../cli/commands/path";
import type { PathSummaryJson } from "../../../../cli/path/path-summary";
import { assertLike } from "../../../support/assert-like";
import { tempDirectory } from "../../../support/temp-directory";

const directory = tempDirectory();

const run = (line: string) =>
  executeCommandLine(
    ["path", ...line.split(" ")],
    { commands: [pathCommand], version: "1.2.3" },
    plainTerminal(directory),
  );

async function runJson(line: string): Promise<PathSummaryJson & { readonly exitCode: number }> {
  const { exitCode, stdout } = await run(`${line} --json`);
  return { exitCode, ...(JSON.parse(stdout) as PathSummaryJson) };
}

const pairsOf = ({ hops }: PathSummaryJson) =>
  hops.map(({ talos, kubernetes }) => `${talos}/${kubernetes}`);

const minorOf = (version: string | undefined) => Number(version?.split(".")[1]);

describe("path", () => {
  it("lists each advisory under its hop, and marks those that depend on the cluster", async () => {
    const line = "--from 1.13.9/1.35.1 --to 1.14.1/1.36.1 --allow etcd-minor-crossing";
    const { advisories, exitCode } = await runJson(line);
    const found = advisories.map((each) => `${each.hop} ${each.code} ${String(each.conditional)}`);
    assert.equal(exitCode, 2);
    assert.ok(found.includes("2 etcd-flag-denied true"), found.join());
    assert.ok(found.includes("2 etcd-metrics-port-moved false"), found.join());
    const { stdout } = await run(line);
    assert.match(stdout, /^2\. Talos[^]*^ {3}may apply: blocker etcd-flag-denied$/m);
    assert.match(stdout, /^ {3}note etcd-metrics-port-moved$/m);
    for (const { source } of advisories) assert.ok(stdout.includes(source), source);
  });

  it("warns of Talos 1.13.3", async () => {
    const { advisories } = await runJson("--from 1.13.0/1.35.1 --to 1.13.3/1.35.1");
    assert.deepEqual(
      advisories.map(({ code }) => code),
      ["scheduler-config-integer"],
    );
  });

  it("exits with 1 for a blocker that applies to every cluster, unless its hazard is allowed", async () => {
    const texts = { message: "It hangs.", remedy: "Restart it.", source: "https://example.org/1" };
    const advisory = {
      code: "hangs",
      to: "*",
      severity: "blocker",
      hazard: "manual-step",
      ...texts,
    };
    writeFileSync(join(directory, "blocker.json"), JSON.stringify({ advisories: [advisory] }));
    const line = "--from 1.11.6/1.34.1 --to 1.13.0/1.34.1 --matrix blocker.json";
    const blocked = await runJson(line);
    assert.equal(blocked.exitCode, 1);
    assert.deepEqual(
      blocked.advisories.filter(({ conditional }) => !conditional),
      [{ code: "hangs", severity: "blocker", hop: 1, conditional: false, ...texts }],
    );
    assert.equal((await runJson(`${line} --allow manual-step`)).exitCode, 2);
  });

  it("prints the path and exits with 2", async () => {
    assert.deepEqual(await run("--from 1.11.6/v1.34.0 --to v1.12.0/1.34.1 --nodes 3+2"), {
      exitCode: 2,
      stdout: `Talos 1.11.6 with Kubernetes 1.34.0 → Talos 1.12.0 with Kubernetes 1.34.1
on 3 control-plane nodes and 2 workers

1. Kubernetes 1.34.0 → 1.34.1
   the requested version
2. Talos 1.11.6 → 1.12.0
   the requested version

2 hops, 5 reboots, ~22 min: Kubernetes 1.34.0 → 1.34.1, Talos 1.11.6 → 1.12.0
`,
      stderr: "",
    });
  });

  it("upgrades one component by one minor per hop", async () => {
    const result = await runJson("--from 1.9.5/1.30.4 --to 1.13.0/1.36.1");
    assert.equal(result.exitCode, 2);
    assert.deepEqual([result.hazards, result.refusals], [[], []]);
    assert.deepEqual(
      [pairsOf(result)[0], pairsOf(result).at(-1)],
      ["1.9.5/1.30.4", "1.13.0/1.36.1"],
    );
    result.hops.slice(1).forEach(({ talos, kubernetes, reason }, index) => {
      const before = result.hops[index];
      const moved = [
        minorOf(talos) - minorOf(before?.talos),
        minorOf(kubernetes) - minorOf(before?.kubernetes),
      ];
      assert.deepEqual(moved.toSorted(), [0, 1]);
      assert.equal(Number(talos !== before?.talos) + Number(kubernetes !== before?.kubernetes), 1);
      assert.match(reason, /\S/);
    });
  });

  it("exits with 0 if there is nothing to do", async () => {
    assertLike(await run("--from 1.13.0/1.35.1 --to 1.13.0/1.35.1"), {
      exitCode: 0,
      stdout: "Nothing to do … Talos 1.13.0 … Kubernetes 1.35.1.\n",
      stderr: "",
    });
    const result = await runJson("--from 1.13.0/1.35.1 --to 1.13.0/1.35.1");
    assert.equal(result.exitCode, 0);
    assert.deepEqual(pairsOf(result), ["1.13.0/1.35.1"]);
  });

  it("exits with 1 for a hazard, and with 2 once it is allowed", async () => {
    const line = "--from 1.12.0/1.34.1 --to 1.13.0/1.34.1 --nodes 1";
    const { exitCode, stdout, stderr } = await run(line);
    assert.equal(exitCode, 1);
    assert.match(stdout, /\n {3}hazard control-plane-downtime: /);
    assert.match(stderr, /^Refused\.\n\[CONTROL_PLANE_DOWNTIME\] /);
    assert.match(stderr, /\nOn this command line: --allow control-plane-downtime\n$/);
    const allowed = await run(`${line} --allow control-plane-downtime`);
    assert.deepEqual([allowed.exitCode, allowed.stderr], [2, ""]);
  });

  it("suggests the nearest versions if the request is unreachable", async () => {
    const line = "--from 1.13.0/1.35.1 --to 1.13.0/1.34.1";
    const { exitCode, stdout, stderr } = await run(line);
    assert.deepEqual([exitCode, stdout], [1, ""]);
    assert.match(
      stderr,
      /\nNearest: Talos 1\.13\.0, Kubernetes 1\.35\.1\. Use: --to 1\.13\.0\/1\.35\.1\n/,
    );
    const { refusals } = await runJson(line);
    assert.deepEqual(
      refusals.map(({ code, nearest }) => [code, nearest]),
      [["KUBERNETES_DOWNGRADE", { talos: "1.13.0", kubernetes: "1.35.1" }]],
    );
  });

  it("takes entries of the support matrix from a file", async () => {
    writeFileSync(
      join(directory, "matrix.yaml"),
      `talos:
  - minor: 1.99
    latest: 1.99.3
    hosts: { from: 1.13, to: 1.100 }
    kubernetes: { from: 1.33, to: 1.99 }
    etcd: 3.6
    upgradeApi: lifecycle
    installers: [factory]
`,
    );
    const line = "--from 1.99.0/1.35.1 --to 1.99.3/1.35.1";
    assert.equal((await run(line)).exitCode, 1);
    const { exitCode, stdout, stderr } = await run(`${line} --matrix matrix.yaml`);
    assert.deepEqual([exitCode, stderr], [2, ""]);
    assert.match(stdout, /\n1\. Talos 1\.99\.0 → 1\.99\.3\n/);
  });

  it("reports an unusable matrix file", async () => {
    const { exitCode, stderr } = await run(
      "--from 1.12.0/1.34.1 --to 1.13.0/1.35.1 --matrix no.yaml",
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /no\.yaml: .*no such file/);
    assert.match(stderr, /Code: SUPPORT_MATRIX_UNUSABLE\n$/);
  });

  it("reports all validation errors at once", async () => {
    const { exitCode, stdout, stderr } = await run("--from 1.12/1.34.1 --nodes 0 --allow luck,x");
    assert.deepEqual([exitCode, stdout], [1, ""]);
    const flags = stderr.split("\n").flatMap((text) => /^ {2}(--\S+)/.exec(text)?.[1] ?? []);
    assert.deepEqual(flags, ["--from", "--to", "--nodes", "--allow", "--allow"]);
  });

  it("keeps the JSON shape on failure", async () => {
    const result = await runJson("--from 1.12/1.34.1 --to 1.13.0/1.35.1");
    assert.equal(result.exitCode, 1);
    assert.deepEqual([result.hops, result.hazards], [[], []]);
    assert.deepEqual(
      result.refusals.map(({ code, nearest }) => [code, nearest]),
      [["COMMAND_LINE_WRONG", null]],
    );
  });
});
