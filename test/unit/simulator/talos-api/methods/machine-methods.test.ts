import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { create } from "@bufbuild/protobuf";
import { extract } from "tar-stream";
import {
  ApplyConfigurationRequest_Mode,
  ApplyConfigurationRequestSchema,
  RebootRequest_Mode,
  UpgradeRequestSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import {
  applyConfiguration,
  hostname,
  kubeconfig,
  memory,
  read,
  reboot,
  rollback,
  serviceList,
  serviceRestart,
  serviceStart,
  serviceStop,
  upgrade,
  version,
} from "../../../../../simulator/talos-api/methods/machine-methods";
import { settle } from "../../../../../simulator/cluster/clocks";
import { framesOf, testCall, testWorld } from "../fixtures/test-call";

describe("upgrade", () => {
  it("answers with an actor once the image is validated, and the sequence goes on", async () => {
    const { world, clock, worker } = testWorld();
    const image = worker.running.image.replace(/:[^:]*$/, ":v1.12.4");
    const request = create(UpgradeRequestSchema, { image });
    const accepted = Promise.resolve(upgrade(testCall(world, worker), request));
    const [message] = (await settle(clock, accepted)).messages;
    assert.equal(message?.ack, "Upgrade request received");
    assert.match(message.actorId, /^[0-9a-f-]{36}$/);
    assert.equal(worker.sequence, "upgrade");
  });
});

describe("reboot", () => {
  it("answers with an actor and passes the mode on", () => {
    const { world, worker } = testWorld();
    const { messages } = reboot(testCall(world, worker), { mode: RebootRequest_Mode.POWERCYCLE });
    assert.match(messages[0]?.actorId ?? "", /^[0-9a-f-]{36}$/);
    const entry = world.log.find(({ action }) => action === "reboot");
    assert.equal(entry?.detail, "powercycle");
  });

  it("knows no force before 1.12", () => {
    const { world, worker } = testWorld({ talosVersion: "1.11.0" });
    const call = testCall(world, worker);
    assert.throws(() => reboot(call, { mode: RebootRequest_Mode.FORCE }), /invalid reboot mode/);
  });
});

describe("rollback", () => {
  it("answers with one empty message", () => {
    const { world, worker } = testWorld();
    worker.fallback = { ...worker.running, talosVersion: "1.11.6" };
    assert.equal(rollback(testCall(world, worker)).messages.length, 1);
    assert.equal(worker.bootTarget.talosVersion, "1.11.6");
  });
});

describe("applyConfiguration", () => {
  it("tells which mode auto came to", () => {
    const { world, worker } = testWorld();
    const request = create(ApplyConfigurationRequestSchema, {
      data: Buffer.from(worker.machineConfig),
      mode: ApplyConfigurationRequest_Mode.AUTO,
    });
    const [message] = applyConfiguration(testCall(world, worker), request).messages;
    assert.equal(message?.mode, ApplyConfigurationRequest_Mode.NO_REBOOT);
  });

  it("refuses what is no configuration", () => {
    const { world, worker } = testWorld();
    const request = create(ApplyConfigurationRequestSchema, { data: Buffer.from("a: b") });
    assert.throws(() => applyConfiguration(testCall(world, worker), request), /v1alpha1/);
  });
});

describe("serviceList", () => {
  it("fills events and health of every service, in order", () => {
    const { world, controlPlane } = testWorld();
    const services = serviceList(testCall(world, controlPlane)).messages[0]?.services ?? [];
    const ids = services.map(({ id }) => id);
    assert.deepEqual(ids, [...controlPlane.services.keys()].sort());
    // Without them talosctl panics (run: 1.9.5 to 1.13.0).
    assert.ok(services.every(({ events, health }) => events?.events.length === 1 && health));
    assert.equal(services.find(({ id }) => id === "etcd")?.health?.healthy, true);
  });
});

describe("the calls that change services", () => {
  it("restart kubelet and refuse the others", () => {
    const { world, worker } = testWorld();
    const call = testCall(world, worker);
    assert.match(serviceRestart(call, { id: "kubelet" }).messages[0]?.resp ?? "", /restarted/);
    assert.match(serviceStart(call, { id: "kubelet" }).messages[0]?.resp ?? "", /started/);
    assert.throws(() => serviceStop(call, { id: "kubelet" }), /doesn't support stop/);
    assert.throws(() => serviceRestart(call, { id: "apid" }), /doesn't support restart/);
    assert.throws(() => serviceStart(call, { id: "nothing" }), /not registered/);
  });
});

describe("version", () => {
  it("tells what runs and on which platform", () => {
    const { world, controlPlane } = testWorld({ talosVersion: "1.13.9", platform: "aws" });
    const [message] = version(testCall(world, controlPlane)).messages;
    assert.equal(message?.version?.tag, "v1.13.9");
    assert.deepEqual([message.platform?.name, message.platform?.mode], ["aws", "cloud"]);
    assert.equal(message.features?.rbac, true);
  });
});

describe("hostname", () => {
  it("is the node's name", () => {
    const { world, worker } = testWorld();
    assert.equal(hostname(testCall(world, worker)).messages[0]?.hostname, worker.name);
  });
});

describe("memory", () => {
  it("tells the node's memory in KiB", () => {
    const { world, worker } = testWorld();
    worker.memoryKiB = 2048;
    assert.equal(memory(testCall(world, worker)).messages[0]?.meminfo?.memtotal, 2048n);
  });
});

describe("read", () => {
  it("gives the boot id, the UUID and the stored configuration", async () => {
    const { world, worker } = testWorld();
    const call = testCall(world, worker);
    const [boot] = await framesOf(read, call, { path: "/proc/sys/kernel/random/boot_id" });
    assert.equal(String(boot?.bytes).trim(), worker.bootId);
    const [uuid] = await framesOf(read, call, { path: "/sys/class/dmi/id/product_uuid" });
    assert.equal(String(uuid?.bytes).trim(), worker.uuid);
    const [config] = await framesOf(read, call, { path: "/system/state/config.yaml" });
    assert.equal(String(config?.bytes), worker.machineConfig);
  });

  it("knows no other file", async () => {
    const { world, worker } = testWorld();
    const call = testCall(world, worker);
    await assert.rejects(framesOf(read, call, { path: "/etc/passwd" }), /no such file/);
  });
});

describe("kubeconfig", () => {
  it("packs one file", async () => {
    const { world, controlPlane } = testWorld();
    const frames = await framesOf(kubeconfig, testCall(world, controlPlane), {});
    const archive = extract();
    archive.end(gunzipSync(Buffer.concat(frames.map(({ bytes }) => bytes))));
    const files: [string, string][] = [];
    for await (const entry of archive) {
      const chunks: Buffer[] = [];
      for await (const chunk of entry) chunks.push(Buffer.from(chunk as Uint8Array));
      files.push([entry.header.name, Buffer.concat(chunks).toString()]);
    }
    assert.deepEqual(files, [["kubeconfig", "the kubeconfig"]]);
  });

  it("is not there on workers", async () => {
    const { world, worker } = testWorld();
    await assert.rejects(framesOf(kubeconfig, testCall(world, worker), {}), /only available/);
  });
});
