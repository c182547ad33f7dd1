import assert from "node:assert/strict";
import { attemptAnnotation, fallbackAnnotation } from "../../../../provider/model/fallback";
import { cordonAnnotation } from "../../../../provider/model/node";
import { type KubernetesApi, PortError } from "../../../../provider/ports";
import { guardPorts } from "../../../../provider/lease/guard-ports";
import type { HeldLease } from "../../../../provider/lease/hold-lease";
import { annotate } from "../../../../provider/run/upgrade/node/fallback";
import { waitingTaint } from "../../../../provider/model/node";
import { startCluster } from "../../simulator/in-process/start-cluster";
import type { AnnotationChanges } from "../../../../provider/state/next-record";
import { sampleError } from "../../../support/sample-error";
import { withCordon } from "../../../support/with-cordon";

const node = "demo-worker-1";
const address = "10.5.0.5";
const options = { deadlineMs: 1_800_000 };
const image = "ghcr.io/siderolabs/installer:v1.13.0";

/** Guarded ports whose lease verification is the given function. */
function guarded(verify: () => Promise<void> = () => Promise.resolve()) {
  const started = startCluster({ workloads: [] });
  const verifications: number[] = [];
  const heldLease: HeldLease = {
    operations: new Set(),
    unconfirmed: new Set(),
    verify: (freshMs) => {
      verifications.push(freshMs);
      return verify();
    },
    setRecord: () => undefined,
    publishProgress: () => () => undefined,
    release: () => Promise.resolve(),
    leave: () => Promise.resolve(undefined),
  };
  const recorded: [string, AnnotationChanges][] = [];
  const record = (name: string, annotations: AnnotationChanges): void =>
    void recorded.push([name, annotations]);
  const guard = guardPorts(started.ports, heldLease, record);
  return { ...started, heldLease, verifications, recorded, guard };
}

const lost = (): Promise<never> =>
  Promise.reject(sampleError("LEASE_LOST", { values: { reason: "it was taken by bob" } }));

describe("guardPorts", () => {
  it("verifies the Lease before every mutation", async () => {
    const { guard, verifications, settle, ports } = guarded();
    const [pod] = await settle(ports.kubernetes.systemPods());
    assert.ok(pod !== undefined);
    const { kubernetes, talosctl } = guard;
    const changes: (() => Promise<unknown>)[] = [
      () => kubernetes.patchNode(node, { unschedulable: true, annotations: {} }),
      () => kubernetes.annotateNode(node, { a: "b" }),
      () => kubernetes.setNodeTaint(node, waitingTaint, "present"),
      () => kubernetes.evict(pod),
      () => kubernetes.deletePod(pod),
      () => kubernetes.setPodDetached(pod, false),
      () => talosctl.pullImage(node, image, options),
      () =>
        talosctl.upgrade(
          { node: address, image, legacy: true, rebootMode: "default", endpoints: [] },
          options,
        ),
      () => talosctl.upgradeKubernetes({ node: "10.5.0.2", to: "1.35.1", prune: false }, options),
      () => talosctl.forfeitLeadership("10.5.0.2", options),
      () => talosctl.reboot({ node: address, rebootMode: "default", endpoints: [] }, options),
    ];
    for (const [index, change] of changes.entries()) {
      await settle(change());
      assert.equal(verifications.length, index + 1);
    }
  });

  it("does not verify the Lease for reads", async () => {
    const { guard, verifications, settle } = guarded(lost);
    await settle(guard.kubernetes.nodes());
    await settle(guard.kubernetes.pdbs());
    await settle(guard.talosctl.version());
    await settle(guard.talos.bootId(address));
    assert.deepEqual(verifications, []);
  });

  it("rejects mutations immediately once the Lease is lost", async () => {
    const { guard, sim, clock, settle } = guarded(lost);
    const patch = { unschedulable: true, annotations: {} };
    await assert.rejects(settle(guard.kubernetes.patchNode(node, patch)), { code: "LEASE_LOST" });
    const task = {
      node: address,
      image,
      legacy: false,
      rebootMode: "default",
      endpoints: [],
    } as const;
    await assert.rejects(settle(guard.talosctl.upgrade(task, options)), { code: "LEASE_LOST" });
    assert.equal(await settle(annotate(guard, node, { a: "b" })), "it was taken by bob");
    assert.deepEqual(sim.log, []);
    assert.ok(clock.now() < 1_000);
  });

  it("leaves a cordon to the next holder when the Lease is lost meanwhile", async () => {
    let isLost = false;
    const { guard, clock, settle, ports } = guarded(() => (isLost ? lost() : Promise.resolve()));
    const body = (): Promise<void> => {
      isLost = true;
      return lost();
    };
    await assert.rejects(settle(withCordon(guard, node, body)), { code: "LEASE_LOST" });
    const left = (await settle(ports.kubernetes.nodes())).find(({ name }) => name === node);
    assert.equal(left?.unschedulable, true);
    assert.equal(left.annotations[cordonAnnotation], "false");
    assert.ok(clock.now() < 1_000);
  });

  it("tracks a node as in flight while it is cordoned, and a command while it runs", async () => {
    const { guard, heldLease, settle } = guarded();
    const seen: string[][] = [];
    const sample = (): void => void seen.push([...heldLease.operations]);
    const task = { node: "10.5.0.2", to: "1.35.1", prune: false };
    await settle(
      withCordon(guard, node, async () => {
        sample();
        await guard.talosctl.upgradeKubernetes(task, { ...options, onLine: sample });
      }),
    );
    sample();
    assert.deepEqual(seen[0], [node]);
    assert.deepEqual(seen[1], [node, "Kubernetes to 1.35.1"]);
    assert.deepEqual(seen.at(-1), []);
  });

  it("tracks a request as unsettled until its response, and a boot until the node is uncordoned", async () => {
    const { guard, heldLease, settle, ports } = guarded();
    const seen: string[][] = [];
    const sample = (): void => void seen.push([...heldLease.unconfirmed]);
    const pod = { namespace: "shop", name: "web", uid: "1" };
    const target = { node: address, image, legacy: true, rebootMode: "default", endpoints: [] };
    const kubernetes: KubernetesApi = {
      ...ports.kubernetes,
      evict: (given) => (sample(), ports.kubernetes.evict(given)),
    };
    const sampling = guardPorts({ ...ports, kubernetes }, heldLease, () => undefined);
    await settle(
      withCordon(guard, node, async () => {
        sample();
        await sampling.kubernetes.evict(pod);
        await guard.talosctl.upgrade({ ...target, rebootMode: "default" }, options);
        sample();
      }),
    );
    sample();
    assert.deepEqual(seen, [[], ["the eviction of shop/web"], [`the boot of ${address}`], []]);
  });

  it("records an annotation before it is set and after it is removed", async () => {
    const { guard, recorded, settle, sim } = guarded();
    const annotate = (annotations: Record<string, string | null>) =>
      settle(guard.kubernetes.annotateNode(node, annotations));
    const takeRecorded = () =>
      recorded.splice(0).filter(([, annotations]) => Object.keys(annotations).length > 0);
    await settle(withCordon(guard, node, () => Promise.resolve()));
    assert.deepEqual(takeRecorded(), [
      [node, { cordon: "false" }],
      [node, { cordon: undefined }],
    ]);
    await annotate({ "theirs.test/mark": "x", [attemptAnnotation]: "attempt" });
    await annotate({ [fallbackAnnotation]: "fallback", [attemptAnnotation]: null });
    assert.deepEqual(takeRecorded(), [
      [node, { attempt: "attempt" }],
      [node, { fallback: "fallback" }],
      [node, { attempt: undefined }],
    ]);
    for (const member of sim.etcd.members) member.isStarted = false;
    await assert.rejects(annotate({ [attemptAnnotation]: "attempt" }), { kind: "unreachable" });
    await assert.rejects(annotate({ [fallbackAnnotation]: null }), { kind: "unreachable" });
    assert.deepEqual(takeRecorded(), [[node, { attempt: "attempt" }]]);
  });

  it("records that nodes have taints until the last is removed", async () => {
    const { guard, recorded, settle } = guarded();
    const other = "demo-control-plane-1";
    const states = [];
    for (const [name, state] of [
      [node, "present"],
      [other, "present"],
      [node, "absent"],
      [other, "absent"],
    ] as const) {
      await settle(guard.kubernetes.setNodeTaint(name, waitingTaint, state));
      states.push(recorded.at(-1)?.[1]);
    }
    assert.deepEqual(
      states,
      [true, true, true, false].map((hasTaints) => ({ hasTaints })),
    );
  });

  it("delays a command until the Lease is verified, and fails if it never is", async () => {
    let failures = 3;
    const unreachable = new PortError({ kind: "unreachable", message: "the API server is down" });
    const verify = () => (failures-- > 0 ? Promise.reject(unreachable) : Promise.resolve());
    const { guard, settle } = guarded(verify);
    await settle(guard.talosctl.forfeitLeadership("10.5.0.2", options));
    failures = Infinity;
    await assert.rejects(settle(guard.talosctl.forfeitLeadership("10.5.0.2", options)), {
      code: "LEASE_UNPROVEN",
      message: /the API server is down/,
    });
  });
});
