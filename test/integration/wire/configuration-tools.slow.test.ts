import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import type { Context } from "mocha";
import { updateProfile } from "../../../provider/inputs/profile";
import { findTalosctl } from "../../../scripts/find-tools";
import { findExecutables } from "../../../scripts/look-up";
import { documentsOfKind } from "../../../simulator/cluster/machine-configuration/documents";
import {
  type DocumentKind,
  moveToDocuments,
  withField,
} from "../../../simulator/cluster/machine-configuration/layout";
import { readConfiguration } from "../../../simulator/cluster/machine-configuration/read";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { skipBecause } from "../../support/skip-because";
import { tempDirectory } from "../../support/temp-directory";
import { cli, recipe, recipeEnvironment } from "./support/recipes";

function requireTools(context: Context, ...names: readonly string[]): void {
  for (const name of names)
    if (findExecutables(name, process.env).length === 0)
      skipBecause(context, `${name} is not on PATH`);
}

function kubernetesVersions(yaml: string): string[] {
  const { kubeletImage, componentImages, proxyImage } = readConfiguration(yaml);
  return [kubeletImage, ...Object.values(componentImages), proxyImage].map(
    (image) => image?.split(":v")[1] ?? "",
  );
}

describe("patch with the real configuration tools", () => {
  let cwd: string;
  let simulator: Simulator;
  const running = Array.from({ length: 5 }, () => "1.36.4");
  const run = (tool: string, ...words: string[]) => execa(tool, words, { cwd });
  const patch = async (...flags: string[]) =>
    (
      await run(
        "node",
        cli,
        "patch",
        "--talosconfig",
        "talosconfig",
        "--node",
        "10.5.0.2",
        ...flags,
      )
    ).stdout;
  const merge = async (file: string, text: string) =>
    (await run("merge-patches", file, text)).stdout;

  before(async () => {
    cwd = tempDirectory();
    const versions = { talosVersion: "1.14.8", kubernetesVersion: "1.36.4" };
    const sim = { controlPlanes: 1, workers: 1, workloads: [], ...versions };
    simulator = await startSimulator({ sim, factor: 0.03, directory: cwd });
  });

  after(() => {
    simulator.stop();
  });

  // Its machinery, v1.14.0-alpha.2, has no KubeletConfig or UnattendedInstallConfig yet.
  describe("Talos' merge and validation", () => {
    let generated: string;
    const layouts: readonly (readonly DocumentKind[])[] = [
      [],
      ["KubeAPIServerConfig", "KubeProxyConfig"],
      [
        "KubeAPIServerConfig",
        "KubeControllerManagerConfig",
        "KubeSchedulerConfig",
        "KubeProxyConfig",
      ],
    ];

    before(async function () {
      requireTools(this, "merge-patches");
      const flags = ["--kubernetes-version=1.35.1", "--output-types=controlplane", "--output=-"];
      const quiet = ["--with-docs=false", "--with-examples=false"];
      const talosctl = await findTalosctl("1.13.0");
      generated = (
        await run(talosctl, "gen", "config", "demo", "https://10.5.0.2:6443", ...flags, ...quiet)
      ).stdout;
      generated = withField(generated, ["cluster", "scheduler", "config"], { parallelism: 3 });
      generated = withField(generated, ["cluster", "apiServer", "extraArgs"], { v: "2" });
    });

    for (const kinds of layouts)
      it(`accept the patch for a file with ${kinds.length} of the new documents`, async () => {
        writeFileSync(join(cwd, "file.yaml"), moveToDocuments(generated, kinds));
        const merged = await merge("file.yaml", await patch("--for", "file.yaml"));
        assert.deepEqual(kubernetesVersions(merged), running);
        assert.match(merged, /parallelism: 3/);
        assert.match(merged, / v: "2"/);
      });

    it("reject a patch in the node's layout, as the simulator does", async () => {
      const migrated = moveToDocuments(generated, ["KubeSchedulerConfig"]);
      writeFileSync(join(cwd, "file.yaml"), migrated);
      await assert.rejects(merge("file.yaml", await patch()), /already set in v1alpha1/);
      const both = withField(migrated, ["cluster", "scheduler"], { image: "any" });
      assert.equal(readConfiguration(both).documentProblems.length, 1);
    });
  });

  describe("talhelper", () => {
    const file = "clusterconfig/demo-cp-1.yaml";
    const talconfig = `clusterName: demo
talosVersion: v1.13.9
kubernetesVersion: v1.35.1
endpoint: https://10.5.0.2:6443
nodes:
  - { hostname: cp-1, ipAddress: 10.5.0.2, controlPlane: true, installDisk: /dev/sda }
`;
    const withPatch = (text: string, document: object) =>
      `${text}patches: [${JSON.stringify(JSON.stringify(document))}]\n`;
    const upgraded = (text: string) =>
      updateProfile(text, { talosVersion: "1.14.8" }, "talconfig.yaml");
    const generate = async (text: string) => {
      writeFileSync(join(cwd, "talconfig.yaml"), text);
      await run("talhelper", "genconfig", "--offline-mode", "--no-gitignore");
      return merge(file, await patch("--for", file));
    };

    before(function () {
      requireTools(this, "talhelper", "merge-patches");
    });

    it("takes an old patch until the file says 1.14, as the preview warns", async () => {
      const text = withPatch(talconfig, { cluster: { proxy: { disabled: true } } });
      assert.deepEqual(kubernetesVersions(await generate(text)), running);
      await assert.rejects(generate(upgraded(text)), /KubeProxyConfig/);
    });

    it("keeps the versions, and a disabled kube-proxy, once that patch is moved", async () => {
      const moved = { apiVersion: "v1alpha1", kind: "KubeProxyConfig", enabled: false };
      const merged = await generate(upgraded(withPatch(talconfig, moved)));
      assert.deepEqual(kubernetesVersions(merged), running);
      assert.equal(documentsOfKind(merged, "KubeProxyConfig")[0]?.enabled, false);
    });
  });

  // The data source is the documented one. Built-in resources stand in for the machines and the Talos provider.
  describe("OpenTofu", () => {
    const worker = () => simulator.sim.nodes.get("demo-worker-1") ?? assert.fail();
    const tofu = (nodes: readonly string[], command: string, ...words: string[]) =>
      execa("tofu", [command, "-no-color", "-input=false", ...words], {
        cwd,
        env: { ...recipeEnvironment(cwd), TF_VAR_nodes: JSON.stringify(nodes) },
      });
    const both = () => ["10.5.0.2", worker().address];

    /** The worker is down during the plan, and responds only when the apply has waited for it. */
    async function createWorker(...flags: string[]): Promise<void> {
      worker().isUp = false;
      await tofu(both(), "plan", "-out=plan", ...flags);
      const applying = tofu(both(), "apply", "plan");
      for await (const line of applying)
        if (line.includes(`"${worker().address}"]: Still reading`)) worker().isUp = true;
      await applying;
      assert.ok(worker().isUp);
      assert.match(
        readFileSync(join(cwd, "terraform.tfstate"), "utf8"),
        /KubeletConfig[^\n]+kubelet:v1\.36\.4/,
      );
    }

    before(async function () {
      requireTools(this, "tofu");
      const source = (/^data "external"[^]*?^}/m.exec(recipe("Terraform"))?.[0] ?? assert.fail())
        .replace("local_sensitive_file.talosconfig.filename", '"talosconfig"')
        .replace(/data\.talos_machine_configuration\S+/, 'sensitive(file("stored.yaml"))')
        .replace(/(?<=depends_on += \[)\w+/, "terraform_data");
      const stored = moveToDocuments(worker().machineConfig, ["KubeletConfig"]);
      writeFileSync(join(cwd, "stored.yaml"), stored.replace(":v1.36.4", ":v1.35.1"));
      writeFileSync(
        join(cwd, "main.tf"),
        `terraform {
          required_providers { external = { source = "registry.terraform.io/hashicorp/external" } }
        }
        variable "nodes" { type = set(string) }
        resource "terraform_data" "node" { for_each = var.nodes }
        ${source}
        resource "terraform_data" "applied" {
          for_each = var.nodes
          input    = data.external.running[each.key].result.patch
        }`,
      );
      await tofu([], "init").catch(() => skipBecause(this, "the provider external is unavailable"));
      await tofu(["10.5.0.2"], "apply", "-auto-approve");
    });

    it("adds a machine that does not exist during the plan", () => createWorker());

    it("replaces a dead machine", () =>
      createWorker(`-replace=terraform_data.node["${worker().address}"]`));

    it("removes a dead machine, or destroys its cluster", async () => {
      worker().isUp = false;
      assert.match((await tofu(["10.5.0.2"], "plan")).stdout, /2 to destroy/);
      assert.match(
        (await tofu(both(), "plan", "-destroy", "-refresh=false")).stdout,
        /4 to destroy/,
      );
    });
  });
});
