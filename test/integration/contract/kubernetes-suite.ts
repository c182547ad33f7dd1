import assert from "node:assert/strict";
import { fieldsOf, listOf } from "../../../provider/model/fields";
import { waitingTaint, exclusionLabel } from "../../../provider/model/node";
import {
  bareNode,
  pdb,
  type Json,
  type KubernetesUnderTest,
  lease,
  pod,
  type RawResponse,
} from "./kubernetes-under-test";
import {
  accessContract,
  countContract,
  customObjectsContract,
  journalContract,
  leaseContract,
} from "./port-contracts";
import type { PodFacts } from "../../../provider/workloads/pod";

const namespace = "contract";
const nodeName = "contract-node";
const otherUid = "00000000-0000-4000-8000-000000000000";

/** The API server behavior that the provider's adapter and the simulator rely on. */
export function kubernetesSuite(title: string, open: () => Promise<KubernetesUnderTest>): void {
  describe(`Kubernetes API contract: ${title}`, function () {
    let opened: KubernetesUnderTest | undefined;
    const cluster = (): KubernetesUnderTest => {
      if (opened === undefined) throw new Error("The cluster is not open yet.");
      return opened;
    };

    before(async () => {
      opened = await open();
      await fill(opened);
    });

    after(() => opened?.stop());

    nodeContract(cluster);
    podContract(cluster);
    evictionContract(cluster);
    countContract(cluster);
    leaseContract(() => cluster().leases);
    accessContract(cluster);
    journalContract(cluster);
    customObjectsContract(cluster);
    objectContract(cluster);

    it("reports the stage of each feature gate in its metrics", async () => {
      const gates = await cluster().inspection.featureStages();
      const stages = new Map(gates.map(({ name, stage }) => [name, stage]));
      const names = ["EventedPLEG", "GracefulNodeShutdown", "ImageMaximumGCAge", "KMSv1"];
      assert.deepEqual(
        names.map((name) => stages.get(name)),
        ["ALPHA", "BETA", "GA", "DEPRECATED"],
      );
    });
  });
}

const podsPath = `/api/v1/namespaces/${namespace}/pods`;
const pdbPath = `/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets`;
const leasesPath = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
const mapsPath = `/api/v1/namespaces/${namespace}/configmaps`;

type Send = KubernetesUnderTest["send"];

async function create(send: Send, path: string, body: object): Promise<void> {
  const { code, body: response } = await send({ method: "POST", path, body });
  assert.equal(code, 201, JSON.stringify(response));
}

async function patch(send: Send, path: string, body: object): Promise<void> {
  const contentType = "application/merge-patch+json";
  const { code, body: response } = await send({ method: "PATCH", path, contentType, body });
  assert.equal(code, 200, JSON.stringify(response));
}

async function fill({ send }: KubernetesUnderTest): Promise<void> {
  const metadata = { name: namespace };
  await create(send, "/api/v1/namespaces", { apiVersion: "v1", kind: "Namespace", metadata });
  await create(send, "/api/v1/nodes", bareNode(nodeName));
  for (const name of ["one", "two", "free"]) {
    const app = name === "free" ? "free" : "web";
    await create(send, podsPath, pod({ namespace, name, node: nodeName, app }));
    // No kubelet or controller runs with the real API server, so the test writes their status.
    const lastTransitionTime = "2026-01-01T00:00:00Z";
    const conditions = [{ type: "Ready", status: "True", lastTransitionTime }];
    await patch(send, `${podsPath}/${name}/status`, { status: { phase: "Running", conditions } });
  }
  await create(send, pdbPath, pdb({ namespace, name: "web", minAvailable: 2 }));
  await setPdbStatus(send, { disruptionsAllowed: 0, desiredHealthy: 2 });
}

async function setPdbStatus(
  send: Send,
  counts: { readonly disruptionsAllowed: number; readonly desiredHealthy: number },
): Promise<void> {
  const found = await send({ method: "GET", path: `${pdbPath}/web` });
  const { generation: observedGeneration } = found.body.metadata as { generation: number };
  const status = { ...counts, currentHealthy: 2, expectedPods: 2, observedGeneration };
  await patch(send, `${pdbPath}/web/status`, { status });
}

function nodeContract(cluster: () => KubernetesUnderTest): void {
  const read = async () => {
    const node = (await cluster().api.nodes()).find(({ name }) => name === nodeName);
    assert.ok(node);
    return node;
  };

  it("lists nodes with the status that the kubelet reported", async () => {
    const { role, kubeletVersion, addresses, ready, unschedulable, labels } = await read();
    assert.deepEqual([role, kubeletVersion, addresses], ["worker", "1.35.0", ["10.5.9.9"]]);
    assert.deepEqual([ready, unschedulable, labels.zone], [true, false, "a"]);
  });

  it("cordons with one patch that sets and removes annotations and keeps the others", async () => {
    const { api } = cluster();
    for (const [unschedulable, value] of [
      [true, "false"],
      [false, null],
    ] as const) {
      await api.patchNode(nodeName, { unschedulable, annotations: { "a.test/flag": value } });
      const node = await read();
      assert.equal(node.unschedulable, unschedulable);
      assert.equal(node.annotations["a.test/flag"], value ?? undefined);
      assert.equal(node.annotations["a.test/kept"], "yes");
    }
  });

  it("annotates without changing the cordon", async () => {
    const { api } = cluster();
    await api.patchNode(nodeName, { unschedulable: true, annotations: {} });
    await api.annotateNode(nodeName, { "a.test/note": "text" });
    assert.equal((await read()).unschedulable, true);
    await api.patchNode(nodeName, { unschedulable: false, annotations: { "a.test/note": null } });
  });

  it("sets a label, and removes it with the cordon", async () => {
    const { api } = cluster();
    const { key, value } = exclusionLabel;
    const { labels } = await read();
    await api.annotateNode(nodeName, {}, { [key]: value });
    assert.deepEqual((await read()).labels, { ...labels, [key]: value });
    await api.patchNode(nodeName, {
      unschedulable: false,
      annotations: {},
      labels: { [key]: null },
    });
    assert.deepEqual((await read()).labels, labels);
  });

  it("lists only the names of Secrets", async () => {
    const { api, send } = cluster();
    const type = { apiVersion: "v1", kind: "Secret" };
    const metadata = { name: "listed" };
    const body = { ...type, metadata, data: { key: "dGV4dA==" } };
    await send({ method: "POST", path: "/api/v1/namespaces/default/secrets", body });
    const selection = { ...type, namespace: "default", namesOnly: true };
    assert.deepEqual(await api.objects(selection), [{ metadata }]);
    assert.deepEqual(await api.objects({ ...selection, name: "listed" }), [{ metadata }]);
    assert.deepEqual(await api.objects({ ...selection, name: "another" }), []);
  });

  it("keeps every taint that is added or removed concurrently", async () => {
    const { api, send } = cluster();
    const set = (key: string, state: "present" | "absent") =>
      api.setNodeTaint(nodeName, { key, effect: "PreferNoSchedule" }, state);
    const keys = async () => {
      const { body } = await send({ method: "GET", path: `/api/v1/nodes/${nodeName}` });
      const taints = listOf(fieldsOf(body["spec"])["taints"]);
      return taints
        .filter(({ effect }) => effect === "PreferNoSchedule")
        .map(({ key }) => key)
        .sort();
    };
    const ours = waitingTaint.key;
    await Promise.all([set("a", "present"), set("b", "present"), set(ours, "present")]);
    assert.deepEqual([await keys(), (await read()).hasWaitingTaint], [["a", "b", ours], true]);
    await Promise.all([set("a", "absent"), set("c", "present"), set(ours, "absent")]);
    assert.deepEqual([await keys(), (await read()).hasWaitingTaint], [["b", "c"], undefined]);
    await Promise.all([set("b", "absent"), set("c", "absent")]);
    assert.deepEqual(await keys(), []);
  });

  it("creates Events that the search of kubectl describe node finds", async () => {
    const { api, send } = cluster();
    const event = {
      node: nodeName,
      type: "Normal",
      message: "text",
      at: 1_700_000_000_123,
    } as const;
    for (const reason of ["First", "Second"]) await api.createNodeEvent({ ...event, reason });
    const fields = { kind: "Node", namespace: "", name: nodeName, uid: nodeName };
    const selector = Object.entries(fields).map(([key, value]) => `involvedObject.${key}=${value}`);
    const path = `/api/v1/events?fieldSelector=${encodeURIComponent(selector.join())}`;
    const { body } = await send({ method: "GET", path });
    assert.deepEqual(
      listOf(body["items"])
        .map(({ reason }) => reason)
        .sort(),
      ["First", "Second"],
    );
  });

  it("fails to patch a missing Node", async () => {
    const patch = { unschedulable: true, annotations: {} };
    await assert.rejects(cluster().api.patchNode("nowhere", patch), { kind: "not-found" });
  });
}

function podContract(cluster: () => KubernetesUnderTest): void {
  it("lists the raw pods of one node", async () => {
    const podsOn = async (node: string, name?: string) => {
      const named = name === undefined ? {} : { name };
      const selection = { apiVersion: "v1", kind: "Pod", namespace: undefined, node, ...named };
      const pods = await cluster().api.objects(selection);
      return pods?.map(({ metadata }) => (metadata as { name: string }).name).toSorted();
    };
    assert.deepEqual(await podsOn(nodeName), ["free", "one", "two"]);
    assert.deepEqual(await podsOn(nodeName, "one"), ["one"]);
    assert.deepEqual(await podsOn("nowhere"), []);
  });

  it("lists the pods of one node", async () => {
    const pods = await cluster().api.podsOnNode(nodeName);
    assert.deepEqual(pods.map(({ name }) => name).toSorted(), ["free", "one", "two"]);
    const one = pods.find(({ name }) => name === "one");
    const { ready, phase, hasLocalData, terminating, controller } = one ?? {};
    assert.deepEqual([ready, phase, hasLocalData], [true, "Running", true]);
    assert.deepEqual([terminating, controller], [false, undefined]);
  });

  it("applies a PDB's matchExpressions and reports its healthy pods", async () => {
    const pdbs = await cluster().api.pdbs();
    const web = pdbs.find((each) => each.namespace === namespace);
    assert.deepEqual(web?.pods.toSorted(), ["one", "two"]);
    assert.deepEqual([web.disruptionsAllowed, web.currentHealthy, web.expectedPods], [0, 2, 2]);
  });
}

function evictionContract(cluster: () => KubernetesUnderTest): void {
  const podNamed = async (name: string): Promise<PodFacts> => {
    const found = (await cluster().api.podsOnNode(nodeName)).find((each) => each.name === name);
    assert.ok(found);
    return found;
  };

  it("rejects an eviction that a PDB blocks, with 429 and a body that names the PDB", async () => {
    const metadata = { name: "one", namespace };
    const body = { apiVersion: "policy/v1", kind: "Eviction", metadata };
    const path = `${podsPath}/one/eviction`;
    const response = await cluster().send({ method: "POST", path, body });
    assert.deepEqual(statusFields(response), {
      code: 429,
      kind: "Status",
      apiVersion: "v1",
      status: "Failure",
      reason: "TooManyRequests",
      message: "Cannot evict pod as it would violate the pod's disruption budget.",
      causes: [
        {
          reason: "DisruptionBudget",
          message: "The disruption budget web needs 2 healthy pods and has 2 currently",
        },
      ],
    });
  });

  it("reports the blocked eviction through the adapter", async () => {
    const refusal = await cluster().api.evict(await podNamed("one"));
    assert.equal(refusal.kind, "refused");
    assert.match(refusal.reason, /budget web needs 2 healthy pods and has 2 currently/);
  });

  it("treats a pod with another UID as gone", async () => {
    const otherPod = { namespace, name: "free", uid: otherUid };
    assert.deepEqual(await cluster().api.evict(otherPod), { kind: "gone" });
    assert.deepEqual(await cluster().api.evict({ ...otherPod, name: "nobody" }), { kind: "gone" });
    assert.equal((await podNamed("free")).terminating, false);
  });

  it("checks the PDB before the pod's UID", async () => {
    const otherPod = { namespace, name: "one", uid: otherUid };
    assert.equal((await cluster().api.evict(otherPod)).kind, "refused");
    assert.equal((await podNamed("one")).terminating, false);
  });

  it("evicts once the PDB allows it", async () => {
    const { send } = cluster();
    await patch(send, `${pdbPath}/web`, { spec: { minAvailable: 1 } });
    await setPdbStatus(send, { disruptionsAllowed: 1, desiredHealthy: 1 });
    assert.deepEqual(await cluster().api.evict(await podNamed("two")), { kind: "accepted" });
    const left = (await cluster().api.podsOnNode(nodeName)).find(({ name }) => name === "two");
    assert.equal(left?.terminating ?? true, true);
  });

  it("deletes only the pod with the given UID", async () => {
    const free = await podNamed("free");
    await cluster().api.deletePod({ ...free, uid: otherUid });
    assert.equal((await podNamed("free")).terminating, false);
    await cluster().api.deletePod(free);
    const left = (await cluster().api.podsOnNode(nodeName)).find(({ name }) => name === "free");
    assert.equal(left?.terminating ?? true, true);
    await cluster().api.deletePod({ namespace, name: "nobody", uid: free.uid });
  });
}

const configMap = (name: string) => ({
  ...{ apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace } },
});

function objectContract(cluster: () => KubernetesUnderTest): void {
  it("lets only one of two writers change a Lease", async () => {
    const { send } = cluster();
    const made = await send({ method: "POST", path: leasesPath, body: lease(namespace, "first") });
    assert.equal(made.code, 201);
    const again = await send({ method: "POST", path: leasesPath, body: lease(namespace, "other") });
    assert.deepEqual([again.code, again.body.reason], [409, "AlreadyExists"]);
    const path = `${leasesPath}/upgrade`;
    const spec = { holderIdentity: "second", leaseDurationSeconds: 60 };
    const renewed = await send({ method: "PUT", path, body: { ...made.body, spec } });
    assert.equal(renewed.code, 200);
    const stale = await send({ method: "PUT", path, body: { ...made.body, spec } });
    assert.deepEqual([stale.code, stale.body.reason], [409, "Conflict"]);
    assert.match(
      String(stale.body.message),
      /the object has been modified; please apply your changes to the latest version and try again$/,
    );
    const kept = await send({ method: "GET", path });
    assert.equal((kept.body.spec as Json).holderIdentity, "second");
  });

  it("creates and changes by server-side apply", async () => {
    const apply = (value: string): Promise<RawResponse> =>
      cluster().send({
        method: "PATCH",
        path: `${mapsPath}/applied?fieldManager=contract`,
        contentType: "application/apply-patch+yaml",
        body: { ...configMap("applied"), data: { key: value } },
      });
    for (const value of ["one", "two", "two"]) {
      const { code, body } = await apply(value);
      assert.ok(code === 200 || code === 201, JSON.stringify(body));
      assert.deepEqual(body.data, { key: value });
    }
  });

  it("sends a watcher the changes after its resourceVersion", async () => {
    const { send, watch } = cluster();
    const list = await send({ method: "GET", path: mapsPath });
    const { resourceVersion } = list.body.metadata as { resourceVersion: string };
    const query = `watch=true&resourceVersion=${resourceVersion}&timeoutSeconds=30`;
    const seen = watch(`${mapsPath}?${query}`, 3);
    await create(send, mapsPath, configMap("watched"));
    const path = `${mapsPath}/watched`;
    await patch(send, path, { data: { a: "b" } });
    await send({ method: "DELETE", path });
    const events = await seen;
    assert.deepEqual(
      events.map(({ type, object }) => [type, (object.metadata as Json).name]),
      [
        ["ADDED", "watched"],
        ["MODIFIED", "watched"],
        ["DELETED", "watched"],
      ],
    );
  });

  it("returns 410 to a watcher whose resourceVersion is too old", async () => {
    const { send, forgetChanges, watch } = cluster();
    const { body } = await send({ method: "GET", path: mapsPath });
    const { resourceVersion } = body.metadata as { resourceVersion: string };
    await create(send, mapsPath, configMap("watched-later"));
    await send({ method: "DELETE", path: `${mapsPath}/watched-later` });
    await forgetChanges();
    const query = `watch=true&resourceVersion=${resourceVersion}&timeoutSeconds=30`;
    const [event] = await watch(`${mapsPath}?${query}`, 1);
    assert.equal(event?.type, "ERROR");
    assert.deepEqual([event.object.code, event.object.reason], [410, "Expired"]);
  });
}

/** The fields of a Status response that callers rely on. */
function statusFields({ code, body }: RawResponse): Json {
  const { kind, apiVersion, status, reason, message, details } = body;
  const causes = (details as { causes?: unknown } | undefined)?.causes;
  return { code, kind, apiVersion, status, reason, message, causes };
}
