import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { construct } from "../../../plugin/construct";
import { assertInstalledIn } from "../../../plugin/installation";
import schema from "../../../plugin/schema.json";
import { argumentTraits } from "../../../provider/inputs/argument-traits";
import { projectRoot } from "../../../scripts/project-root";
import { tempDirectory } from "../../support/temp-directory";
import { recordResources, valueOf } from "../components/support/record-resources";

const type = "talos-upgrade:index:ClusterUpgrade";

describe("the plugin's ClusterUpgrade", () => {
  async function register(inputs: pulumi.Inputs) {
    const registered = recordResources(undefined, { plan: ["pending"] });
    pulumi.runtime.setAllConfig({
      "project:talosVersion": "v1.9",
      "upgrade:talosVersion": "1.13.4",
      "upgrade:storage": "wait",
      "upgrade:rebootMode": "powercycle",
    });
    const { state } = await construct("cluster", type, inputs, {});
    assert.deepEqual(await valueOf(state["plan"] as pulumi.Output<unknown>), ["pending"]);
    const [component, resource] = registered;
    const { talosVersion, storage, rebootMode, settingsNamespace } = resource?.inputs ?? {};
    assert.deepEqual([component?.type, settingsNamespace], [type, undefined]);
    return [talosVersion, storage, rebootMode];
  }

  after(() => {
    pulumi.runtime.setAllConfig({});
  });

  it("reads no settings by default", async () => {
    assert.deepEqual(await register({ talosVersion: "1.13.0" }), ["1.13.0", undefined, undefined]);
  });

  it("takes the settings of its namespace, unless the program sets the argument", async () => {
    const inputs = { settingsNamespace: "upgrade", storage: "off", rebootMode: null };
    assert.deepEqual(await register(inputs), ["1.13.4", "off", "powercycle"]);
  });

  it("refuses a namespace that is an output", async () => {
    const inputs = { settingsNamespace: pulumi.output("upgrade") };
    await assert.rejects(register(inputs), /settingsNamespace/);
  });

  it("has a type and a description in the schema for every argument", () => {
    const inputs: Record<string, object> = schema.resources[type].inputProperties;
    for (const name of Object.keys(argumentTraits)) {
      assert.ok("description" in (inputs[name] ?? {}), name);
      assert.notEqual(Reflect.get(inputs[name] ?? {}, "$ref"), "pulumi.json#/Any", name);
    }
  });
});

describe("assertInstalledIn", () => {
  it("names the command that installs the plugin's own copy of the package", () => {
    const directory = tempDirectory();
    const command = `cd '${directory}' && npm install --prefix . "./$(npm pack --silent --ignore-scripts '${projectRoot()}')"`;
    assert.throws(
      () => {
        assertInstalledIn(directory);
      },
      ({ message }: Error) => message.endsWith(`\n  ${command}`),
    );
  });
});
