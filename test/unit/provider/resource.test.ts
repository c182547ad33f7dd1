import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as pulumi from "@pulumi/pulumi";
import { isSecret, type Output } from "@pulumi/pulumi";
import { argumentNames } from "../../../provider/inputs/arguments-schema";
import { TalosClusterVersion, type TalosClusterVersionArgs } from "../../../provider/resource";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { recordResources, type Registered, valueOf } from "../components/support/record-resources";

describe("TalosClusterVersion", () => {
  let registered: Registered[];

  beforeEach(() => {
    registered = recordResources();
  });

  const make = async (args: TalosClusterVersionArgs, opts?: pulumi.CustomResourceOptions) => {
    const cluster = new TalosClusterVersion("cluster", args, opts);
    const urn = await new Promise<string>((resolve) => cluster.urn.apply(resolve));
    const [last] = registered.filter(({ name }) => name === "cluster");
    assert.ok(last);
    return { cluster, urn, inputs: last.inputs, type: last.type };
  };

  it("has the type that existing state refers to", async () => {
    const { type, urn, inputs } = await make({ talosVersion: "1.13.0" });
    assert.equal(type, "pulumi-nodejs:dynamic/talos:Talos");
    assert.equal(inputs["__urn"], urn);
  });

  for (const [title, nodes, isKnown] of [
    ["a list of names", ["worker-1"], false],
    ["one name", "worker-1", false],
    ["the stored nodes", [{ name: "worker-1" }], true],
  ] as const)
    it(`has ${isKnown ? "a known" : "an unknown"} output nodes in a preview that returns ${title}`, async () => {
      recordResources(undefined, { nodes }, { isPreview: true });
      try {
        const cluster = new TalosClusterVersion("cluster", { nodes: ["worker-1"] });
        const output = cluster.nodes as unknown as { isKnown: Promise<boolean> };
        assert.equal(await output.isKnown, isKnown);
      } finally {
        recordResources();
      }
    });

  it("builds a secret talosconfig from the clientConfiguration of @pulumiverse/talos", async () => {
    const clientConfiguration = {
      caCertificate: "Y2E=",
      clientCertificate: "Y3J0",
      clientKey: "a2V5",
    };
    const { cluster, inputs } = await make({ clientConfiguration, endpoints: ["10.5.0.2"] });
    const { talosconfig } = cluster as unknown as { talosconfig: Output<string> };
    assert.equal(await isSecret(talosconfig), true);
    const contexts = { cluster: { endpoints: ["10.5.0.2"], ca: "Y2E=", crt: "Y3J0", key: "a2V5" } };
    assert.deepEqual(JSON.parse(await valueOf(talosconfig)), { context: "cluster", contexts });
    assert.equal("clientConfiguration" in inputs || "endpoints" in inputs, false);
  });

  it("passes clientConfiguration on to validation when talosconfig is also set", async () => {
    const clientConfiguration = { caCertificate: "", clientCertificate: "", clientKey: "" };
    const { inputs } = await make({ clientConfiguration, talosconfig: "text" });
    assert.ok("clientConfiguration" in inputs);
  });

  it("passes endpoints on to validation when talosconfig is also set", async () => {
    const { inputs } = await make({ endpoints: ["10.5.0.2"], talosconfig: "text" });
    assert.deepEqual(inputs["endpoints"], ["10.5.0.2"]);
  });

  it("passes its URN to the provider when it has a parent", async () => {
    const parent = new pulumi.ComponentResource("talos:index:ClusterUpgrade", "parent");
    const { urn, inputs } = await make({}, { parent });
    assert.match(urn, /ClusterUpgrade\$pulumi-nodejs/);
    assert.equal(inputs["__urn"], urn);
  });

  it("does not depend on other children of its parent", async () => {
    class Platform extends pulumi.ComponentResource {
      readonly urns: readonly Output<string>[];

      constructor() {
        super("acme:index:Platform", "platform");
        const a = new TalosClusterVersion("a", {}, { parent: this });
        const b = new TalosClusterVersion("b", {}, { parent: this });
        const next = new TalosClusterVersion("next", {}, { parent: this, dependsOn: [a, b] });
        this.urns = [a, b, next].map(({ urn }) => urn);
        this.registerOutputs({});
      }
    }
    const names = await Promise.all(
      new Platform().urns.map(async (urn) => (await valueOf(urn)).split("::").at(-1)),
    );
    assert.deepEqual(names, ["a", "b", "next"]);
  });

  it("throws when it is not connected to an engine", () => {
    // In another process, because mocks cannot be removed.
    const program = `new (require(${JSON.stringify(join(__dirname, "../../../provider"))}).TalosClusterVersion)("cluster", {})`;
    const { status, stderr } = spawnSync(process.execPath, ["-e", program], { encoding: "utf8" });
    assert.notEqual(status, 0);
    assert.match(stderr, /nothing would be upgraded[^]*second copy of @pulumi\/pulumi/);
  });

  const command = ["curl", "-H", "Authorization: Bearer 1"];
  const secret = {
    talosconfig: "1",
    kubeconfig: "1",
    schematic: { customization: { extraKernelArgs: ["siderolink.api=grpc://a?jointoken=1"] } },
    hooks: { beforeRun: [{ command }] },
    healthChecks: [{ command }],
    silences: { alertmanager: "https://a:1@alerts", matchers: ["a=b"] },
    // A misspelled argument is rejected, but its value may be a secret.
    talosconifg: "1",
  };
  for (const [name, value] of Object.entries(secret))
    it(`marks ${name} as secret`, async () => {
      const { cluster } = await make({ [name]: value, context: "demo" });
      const outputs = cluster as unknown as Record<string, Output<unknown>>;
      const given = [name, "context"].map((each) => isSecret(outputs[each] as Output<unknown>));
      assert.deepEqual(await Promise.all(given), [true, false]);
    });

  it("marks backup stores as secret, but not the backup directory", async () => {
    const stores = [{ kind: "module", module: "./store", options: { token: "1" } }] as const;
    const backup = { directory: "backups", stores: [...stores] };
    const kept = async (given: TalosClusterVersionArgs["backup"]) => {
      const { cluster } = await make({ backup: given });
      return (cluster as unknown as { backup: Output<unknown> }).backup;
    };
    assert.deepEqual(await isSecret(await kept({ directory: "backups" })), false);
    for (const given of [backup, pulumi.output(backup), Promise.resolve(backup)]) {
      const output = await kept(given);
      assert.equal(await isSecret(output), true);
      assert.deepEqual(await valueOf(output), backup);
    }
  });

  it("lists the secret values for the provider", async () => {
    pulumi.runtime.setAllConfig({ "db:password": "hunter2", "db:host": "db" }, ["db:password"]);
    const { inputs } = await make({
      talosconfig: pulumi.secret("recognized by its form"),
      context: pulumi.output("demo"),
      factory: Promise.resolve("factory.example.org"),
      hooks: { afterRun: [{ command: ["login", pulumi.interpolate`-p${pulumi.secret("k9")}`] }] },
    }).finally(() => pulumi.runtime.setAllConfig({}));
    const asSecret = (value: unknown) => ({
      [pulumi.runtime.specialSigKey]: pulumi.runtime.specialSecretSig,
      value,
    });
    assert.deepEqual(inputs["__secrets"], asSecret([{ name: "command", value: "-pk9" }]));
    assert.deepEqual(
      inputs["__secretSettings"],
      asSecret([{ name: "db:password", value: "hunter2" }]),
    );
  });

  it("reports a safety setting that no cluster receives", async () => {
    const after = { stacks: ["canary"], soak: "7d" };
    pulumi.runtime.setAllConfig({ "pasted:after": JSON.stringify(after) });
    try {
      assert.deepEqual((await make({})).inputs["__unreadSettings"], ["pasted:after"]);
      registered.length = 0;
      const canary = make({});
      await valueOf(new TalosClusterVersion("production", { after }).urn);
      assert.equal((await canary).inputs["__unreadSettings"], undefined);
    } finally {
      pulumi.runtime.setAllConfig({});
    }
  });

  it("omits unset arguments and defines every output", async () => {
    const { cluster, inputs } = await make({ context: "demo" });
    assert.deepEqual(Object.keys(inputs).sort(), [
      "__origins",
      "__provider",
      "__run",
      "__settingsUse",
      "__urn",
      "context",
    ]);
    for (const output of ["nodes", "plan", "lastUpgrade", "talosctl", "clusterUid"] as const) {
      assert.ok(pulumi.Output.isInstance(cluster[output]), output);
    }
  });

  it("declares exactly the arguments that are parsed", () => {
    const source = readFileSync(join(projectRoot(), "provider", "resource.ts"), "utf8");
    const body = /interface TalosClusterVersionArgs \{(.*?)\n\}/s.exec(source)?.[1] ?? "";
    const declared = [...body.matchAll(/^ {2}(\w+)\?:/gm)].map(([, name]) => name);
    assert.deepEqual(declared.toSorted(), [...(argumentNames[""] ?? [])].sort());
  });
});
