import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { isSecret } from "@pulumi/pulumi";
import { settingsCallOf } from "../../../provider/settings/settings-call";
import { stackSettings } from "../../../provider/stack-settings";
import { recordResources, valueOf } from "../components/support/record-resources";

describe("stackSettings", () => {
  beforeEach(() => {
    recordResources();
  });

  after(() => {
    pulumi.runtime.setAllConfig({});
  });

  it("parses lists and objects, and keeps other values as strings", () => {
    const access = { talosconfig: '{"context":"demo"}', kubeconfig: '{"kind":"Config"}' };
    pulumi.runtime.setAllConfig({
      "project:talosVersion": "1.13.0",
      "project:kubernetesVersion": "1.30",
      "project:nodes": '["worker-1","worker-2"]',
      "project:workers": ' {"parallel":2}',
      "project:allow": "[control-plane-downtime]",
      "project:talosconfig": access.talosconfig,
      "project:kubeconfig": access.kubeconfig,
    });
    assert.deepEqual(structuredClone(stackSettings()), {
      talosVersion: "1.13.0",
      kubernetesVersion: "1.30",
      nodes: ["worker-1", "worker-2"],
      workers: { parallel: 2 },
      allow: "[control-plane-downtime]",
      ...access,
    });
  });

  it("keeps secrets secret", async () => {
    const settings = { "project:backup": '{"directory":"d"}', "project:talosVersion": "1.13.0" };
    pulumi.runtime.setAllConfig(settings, ["project:backup"]);
    const { backup, talosVersion } = stackSettings();
    assert.equal(talosVersion, "1.13.0");
    assert.equal(await isSecret(backup as pulumi.Output<unknown>), true);
    assert.deepEqual(await valueOf(backup as pulumi.Output<unknown>), { directory: "d" });
  });

  it("omits the settings of the program, other projects and providers", () => {
    pulumi.runtime.setAllConfig({
      "project:talosVerion": "1.13.0",
      "project:domain": "example.org",
      "project-too:nodes": "[]",
      "aws:region": "eu-central-1",
    });
    assert.deepEqual(Object.keys(stackSettings({ own: ["domain"] })), ["talosVerion"]);
  });

  it("takes another namespace", () => {
    pulumi.runtime.setAllConfig({ "cluster:storage": "wait", "project:storage": "nfs" });
    const args = { ...stackSettings({ namespace: "cluster" }) };
    assert.deepEqual(Object.entries(args), [["storage", "wait"]]);
    assert.equal(settingsCallOf(args)?.namespace, "cluster");
  });
});
