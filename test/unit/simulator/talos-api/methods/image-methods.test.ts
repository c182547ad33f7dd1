import assert from "node:assert/strict";
import { ContainerdNamespace } from "../../../../../simulator/proto/generated/common_pb";
import {
  imageList,
  imagePull,
  imageServiceList,
  imageServicePull,
  lifecycleUpgrade,
  namespaceOf,
} from "../../../../../simulator/talos-api/methods/image-methods";
import { settle } from "../../../../../simulator/cluster/clocks";
import { LifecycleServiceUpgradeResponseSchema } from "../../../../../simulator/proto/generated/machine_pb";
import { encode } from "../../../../../simulator/proto/grpc";
import { framesOf, testCall, testSimulated } from "../fixtures/test-call";

const image = "ghcr.io/siderolabs/kubelet:v1.35.0";
const cri = { driver: 1, namespace: ContainerdNamespace.NS_CRI };

describe("imagePull", () => {
  it("answers when the image lies in the namespace", async () => {
    const { sim, clock, worker } = testSimulated();
    const request = { namespace: ContainerdNamespace.NS_CRI, reference: image };
    const call = testCall(sim, worker);
    const answer = await settle(clock, Promise.resolve(imagePull(call, request)));
    assert.equal(answer.messages.length, 1);
    const list = await framesOf(imageList, call, { namespace: ContainerdNamespace.NS_CRI });
    assert.ok(list.some(({ name }) => name === image));
  });
});

describe("imageServicePull", () => {
  it("tells progress, then the reference with its digest", async () => {
    const { sim, clock, worker } = testSimulated({ talosVersion: "1.13.0" });
    const call = testCall(sim, worker);
    const pull = framesOf(imageServicePull, call, { containerd: cri, imageRef: image });
    const frames = await settle(clock, pull);
    const last = frames.at(-1)?.response;
    assert.equal(last?.case, "name");
    assert.match(last.value, /^ghcr\.io\/siderolabs\/kubelet@sha256:/);
    assert.ok(frames.length > 1);
    assert.ok(frames.slice(0, -1).every(({ response }) => response?.case === "pullProgress"));
    const list = await framesOf(imageServiceList, call, { containerd: cri });
    assert.ok(list.some(({ name }) => name === image));
  });

  it("is unknown below 1.13", async () => {
    const { sim, worker } = testSimulated({ talosVersion: "1.12.0" });
    const request = { containerd: cri, imageRef: image };
    const pull = framesOf(imageServicePull, testCall(sim, worker), request);
    await assert.rejects(pull, /unknown service machine.ImageService/);
  });
});

describe("namespaceOf", () => {
  it("takes what it does not know for the system's", () => {
    assert.equal(namespaceOf(ContainerdNamespace.NS_CRI), "cri");
    assert.equal(namespaceOf(ContainerdNamespace.NS_SYSTEM), "system");
    assert.equal(namespaceOf(undefined), "system");
  });
});

const containerd = { driver: 1, namespace: ContainerdNamespace.NS_SYSTEM };

describe("lifecycleUpgrade", () => {
  it("tells the installer's lines and an exit code that is on the wire though it is 0", async () => {
    const { sim, clock, worker } = testSimulated({ talosVersion: "1.13.0" });
    const call = testCall(sim, worker);
    const imageName = worker.running.image.replace(/:[^:]*$/, ":v1.13.9");
    await settle(clock, framesOf(imageServicePull, call, { containerd, imageRef: imageName }));
    const upgrade = framesOf(lifecycleUpgrade, call, { containerd, source: { imageName } });
    const frames = await settle(clock, upgrade);
    const last = frames.at(-1);
    assert.ok(frames.length > 1 && last);
    const wire = encode(LifecycleServiceUpgradeResponseSchema, last);
    // progress (field 1) of two bytes: exit_code (field 2, varint) 0.
    assert.deepEqual([...wire], [0x0a, 0x02, 0x10, 0x00]);
    assert.equal(worker.bootTarget.talosVersion, "1.13.9");
    assert.equal(worker.running.talosVersion, "1.13.0");
  });

  it("wants an image, and Talos 1.13", async () => {
    const young = testSimulated({ talosVersion: "1.13.0" });
    const without = { containerd, source: { imageName: "" } };
    const nothing = framesOf(lifecycleUpgrade, testCall(young.sim, young.worker), without);
    await assert.rejects(nothing, /installer image name is required/);
    const old = testSimulated({ talosVersion: "1.12.0" });
    const unknown = framesOf(lifecycleUpgrade, testCall(old.sim, old.worker), without);
    await assert.rejects(unknown, /unknown service machine.LifecycleService/);
  });
});
