import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { parseAllDocuments } from "yaml";
import { findTalosctl } from "../../../scripts/find-tools";
import {
  documentKinds,
  moveToDocuments,
} from "../../../simulator/cluster/machine-configuration/layout";
import { setImage } from "../../../simulator/in-process/talosctl/upgrade-kubernetes";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { tempDirectory } from "../../support/temp-directory";
import { cli, recipe, recipeEnvironment, runRecipe } from "./support/recipes";

describe("the command patch", () => {
  let cwd: string;
  let simulator: Simulator;
  const patch = (node: string) =>
    execa("node", [cli, "patch", "--json", "--talosconfig", "talosconfig", "--node", node], {
      cwd,
      reject: false,
    });

  before(async () => {
    cwd = mkdtempSync(join(tmpdir(), "patch-"));
    const sim = { controlPlanes: 1, workers: 1, workloads: [] };
    simulator = await startSimulator({ sim, factor: 0.03, directory: cwd });
  });

  after(() => {
    simulator.stop();
    rmSync(cwd, { recursive: true, force: true });
  });

  it("keeps the versions of a stopped upgrade when an old file is applied as documented", async () => {
    const { sim } = simulator;
    const node = sim.nodes.get("demo-control-plane-1") ?? assert.fail();
    const stored = node.machineConfig.replace("certSANs: []", "certSANs: [edited]");
    writeFileSync(join(cwd, "controlplane.yaml"), stored);
    setImage(sim, node, "kube-apiserver", "registry.k8s.io/kube-apiserver:v1.35.1");
    const images = () => node.machineConfig.match(/\S+\/kube\S+:v\S+/g)?.sort();
    const before = images();
    await runRecipe("Plain files", cwd, { talosctl: `exec ${await findTalosctl("1.12.0")} "$@"` });
    assert.match(node.machineConfig, /edited/);
    assert.deepEqual(images(), before);
  });

  it("prints only strings as JSON, with the control plane's version for a worker", async () => {
    const { address, running } = simulator.sim.nodes.get("demo-worker-1") ?? assert.fail();
    const { patch: text, ...rest } = JSON.parse((await patch(address)).stdout) as { patch: string };
    const versions = { talosVersion: "1.12.0", kubernetesVersion: "1.35.1" };
    assert.deepEqual(rest, { ...versions, installerImage: running.image });
    assert.match(text, /kubelet:v1\.34\.1/);
  });

  it("rejects a file that is not a machine configuration, without quoting it", async () => {
    const flags = ["--talosconfig", "talosconfig", "--node", "10.5.0.2"];
    for (const [given, input] of [
      [["--for", "-"], "token: [hunter2"],
      [["--for", "token: hunter2"], ""],
      [["--terraform"], '{"config":"hunter2"}'],
      [["--terraform"], "hunter2"],
    ] as const) {
      const result = await execa("node", [cli, "patch", ...flags, ...given], {
        cwd,
        input,
        reject: false,
      });
      assert.equal(result.exitCode, 1);
      assert.ok(result.stderr.includes(given[0]), result.stderr);
      assert.doesNotMatch(result.stdout + result.stderr, /hunter2/);
    }
  });

  it("fails for a node that does not respond", async () => {
    const { exitCode, stdout, stderr } = await patch("10.5.0.99");
    assert.equal(exitCode, 1);
    assert.match(stdout + stderr, /VERSIONS_UNREADABLE/);
  });
});

describe("the recipes on Talos 1.14", () => {
  let cwd: string;
  let simulator: Simulator;
  /** The worker has the new documents, and the control plane the old layout. */
  const nodeOf = (name: string) => simulator.sim.nodes.get(`demo-${name}-1`) ?? assert.fail();
  const migrated = () =>
    moveToDocuments(nodeOf("control-plane").machineConfig, documentKinds).replaceAll(
      ":v1.36.4",
      ":v1.35.1",
    );
  const summary = (patch: string) =>
    [...parseAllDocuments(patch)].map(
      (each) => `${String(each.get("kind"))} ${String(each.get("image")).split(":")[1] ?? ""}`,
    );
  const components = [
    "Kubelet",
    "KubeAPIServer",
    "KubeControllerManager",
    "KubeScheduler",
    "KubeProxy",
  ];
  const expected = components.map((name) => `${name}Config v1.36.4`);

  before(async () => {
    cwd = tempDirectory();
    const versions = { talosVersion: "1.14.8", kubernetesVersion: "1.36.4" };
    const sim = {
      controlPlanes: 1,
      workers: 1,
      workloads: [],
      documents: { worker: documentKinds },
      ...versions,
    };
    simulator = await startSimulator({ sim, factor: 0.03, directory: cwd });
    writeFileSync(join(cwd, "controlplane.yaml"), migrated());
  });

  after(() => {
    simulator.stop();
  });

  it("leave the UnattendedInstallConfig alone when no file is given", async () => {
    const flags = ["--talosconfig", "talosconfig", "--node", nodeOf("worker").address];
    const { stdout } = await execa("node", [cli, "patch", ...flags], { cwd });
    assert.deepEqual(summary(stdout), ["KubeletConfig v1.36.4"]);
  });

  it("follow a plain file that is migrated before its node", async () => {
    const talosctl = 'for last; do :; done; echo "$last"';
    assert.deepEqual(summary(await runRecipe("Plain files", cwd, { talosctl })), expected);
  });

  it("give topf a patch for each node, and render without the previous one", async () => {
    mkdirSync(join(cwd, "node/cp-1"), { recursive: true });
    writeFileSync(join(cwd, "node/cp-1/zz-running.yaml"), "outdated");
    writeFileSync(join(cwd, "worker.yaml"), nodeOf("worker").machineConfig);
    const topf = `[ "$1" = render ] || exec cp -r node applied
      [ ! -e node/cp-1/zz-running.yaml ] && cp controlplane.yaml "$4/cp-1.yaml" && cp worker.yaml "$4/w-1.yaml"`;
    const script = recipe("topf").replace("10.5.0.3", nodeOf("worker").address);
    await execa("sh", ["-c", script], { cwd, env: recipeEnvironment(cwd, { topf }) });
    const written = (host: string) =>
      summary(readFileSync(join(cwd, "applied", host, "zz-running.yaml"), "utf8"));
    assert.deepEqual(written("cp-1"), expected);
    assert.deepEqual(written("w-1"), ["KubeletConfig v1.36.4"]);
  });

  it("give runningVersions the layout of its configurations", async () => {
    const args = {
      talosconfigPath: "talosconfig",
      nodes: ["10.5.0.2"],
      configurations: { "10.5.0.2": migrated() },
      initial: { talosVersion: "1.14.0", kubernetesVersion: "1.35.1" },
    };
    // In a process of its own, because the call changes the warnings of later resources.
    const program = `require(${JSON.stringify(join(__dirname, "../../../provider"))})
      .runningVersions(${JSON.stringify(args)})
      .apply(({ nodes }) => console.log(nodes["10.5.0.2"].patches[0]))`;
    const { stdout } = await execa("node", { cwd, input: program });
    assert.deepEqual(summary(stdout), expected);
  });

  it("give a Python or Go program the patch as JSON", async () => {
    const script =
      'npx --no-install pulumi-talos-upgrade patch --json --talosconfig "$FILE" --node 10.5.0.2 --for - --wait 300';
    const env = { ...recipeEnvironment(cwd), FILE: simulator.talosconfigPath };
    const { stdout } = await execa("sh", ["-c", script], { cwd, env, input: migrated() });
    assert.deepEqual(summary((JSON.parse(stdout) as { patch: string }).patch), expected);
  });
});
