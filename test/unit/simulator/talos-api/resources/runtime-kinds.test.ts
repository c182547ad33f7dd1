import assert from "node:assert/strict";
import { fromBinary } from "@bufbuild/protobuf";
import {
  type SecurityState,
  SecurityStateSchema,
  VolumeStatusSchema,
} from "../../../../../simulator/proto/generated/specs_pb";
import {
  diagnostics,
  extensionStatuses,
  imageFactorySchematics,
  machineStatuses,
  securityStates,
  services,
  systemInformations,
  volumeStatuses,
} from "../../../../../simulator/talos-api/resources/runtime-kinds";
import type { NodeResource } from "../../../../../simulator/talos-api/resources/resource-kind";
import { testSimulated } from "../fixtures/test-call";

const valueOf = (resource: NodeResource | undefined): unknown =>
  resource && "value" in resource.yaml ? resource.yaml.value : undefined;

describe("extensionStatuses", () => {
  it("ends with the virtual extension of the schematic", () => {
    const { sim, worker } = testSimulated();
    const values = extensionStatuses.list(sim, worker).map(valueOf);
    const names = values.map((value) => (value as { metadata: { name: string } }).metadata.name);
    assert.deepEqual(names, ["iscsi-tools", "util-linux-tools", "schematic"]);
    const schematic = values.at(-1) as { metadata: { version: string; author: string } };
    assert.equal(schematic.metadata.version, worker.running.schematicId);
    assert.match(schematic.metadata.author, /Image Factory \(https:\/\/factory\.talos\.dev\)/);
  });

  it("is empty for a plain image", () => {
    const { sim, worker } = testSimulated({ schematic: undefined });
    worker.running = { ...worker.running, schematicId: undefined, extensions: [] };
    assert.deepEqual(extensionStatuses.list(sim, worker), []);
  });
});

describe("services", () => {
  it("vanish while they do not run", () => {
    const { sim, worker } = testSimulated();
    const ids = (): string[] => services.list(sim, worker).map(({ id }) => id);
    assert.ok(ids().includes("kubelet"));
    const kubelet = worker.services.get("kubelet");
    assert.ok(kubelet);
    kubelet.state = "Preparing";
    assert.ok(!ids().includes("kubelet"));
  });
});

describe("machineStatuses", () => {
  it("tells stage and what is unmet", () => {
    const { sim, worker } = testSimulated();
    worker.ready = false;
    worker.unmet = [{ name: "services", reason: "kubelet not healthy" }];
    assert.deepEqual(valueOf(machineStatuses.list(sim, worker)[0]), {
      stage: "running",
      status: {
        ready: false,
        unmetConditions: [{ name: "services", reason: "kubelet not healthy" }],
      },
    });
  });
});

describe("diagnostics", () => {
  it("lists open problems", () => {
    const { sim, worker } = testSimulated();
    assert.deepEqual(diagnostics.list(sim, worker), []);
    worker.diagnostics = [{ message: "address overlap", details: ["eth0"] }];
    const problem = { message: "address overlap", details: ["eth0"] };
    assert.deepEqual(valueOf(diagnostics.list(sim, worker)[0]), problem);
  });
});

describe("securityStates", () => {
  it("knows of the unified kernel image from 1.10 on", () => {
    const stateAt = (talosVersion: string): SecurityState => {
      const { sim, worker } = testSimulated({ talosVersion, secureBoot: true });
      const [resource] = securityStates.list(sim, worker);
      return fromBinary(SecurityStateSchema, resource?.proto ?? Buffer.alloc(0));
    };
    for (const [version, bootedWithUki] of [
      ["1.9.5", false],
      ["1.10.0", true],
    ] as const) {
      const state = stateAt(version);
      assert.deepEqual([state.secureBoot, state.bootedWithUki], [true, bootedWithUki], version);
    }
  });
});

describe("systemInformations", () => {
  it("tells the UUID", () => {
    const { sim, worker } = testSimulated();
    const value = valueOf(systemInformations.list(sim, worker)[0]) as { uuid: string };
    assert.equal(value.uuid, worker.uuid);
  });
});

describe("volumeStatuses", () => {
  it("has a data partition above the minimum of health", () => {
    const { sim, worker } = testSimulated();
    const [resource] = volumeStatuses.list(sim, worker);
    const { size } = fromBinary(VolumeStatusSchema, resource?.proto ?? Buffer.alloc(0));
    // Less than the minimal disk of 6 GiB (v1.12.0 pkg/minimal), of which EPHEMERAL is a part.
    assert.ok(size > 6n * 1024n ** 3n);
  });
});

describe("imageFactorySchematics", () => {
  it("tells schematic and factory", () => {
    const { sim, worker } = testSimulated({ talosVersion: "1.14.0" });
    assert.deepEqual(valueOf(imageFactorySchematics.list(sim, worker)[0]), {
      schematicId: worker.running.schematicId,
      flavor: "",
      apiUrl: "https://factory.talos.dev",
    });
  });
});
