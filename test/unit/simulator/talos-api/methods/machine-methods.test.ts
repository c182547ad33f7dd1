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
import { framesOf, testCall, testSimulated } from "../fixtures/test-call";

describe("upgrade", () => {
  it("answers with an actor once the image is validated, and the sequence goes on", async () => {
    const { sim, clock, worker } = testSimulated();
    const image = worker.running.image.replace(/:[^:]*$/, ":v1.12.4");
    const request = create(UpgradeRequestSchema, { image });
    const accepted = Promise.resolve(upgrade(testCall(sim, worker), request));
    const [message] = (await settle(clock, accepted)).messages;
    assert.equal(message?.ack, "Upgrade request received");
    assert.match(message.actorId, /^[0-9a-f-]{36}$/);
    assert.equal(worker.sequence, "upgrade");
  });
});

describe("reboot", () => {
  it("answers with an actor and passes the mode on", () => {
    const { sim, worker } = testSimulated();
    const { messages } = reboot(testCall(sim, worker), { mode: RebootRequest_Mode.POWERCYCLE });
    assert.match(messages[0]?.actorId ?? "", /^[0-9a-f-]{36}$/);
    const entry = sim.log.find(({ action }) => action === "reboot");
    assert.equal(entry?.detail, "powercycle");
  });

  it("knows no force before 1.12", () => {
    const { sim, worker } = testSimulated({ talosVersion: "1.11.0" });
    const call = testCall(sim, worker);
    assert.throws(() => reboot(call, { mode: RebootRequest_Mode.FORCE }), /invalid reboot mode/);
  });
});

describe("rollback", () => {
  it("answers with one empty message", () => {
    const { sim, worker } = testSimulated();
    worker.fallback = { ...worker.running, talosVersion: "1.11.6" };
    assert.equal(rollback(testCall(sim, worker)).messages.length, 1);
    assert.equal(worker.bootTarget.talosVersion, "1.11.6");
  });
});

describe("applyConfiguration", () => {
  it("tells which mode auto came to", () => {
    const { sim, worker } = testSimulated();
    const request = create(ApplyConfigurationRequestSchema, {
      data: Buffer.from(worker.machineConfig),
      mode: ApplyConfigurationRequest_Mode.AUTO,
    });
    const [message] = applyConfiguration(testCall(sim, worker), request).messages;
    assert.equal(message?.mode, ApplyConfigurationRequest_Mode.NO_REBOOT);
  });

  it("refuses what is no configuration", () => {
    const { sim, worker } = testSimulated();
    const request = create(ApplyConfigurationRequestSchema, { data: Buffer.from("a: b") });
    assert.throws(() => applyConfiguration(testCall(sim, worker), request), /v1alpha1/);
  });
});

describe("serviceList", () => {
  it("fills events and health of every service, in order", () => {
    const { sim, controlPlane } = testSimulated();
    const services = serviceList(testCall(sim, controlPlane)).messages[0]?.services ?? [];
    const ids = services.map(({ id }) => id);
    assert.deepEqual(ids, [...controlPlane.services.keys()].sort());
    // Without them talosctl panics (run: 1.9.5 to 1.13.0).
    assert.ok(services.every(({ events, health }) => events?.events.length === 1 && health));
    assert.equal(services.find(({ id }) => id === "etcd")?.health?.healthy, true);
  });
});

describe("the calls that change services", () => {
  it("restart kubelet and refuse the others", () => {
    const { sim, worker } = testSimulated();
    const call = testCall(sim, worker);
    assert.match(serviceRestart(call, { id: "kubelet" }).messages[0]?.resp ?? "", /restarted/);
    assert.match(serviceStart(call, { id: "kubelet" }).messages[0]?.resp ?? "", /started/);
    assert.throws(() => serviceStop(call, { id: "kubelet" }), /doesn't support stop/);
    assert.throws(() => serviceRestart(call, { id: "apid" }), /doesn't support restart/);
    assert.throws(() => serviceStart(call, { id: "nothing" }), /not registered/);
  });
});

describe("version", () => {
  it("tells what runs and on which platform", () => {
    const { sim, controlPlane } = testSimulated({ talosVersion: "1.13.9", platform: "aws" });
    const [message] = version(testCall(sim, controlPlane)).messages;
    assert.equal(message?.version?.tag, "v1.13.9");
    assert.deepEqual([message.platform?.name, message.platform?.mode], ["aws", "cloud"]);
    assert.equal(message.features?.rbac, true);
  });
});

describe("hostname", () => {
  it("is the node's name", () => {
    const { sim, worker } = testSimulated();
    assert.equal(hostname(testCall(sim, worker)).messages[0]?.hostname, worker.name);
  });
});

describe("memory", () => {
  it("tells the node's memory in KiB", () => {
    const { sim, worker } = testSimulated();
    worker.memoryKiB = 2048;
    assert.equal(memory(testCall(sim, worker)).messages[0]?.meminfo?.memtotal, 2048n);
  });
});

describe("read", () => {
  it("gives the boot id, the UUID and the stored configuration", async () => {
    const { sim, worker } = testSimulated();
    const call = testCall(sim, worker);
    const [boot] = await framesOf(read, call, { path: "/proc/sys/kernel/random/boot_id" });
    assert.equal(String(boot?.bytes).trim(), worker.bootId);
    const [uuid] = await framesOf(read, call, { path: "/sys/class/dmi/id/product_uuid" });
    assert.equal(String(uuid?.bytes).trim(), worker.uuid);
    const [config] = await framesOf(read, call, { path: "/system/state/config.yaml" });
    assert.equal(String(config?.bytes), worker.machineConfig);
  });

  it("knows no other file", async () => {
    const { sim, worker } = testSimulated();
    const call = testCall(sim, worker);
    await assert.rejects(framesOf(read, call, { path: "/etc/passwd" }), /no such file/);
  });
});

describe("kubeconfig", () => {
  it("packs one file", async () => {
    const { sim, controlPlane } = testSimulated();
    const frames = await framesOf(kubeconfig, testCall(sim, controlPlane), {});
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
    const { sim, worker } = testSimulated();
    await assert.rejects(framesOf(kubeconfig, testCall(sim, worker), {}), /only available/);
  });
});
