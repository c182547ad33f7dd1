import assert from "node:assert/strict";
import { mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { manifestText } from "../../../provider/backup/manifest";
import { allCommands } from "../../../cli/all-commands";
import { kubernetesLeases } from "../../../provider/adapters/kubernetes/kubernetes-leases";
import { holderEndedAnnotation } from "../../../provider/lease/lease";
import { systemClock } from "../../../provider/adapters/system/clock";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { findTalosctl } from "../../../scripts/find-tools";
import { tempDirectory } from "../../support/temp-directory";
import { type StoredSnapshot, storeSnapshot } from "./backup/restore/stored-snapshot";
import { buildCopy } from "./rehearse/build-copy";
import { buildReport } from "./report/build-report";
import { runProgram } from "./run-program";

/** A colour, a window title, CR, C1, a bidirectional override, and a line of its own. */
const hostile = "HOSTILE\u001b[31m\u001b]0;title\u0007\r\u009b2J\u202e\nFORGED";

/** A command line, in which `%` stands for the hostile text, and its exit code. */
type Case = readonly [line: string, exitCode: number];

/** Run in a project whose selected stack points to the cluster. */
const outcomes: readonly Case[] = [
  ["init", 0],
  ["patch --talosconfig sandbox/talosconfig --node 10.5.0.2 --json", 0],
  ["versions --offline --json", 2],
  ["versions --offline --write patch", 0],
  ["path --from 1.12.0/1.34.1 --to 1.12.0/1.34.1", 0],
  ["path --from 1.12.0/1.34.1 --to 1.13.0/1.34.1 --json", 2],
  ["plan", 0],
  ["plan --kubernetes 1.35.1 --json", 2],
  ["plan --kubernetes 1.20.0", 1],
  ["rehearse", 0],
  ["status --json", 0],
  ["status --kubernetes 1.35.1", 2],
  ["status --kubernetes 1.20.0 --json", 1],
  ["report unfinished.json", 2],
  ["report", 1],
  ["backup --json", 0],
  ["list-backups --json", 0],
  ["verify-backup missing.snapshot --json", 1],
  ["restore-help stored/demo-1.snapshot --other-cluster", 0],
  ["read-backup stored/demo-1.snapshot --output copy", 0],
  ["export-talosconfig --output exported", 0],
  ["stop", 0],
  ["unlock", 0],
  ["completion bash", 0],
];

/** The text comes from a file. */
const fromFiles: readonly Case[] = [
  ["report report.json", 0],
  ["report report.json --json", 0],
  ["rehearse --from cluster.json --runs 1", 2],
  ["rehearse --from cluster.json --runs 1 --json", 2],
  ["list-backups stored", 0],
  ["list-backups stored --json", 0],
  ["verify-backup %.snapshot", 0],
  ["status --talosconfig talosconfig", 1],
];

/** The text is the Lease's holder, which has recorded that it was terminated. The order matters. */
const fromCluster: readonly Case[] = [
  ["status", 0],
  ["status --json", 0],
  ["status --watch", 1],
  ["status --watch --json", 1],
  ["stop", 0],
  ["unlock", 1],
  ["pause --reason %", 0],
  ["resume", 0],
];

const fromCommandLine = allCommands.map(({ name }): Case => [`${name} --%`, 1]);

const tooLarge = [
  "plan --stack-file huge",
  "plan --matrix huge",
  "plan --profile huge",
  "path --from 1.12.0/1.34.1 --to 1.13.0/1.34.1 --matrix huge",
  "status --talosconfig huge",
  "status --kubeconfig huge",
  "backup --config huge",
  "verify-backup stored/demo-1.snapshot --identity huge",
  "read-backup huge",
  "rehearse --from huge",
  "report huge",
  "report /dev/zero",
];

describe("every command", () => {
  const directory = tempDirectory();
  const write = (name: string, content: string | Uint8Array): void => {
    writeFileSync(join(directory, name), content, { mode: 0o700 });
  };
  let simulator: Simulator;
  let stored: StoredSnapshot;
  let talosctl: string;

  before(async () => {
    const sim = { controlPlanes: 3, workers: 0, workloads: [] };
    simulator = await startSimulator({ directory: join(directory, "sandbox"), sim });
    stored = await storeSnapshot();
    talosctl = await findTalosctl("1.13.0");
    writeProject();
    writeInputs();
  });

  after(() => {
    simulator.stop();
    stored.remove();
  });

  function writeProject(): void {
    const settings = {
      "infra:talosVersion": { value: "1.12.0" },
      "infra:kubernetesVersion": { value: "1.34.1" },
      "infra:talosconfigPath": { value: simulator.talosconfigPath },
    };
    write("Pulumi.yaml", "name: infra\n");
    write(
      "Pulumi.prod.yaml",
      "config:\n  infra:talosVersion: 1.12.0\n  infra:kubernetesVersion: 1.34.1\n",
    );
    mkdirSync(join(directory, "bin"));
    write(
      "bin/pulumi",
      `#!/bin/sh\n[ "$2" = export ] && exec echo '{"deployment":{}}'\n[ "$1" = config ] && echo '${JSON.stringify(settings)}' || echo prod\n`,
    );
  }

  function writeInputs(): void {
    const report = buildReport();
    const copy = buildCopy();
    const cluster = { ...stored.manifest.cluster, name: hostile };
    const quoted = JSON.stringify(hostile).slice(1, -1);
    write("unfinished.json", JSON.stringify({ ...report, runs: report.runs.slice(0, 1) }));
    write("report.json", JSON.stringify(report).replace(/production|w-1|checkout/g, quoted));
    write("cluster.json", JSON.stringify(copy).replace(/production|checkout/g, quoted));
    mkdirSync(join(directory, "stored"));
    write("stored/demo-1.snapshot", stored.file);
    write("stored/demo-1.manifest.json", manifestText({ ...stored.manifest, cluster }));
    write(`${hostile}.snapshot`, stored.file);
    write("talosconfig", JSON.stringify({ context: hostile, contexts: { a: {}, b: {} } }));
    write("huge", "");
    truncateSync(join(directory, "huge"), 200_000_000);
  }

  function run(line: string) {
    const env = {
      PATH: [join(directory, "bin"), process.env["PATH"]].join(delimiter),
      HOME: directory,
      XDG_CACHE_HOME: directory,
      TALOSCONFIG: "",
      PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
      PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl,
    };
    const words = line.split(" ").map((word) => word.replace("%", hostile));
    return runProgram({ cwd: directory, env }, ...words);
  }

  async function check([line, expected]: Case): Promise<string> {
    const { exitCode, stdout, stderr } = await run(line);
    const output = `${stdout}\n${stderr}`;
    assert.equal(exitCode, expected, output);
    if (line.includes("--json")) assert.equal(typeof JSON.parse(stdout), "object");
    assert.doesNotMatch(output, /[^\P{Cc}\n\t]|\p{Bidi_Control}|^FORGED/mu);
    return output;
  }

  function itEscapes(cases: readonly Case[]): void {
    for (const each of cases) {
      it(each[0], async () => {
        assert.match(await check(each), /HOSTILE/);
      });
    }
  }

  it("has a case for each exit code in its help, and no other", () => {
    const cases = [...outcomes, ...fromFiles, ...fromCluster, ...fromCommandLine];
    for (const { name, exitCodes = "" } of allCommands) {
      const tested = cases.flatMap(([line, code]) => (line.split(" ")[0] === name ? code : []));
      assert.deepEqual(new Set(tested), new Set(exitCodes.match(/\b\d\b/g)?.map(Number)), name);
    }
  });

  describe("uses the selected stack and exits as its help says:", () => {
    for (const each of outcomes) it(each[0], async () => void (await check(each)));
  });

  describe("escapes untrusted text from a file:", () => {
    itEscapes(fromFiles);
  });

  describe("escapes untrusted text from its command line:", () => {
    itEscapes(fromCommandLine);
  });

  describe("refuses a file above its limit:", () => {
    for (const line of tooLarge) {
      it(line, async () => {
        const output = await check([line, 1]);
        assert.match(output, /limit of \d+ MiB/);
        assert.doesNotMatch(output, /COMMAND_BROKE/);
      });
    }
  });

  describe("escapes untrusted text from the cluster:", () => {
    before(async () => {
      const now = systemClock.now();
      await kubernetesLeases(simulator.kubeconfig, { clock: systemClock }).create({
        ...{ namespace: "kube-system", name: "pulumi-talos-upgrade", holder: hostile },
        ...{ durationMs: 120_000, acquiredAt: now, renewedAt: now, transitions: 0 },
        annotations: { [holderEndedAnnotation]: hostile },
      });
    });

    itEscapes(fromCluster);
  });
});
