import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { z } from "zod";
import { startSimulator, type Simulator } from "../../../simulator/start-simulator";
import { tempDirectory } from "../../support/temp-directory";
import { refusal, runProgram, version } from "./run-program";

const root = tempDirectory();

/** Always unavailable, so that image checks have the same result on every machine. */
const registries = createServer((_request, response) => {
  response.writeHead(503).end();
});

function run(...args: readonly string[]) {
  const { port } = registries.address() as AddressInfo;
  const mirrors = ["factory.talos.dev", "ghcr.io", "registry.k8s.io"].map(
    (host) => `${host}=http://127.0.0.1:${String(port)}`,
  );
  const env = { PULUMI_TALOS_UPGRADE_MIRRORS: mirrors.join(","), CI: "true" };
  return runProgram({ cwd: root, env }, ...args);
}

const planSchema = z.strictObject({
  verdict: z.enum(["nothing", "pending", "refused"]),
  clusterUid: z.string().nullable(),
  plan: z.array(z.string()),
  hops: z.array(
    z.strictObject({
      kind: z.enum(["talos", "kubernetes"]),
      from: version,
      to: version,
      reason: z.string(),
      hazards: z.array(z.string()),
      nodes: z.array(z.string()),
    }),
  ),
  hazards: z.array(z.string()),
  gate: z.null(),
  held: z.array(z.unknown()),
  refusals: z.array(refusal),
  drift: z.array(z.strictObject({ node: z.string(), text: z.string() })),
  findings: z.array(
    z.strictObject({
      code: z.string(),
      severity: z.enum(["blocker", "warning", "note"]),
      node: z.string().nullable(),
      message: z.string(),
      remedy: z.string(),
    }),
  ),
});

describe("plan, on a cluster", () => {
  let simulator: Simulator;
  const request = (talos: string, kubernetes: string) => [
    "--talos",
    talos,
    "--kubernetes",
    kubernetes,
  ];

  before(async () => {
    await once(registries.listen(0, "127.0.0.1"), "listening");
    const directory = join(root, "sandbox");
    simulator = await startSimulator({
      directory,
      sim: { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
    });
  });

  after(() => {
    simulator.stop();
    registries.close();
  });

  afterEach("has changed nothing", () => {
    assert.deepEqual(
      simulator.sim.log.filter(({ isMutation }) => isMutation),
      [],
    );
  });

  const plan = (...args: readonly string[]) =>
    run("plan", "--talosconfig", simulator.talosconfigPath, ...args);

  it("prints a comment for a stack in CI, and refuses it without a backup location", async () => {
    const config = {
      talosconfigPath: simulator.talosconfigPath,
      talosVersion: "1.13.0",
      upgradeType: "os",
    };
    writeFileSync(join(root, "Pulumi.yaml"), "name: cluster\n");
    writeFileSync(join(root, "Pulumi.ci.yaml"), JSON.stringify({ config }));
    const { exitCode, stdout } = await run("plan", "--stack-file", "Pulumi.ci.yaml", "--markdown");
    assert.equal(exitCode, 1);
    assert.match(stdout, /^### ⛔[^<]*backup-location-needed[^]*1\.12\.0 → 1\.13\.0/);
  });

  it("shows what is pending, as a preview does", async () => {
    const { exitCode, stdout, stderr } = await plan(...request("1.13.0", "1.35.1"));
    assert.deepEqual([exitCode, stderr], [2, ""]);
    assert.equal(
      stdout.split("\n\n")[0],
      `2 hops, 5 reboots, ~27 min: Kubernetes 1.34.1 → 1.35.1, Talos 1.12.0 → 1.13.0
back up etcd before the first change
upgrade control-plane nodes one at a time, database primaries and the etcd leader last
hop 1 of 2: Kubernetes 1.34.1 → 1.35.1 with 1 kubelet (the requested version), ~11 min
hop 2 of 2: Talos 1.12.0 → 1.13.0 with kubelet 1.35.1 (the requested version), ~16 min
[demo-control-plane-1 10.5.0.2] Talos 1.12.0 → 1.13.0, reboot, ~3 min
[demo-control-plane-2 10.5.0.3] Talos 1.12.0 → 1.13.0, reboot, ~3 min
[demo-control-plane-3 10.5.0.4] Talos 1.12.0 → 1.13.0, reboot, ~3 min
[demo-worker-1 10.5.0.5] Talos 1.12.0 → 1.13.0, reboot, ~3 min
[demo-worker-2 10.5.0.6] Talos 1.12.0 → 1.13.0, reboot, ~3 min`,
    );
  });

  it("reports that there is nothing to do", async () => {
    const { exitCode, stdout, stderr } = await plan(...request("1.12.0", "1.34.1"));
    assert.deepEqual([exitCode, stderr], [0, ""]);
    assert.match(stdout, /^Nothing to do.*$/);
  });

  it("prints the plan and its findings as JSON", async () => {
    const { exitCode, stdout, stderr } = await plan(...request("1.13.0", "1.35.1"), "--json");
    assert.deepEqual([exitCode, stderr], [2, ""]);
    const { verdict, hops, findings } = planSchema.parse(JSON.parse(stdout));
    assert.equal(verdict, "pending");
    assert.deepEqual(
      hops.map(({ kind, nodes }) => [kind, nodes.length]),
      [
        ["kubernetes", 0],
        ["talos", 5],
      ],
    );
    assert.ok(findings.some(({ code }) => code === "image-unknown"));
  });

  it("refuses a downgrade and suggests the nearest versions", async () => {
    const { exitCode, stderr } = await plan(...request("1.12.0", "1.33.0"));
    assert.equal(exitCode, 1);
    assert.match(stderr, /\[KUBERNETES_DOWNGRADE\]/);
    assert.match(stderr, /Use: --talos 1\.12\.0 --kubernetes 1\.34\.1$/);
  });

  it("reads the settings of a stack's file", async () => {
    mkdirSync(join(root, "stacks"), { recursive: true });
    writeFileSync(join(root, "Pulumi.yaml"), "name: cluster\nruntime: nodejs\n");
    writeFileSync(
      join(root, "stacks", "Pulumi.dev.yaml"),
      `config:
  cluster:talosVersion: 1.13.0
  cluster:kubernetesVersion: 1.34.1
  cluster:upgradeType: os
  cluster:talosconfigPath: sandbox/talosconfig
  cluster:nodes: [demo-worker-2]
  cluster:backup:
    directory: /srv/backups
    encryption: { recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p] }
`,
    );
    const { exitCode, stdout } = await run(
      "plan",
      "--stack-file",
      "stacks/Pulumi.dev.yaml",
      "--json",
    );
    assert.equal(exitCode, 2, stdout);
    const { hops } = planSchema.parse(JSON.parse(stdout));
    assert.deepEqual(
      hops.map(({ to, nodes }) => [to, nodes]),
      [["1.13.0", ["demo-worker-2"]]],
    );
  });

  it("never prints credentials", async () => {
    const shown = [
      await plan(...request("1.13.0", "1.35.1"), "--json"),
      await plan(...request("1.13.0", "1.35.1"), "--context", "elsewhere"),
      await plan(...request("1.13.0", "1.35.1"), "--kubeconfig", simulator.talosconfigPath),
    ].map(({ stdout, stderr }) => `${stdout}${stderr}`);
    const secrets = [simulator.talosconfig, simulator.kubeconfig].flatMap((text) =>
      [...text.matchAll(/(?:ca|crt|key|data):\s*(\S{40,})/g)].map(([, secret]) => secret ?? ""),
    );
    assert.ok(secrets.length >= 4);
    for (const text of shown) {
      for (const secret of secrets) assert.ok(!text.includes(secret));
    }
  });

  it("exits with 1 if the cluster is unreachable", async () => {
    const gone = await startSimulator({ directory: join(root, "gone") });
    gone.stop();
    const line = ["--talosconfig", gone.talosconfigPath, ...request("1.13.0", "1.35.1"), "--json"];
    const { exitCode, stdout, stderr } = await run("plan", ...line);
    assert.equal(exitCode, 1);
    assert.match(stderr, /\nCode: CLUSTER_UNREACHABLE$/);
    const { verdict, refusals } = planSchema.parse(JSON.parse(stdout));
    assert.deepEqual(
      [verdict, refusals.map(({ code }) => code)],
      ["refused", ["CLUSTER_UNREACHABLE"]],
    );
  });
});
