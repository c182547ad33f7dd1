import assert from "node:assert/strict";
import { fromBinary } from "@bufbuild/protobuf";
import fc from "fast-check";
import { parse } from "yaml";
import {
  MachineConfigSchema,
  MachineType,
  ManifestSchema,
  MemberSchema,
} from "../../../../../simulator/proto/generated/specs_pb";
import {
  blockScalar,
  etcdMembers,
  machineConfigs,
  manifests,
  members,
} from "../../../../../simulator/talos-api/resources/cluster-kinds";
import { applyConfiguration } from "../../../../../simulator/cluster/operations/apply-configuration";
import { adoptStagedConfiguration } from "../../../../../simulator/cluster/sequences/configuration-work";
import { testSimulated } from "../fixtures/test-call";

describe("members", () => {
  it("lists every node at every node, also one that is down", () => {
    const { sim, controlPlane, worker } = testSimulated();
    worker.isUp = false;
    const resources = members.list(sim, controlPlane);
    assert.deepEqual(
      resources.map(({ id }) => id),
      [...sim.nodes.keys()],
    );
    const specs = resources.map(({ proto }) => fromBinary(MemberSchema, proto));
    const own = specs.find(({ hostname }) => hostname === worker.name);
    assert.equal(own?.machineType, MachineType.WORKER);
    assert.equal(own.controlPlane, undefined);
    assert.equal([...(own.addresses[0]?.ip ?? [])].join("."), worker.address);
    const first = specs.find(({ hostname }) => hostname === controlPlane.name);
    assert.equal(first?.operatingSystem, "Talos (v1.12.0)");
    assert.equal(first.controlPlane?.apiServerPort, 6443n);
  });
});

describe("etcdMembers", () => {
  it("tells the local member in 16 hexadecimal digits", () => {
    const { sim, controlPlane, worker } = testSimulated();
    const [local] = etcdMembers.list(sim, controlPlane);
    const id = sim.etcd.members[0]?.id ?? 0n;
    assert.deepEqual(local?.yaml, { value: { memberID: id.toString(16).padStart(16, "0") } });
    assert.deepEqual(etcdMembers.list(sim, worker), []);
  });
});

describe("manifests", () => {
  it("carries kube-proxy with the image of the node's configuration", () => {
    const { sim, controlPlane } = testSimulated({ kubernetesVersion: "1.34.1" });
    const found = manifests.list(sim, controlPlane).find(({ id }) => id === "10-kube-proxy");
    const { items } = fromBinary(ManifestSchema, found?.proto ?? Buffer.alloc(0));
    const text = JSON.stringify(items);
    assert.match(text, /"kind":"DaemonSet"/);
    assert.match(text, /kube-proxy:v1\.34\.1/);
  });

  it("is there on control-plane nodes alone, in order", () => {
    const { sim, controlPlane, worker } = testSimulated();
    const ids = manifests.list(sim, controlPlane).map(({ id }) => id);
    assert.deepEqual(ids, ids.toSorted());
    assert.deepEqual(manifests.list(sim, worker), []);
  });
});

describe("machineConfigs", () => {
  const at = (talosVersion: string) => {
    const { sim, worker } = testSimulated({ talosVersion });
    return { worker, resources: machineConfigs.list(sim, worker) };
  };

  // Run: talosctl 1.9.5 to 1.13.0 against a fake of either form.
  it("is the document itself up to 1.11 and a text with an annotation from 1.12 on", () => {
    const old = at("1.11.0");
    assert.deepEqual(old.resources[0]?.yaml, { text: old.worker.machineConfig });
    assert.deepEqual(old.resources[0].annotations, {});
    const young = at("1.12.0");
    const yaml = young.resources[0]?.yaml;
    assert.ok(yaml && "text" in yaml);
    assert.equal(parse(yaml.text), young.worker.machineConfig);
    assert.deepEqual(young.resources[0]?.annotations, { "talos.dev/yaml-spec": "1" });
  });

  it("has from 1.10 on what was applied since the boot, and the boot brings that", () => {
    for (const [talosVersion, mode, active, persistent] of [
      ["1.9.5", "staged", "old", undefined],
      ["1.10.0", "staged", "old", "new"],
      ["1.10.0", "no-reboot", "new", "new"],
      ["1.10.0", "try", "new", undefined],
    ] as const) {
      const { sim, worker } = testSimulated({ talosVersion });
      const former = worker.machineConfig;
      const yaml = `${former}# new\n`;
      applyConfiguration(sim, worker, { yaml, mode, dryRun: false });
      const texts = machineConfigs
        .list(sim, worker)
        .map(({ yaml: shown }) => ("text" in shown && shown.text === former ? "old" : "new"));
      assert.deepEqual(texts, [active, persistent].filter(Boolean), mode);
      adoptStagedConfiguration(sim, worker);
      assert.deepEqual(machineConfigs.list(sim, worker).length, 1);
    }
  });

  it("carries the document as bytes", () => {
    const { worker, resources } = at("1.12.0");
    const { yamlMarshalled } = fromBinary(
      MachineConfigSchema,
      resources[0]?.proto ?? Buffer.alloc(0),
    );
    assert.equal(String(yamlMarshalled), worker.machineConfig);
  });
});

describe("blockScalar", () => {
  it("is YAML for any text of lines", () => {
    const line = fc.stringMatching(/^[a-z:# "'-]{0,12}$/);
    fc.assert(
      fc.property(fc.array(line, { maxLength: 6 }), fc.boolean(), (lines, ends) => {
        const text = lines.join("\n") + (ends ? "\n" : "");
        assert.equal(parse(blockScalar(text)), text);
      }),
    );
  });
});
