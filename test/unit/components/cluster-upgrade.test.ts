import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { isSecret, type Output } from "@pulumi/pulumi";
import {
  ClusterUpgrade,
  type ClusterUpgradeArgs,
  readClusterStack,
} from "../../../components/cluster-upgrade";
import { projectRoot } from "../../../scripts/project-root";
import { readDeclaration } from "../../../scripts/read-declaration";
import { recordResources, type Registered, valueOf } from "./support/record-resources";

const clusterStack = "org/provisioning/prod";
const stack = {
  outputs: { talosconfig: "from the stack", kubeconfig: "from the stack too" },
  secretOutputNames: ["talosconfig", "kubeconfig"],
};
const live = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1", plan: ["upgrade …"] };

describe("ClusterUpgrade", () => {
  let registered: Registered[];

  beforeEach(() => {
    registered = recordResources(stack, live);
  });

  const make = async (args: ClusterUpgradeArgs) => {
    const upgrade = new ClusterUpgrade("demo", args);
    assert.deepEqual(await valueOf(upgrade.plan), live.plan);
    const inputs = registered.find(({ type }) => type.endsWith("/talos:Talos"))?.inputs;
    return { upgrade, inputs: inputs ?? {} };
  };
  const textOf = (value: unknown) => JSON.stringify(value);

  it("creates the resource and forwards its outputs", async () => {
    const { upgrade, inputs } = await make({ talosVersion: "1.13.0", talosconfig: "given" });
    assert.equal(await valueOf(upgrade.talosVersion), "1.12.0");
    assert.equal(inputs["talosVersion"], "1.13.0");
    assert.ok(registered.some(({ type }) => type === "talos:index:ClusterUpgrade"));
    assert.ok(!registered.some(({ type }) => type === "pulumi:pulumi:StackReference"));
  });

  it("has every output of TalosClusterVersion", async () => {
    const { upgrade } = await make({});
    const source = readFileSync(join(projectRoot(), "provider/resource.ts"), "utf8");
    for (const { name } of readDeclaration(source, "TalosClusterVersion").members)
      assert.ok(pulumi.Output.isInstance(Reflect.get(upgrade, name)), name);
  });

  // Programs read `gate.state` of the one, and test whether the `gate` of the other is undefined.
  const closed = { state: "waiting", opensAt: null, waitingFor: [] };
  for (const [gate, expected] of [
    [closed, closed],
    [undefined, { ...closed, state: "open" }],
  ] as const)
    it(`keeps the released values of both outputs for a gate that is ${expected.state}`, async () => {
      recordResources(stack, { ...live, gate });
      const { upgrade } = await make({});
      assert.deepEqual(await valueOf(upgrade.gate), expected);
      assert.deepEqual(await valueOf(upgrade.cluster.gate), gate);
    });

  it("reads secret credentials from the provisioning stack", async () => {
    const { upgrade, inputs } = await make({ clusterStack });
    assert.match(textOf(inputs["talosconfig"]), /from the stack/);
    assert.match(textOf(inputs["kubeconfig"]), /from the stack too/);
    const { talosconfig } = upgrade.cluster as unknown as { talosconfig: Output<string> };
    assert.equal(await isSecret(talosconfig), true);
    assert.equal("clusterStack" in inputs, false);
  });

  it("prefers credentials in the arguments", async () => {
    const { inputs } = await make({ clusterStack, talosconfigPath: "talosconfig" });
    assert.equal("talosconfig" in inputs, false);
    assert.equal(inputs["talosconfigPath"], "talosconfig");
    assert.match(textOf(inputs["kubeconfig"]), /from the stack too/);
  });
});

describe("readClusterStack", () => {
  const outputs = { talosconfig: "secret", admin: "secret 2", talosVersion: "1.12.0" };

  it("reads credentials as secrets and versions as plain values", async () => {
    recordResources({ outputs, secretOutputNames: ["talosconfig"] });
    const stack = new pulumi.StackReference("stack", { name: "org/p/s" });
    const { talosconfig, kubeconfig, declared } = readClusterStack(stack, { kubeconfig: "admin" });
    assert.equal(await valueOf(talosconfig()), "secret");
    assert.equal(await valueOf(kubeconfig()), "secret 2");
    assert.equal(await pulumi.isSecret(kubeconfig()), true);
    assert.equal(await pulumi.isSecret(declared), false);
    assert.deepEqual(await valueOf(declared), {
      stack: "org/p/s",
      talosVersion: "1.12.0",
      kubernetesVersion: undefined,
    });
  });

  it("follows paths into nested outputs, and keeps a secret one secret", async () => {
    const nested = { talos: { client: { config: "secret" } }, versions: [{ talos: "1.12.0" }] };
    recordResources({ outputs: nested, secretOutputNames: ["talos"] });
    const stack = new pulumi.StackReference("stack", { name: "org/p/s" });
    const names = { talosconfig: "talos.client.config", talosVersion: "versions[0].talos" };
    const { talosconfig, declared } = readClusterStack(stack, names);
    assert.equal(await valueOf(talosconfig()), "secret");
    assert.equal((await valueOf(declared)).talosVersion, "1.12.0");
    assert.deepEqual([await isSecret(talosconfig()), await isSecret(declared)], [true, false]);
  });

  it("does not require a kubeconfig", async () => {
    recordResources({ outputs, secretOutputNames: [] });
    const stack = new pulumi.StackReference("stack", { name: "org/p/s" });
    assert.equal(await valueOf(readClusterStack(stack, {}).kubeconfig()), undefined);
  });
});
