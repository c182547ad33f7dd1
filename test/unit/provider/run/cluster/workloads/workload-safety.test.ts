import assert from "node:assert/strict";
import { baselineAnnotation } from "../../../../../../provider/model/fallback";
import {
  installObjects,
  pauseImage,
  withBehavior,
  withSpec,
} from "../../../../../../simulator/cluster/add-ons/install-objects";
import {
  installInventedOperator,
  type InventedOperatorOptions,
} from "../../../../../../simulator/cluster/add-ons/invented-operator";
import {
  addController,
  applyObject,
  definitionObject,
  harmOf,
  workloadObject,
} from "../../../../../../simulator/cluster/add-ons/stateful-operators";
import { behaviorOf } from "../../../../../../simulator/cluster/kubernetes/pod-behavior";
import type { KubernetesObject } from "../../../../../../simulator/cluster/object-store";
import { caseCluster } from "../../../../../simulation/cases/case-cluster";
import { hasChanged } from "../../../../../simulation/reference-clusters/upgrade-cluster";
import { ignoreHealthAnnotation } from "../../../../../../provider/workloads/resource-health";
import description from "../../../../../support/invented-add-on.json";

const minute = 60_000;

function createCluster(operator?: InventedOperatorOptions) {
  const cluster = caseCluster({
    controlPlanes: 1,
    workers: 4,
    workloads: [],
    kubernetesVersion: "1.35.1",
  });
  const { sim } = cluster;
  if (operator !== undefined) installInventedOperator(sim, operator);
  const up = async (request: Record<string, unknown> = {}): Promise<string> => {
    const outcome = await cluster.up({
      allow: ["unproven-backup", "control-plane-downtime"],
      ...request,
    });
    return outcome.kind === "done" ? "done" : (outcome.reasons[0]?.code ?? "");
  };
  const evictions = () => sim.log.filter(({ action }) => action === "evict");
  return { ...cluster, up, evictions };
}

describe("an operator that only a data file describes", () => {
  const operator = { status: "private", recoveryMs: 20 * minute, replicas: 4 } as const;

  it("is harmed without the file", async () => {
    const { sim, up } = createCluster(operator);
    assert.equal(await up(), "done");
    assert.notDeepEqual(harmOf(sim), []);
  });

  for (const parallel of [1, 3])
    it(`loses one node at a time with the file and workers.parallel ${parallel}`, async () => {
      const { sim, up } = createCluster(operator);
      assert.equal(await up({ addOns: [description], workers: { parallel } }), "done");
      assert.deepEqual(harmOf(sim), []);
    });

  it("is refused with an expression that is not valid", async () => {
    const resources = [{ ...description.resources[0], safe: "lagging == 0" }];
    const request = { talosVersion: "1.13.0", upgradeType: "os" };
    const { check } = createCluster();
    const failures = await check({ ...request, addOns: [{ ...description, resources }] });
    assert.match(JSON.stringify(failures), /addOns\[0\]\.resources\[0\]\.safe/);
  });
});

describe("the safety condition of an add-on", () => {
  const type = { apiVersion: "example.org/v1", kind: "Volume" };
  const volume = (isSynced: boolean, annotations = {}): KubernetesObject => ({
    ...type,
    metadata: { namespace: "default", name: "a", annotations },
    status: { isSynced },
  });
  const request = (toleratedAtStart: boolean) => {
    const rule = { apiVersions: [type.apiVersion], kind: type.kind, safe: "status.isSynced" };
    const addOns = [{ name: "Volumes", resources: [{ ...rule, toleratedAtStart }] }];
    return { addOns, drain: { waitSeconds: 900 } };
  };
  const withVolume = (isSynced: boolean) => {
    const cluster = createCluster();
    installObjects(cluster.sim, [definitionObject(type.apiVersion, type.kind), volume(isSynced)]);
    return cluster;
  };

  it("stops the run before its first change, until the resource is exempt", async () => {
    const { sim, up } = withVolume(false);
    assert.equal(await up(request(false)), "APPLICATION_NOT_READY");
    assert.equal(hasChanged(sim), false);
    applyObject(sim, volume(false, { [ignoreHealthAnnotation]: "true" }));
    assert.equal(await up(request(false)), "done");
  });

  it("is waited for before the first change", async () => {
    const { sim, up } = withVolume(false);
    let wasChanged = true;
    sim.clock.after(10 * minute, () => {
      wasChanged = hasChanged(sim);
      applyObject(sim, volume(true));
    });
    assert.deepEqual([await up(request(false)), wasChanged], ["done", false]);
  });

  it("does not hold up the run if it is tolerated at the start", async () => {
    assert.equal(await withVolume(false).up(request(true)), "done");
  });

  it("also stops the retry if it fails between two nodes", async () => {
    const { sim, up } = withVolume(true);
    const upgrades = () => sim.log.filter(({ action }) => action === "upgrade").length;
    // The pause begins once the first node has recovered.
    let isBroken = false;
    sim.listeners.add((change) => {
      if (isBroken || change.kind !== "log" || change.entry.action !== "uncordon") return;
      isBroken = true;
      sim.clock.after(5 * minute, () => applyObject(sim, volume(false)));
    });
    const paused = { ...request(true), drain: { waitSeconds: 900, pauseSeconds: 600 } };
    assert.equal(await up(paused), "APPLICATION_NOT_READY");
    assert.equal(await up(paused), "NODE_HAS_LESS");
    assert.equal(upgrades(), 1);
    applyObject(sim, volume(true));
    assert.equal(await up(paused), "done");
    assert.ok(!JSON.stringify(sim.kubernetes.list("Node")).includes(baselineAnnotation));
  });
});

describe("a Velero backup", () => {
  const type = { apiVersion: "velero.io/v1", kind: "Backup" };
  const backup = (phase: string) => ({
    ...type,
    metadata: { namespace: "velero", name: "daily" },
    status: { phase },
  });
  const withBackup = () => {
    const cluster = createCluster();
    const server = {
      namespace: "velero",
      name: "velero",
      image: pauseImage,
      labels: { component: "velero" },
    };
    installObjects(cluster.sim, [
      definitionObject(type.apiVersion, type.kind),
      backup("InProgress"),
      workloadObject("Deployment", server),
      workloadObject("DaemonSet", {
        ...server,
        name: "node-agent",
        labels: { ...server.labels, name: "node-agent" },
      }),
    ]);
    return cluster;
  };

  it("finishes before its server is evicted", async () => {
    const { sim, up, evictions } = withBackup();
    let early = -1;
    sim.clock.after(50 * minute, () => {
      early = evictions().filter(({ detail }) => detail.includes("velero")).length;
      applyObject(sim, backup("Completed"));
    });
    assert.deepEqual([await up(), early], ["done", 0]);
  });

  it("is waited for only once if it never ends", async () => {
    const { clock, up } = withBackup();
    const started = clock.now();
    assert.equal(await up(), "done");
    assert.ok(clock.now() - started < 120 * minute);
  });
});

describe("a Vault member that stays sealed", () => {
  it("is named with the command that unseals it, and nothing that skips it", async () => {
    const { sim, lines, ...cluster } = caseCluster({ workloads: [], kubernetesVersion: "1.35.1" });
    const labels = { "app.kubernetes.io/name": "vault", component: "server" };
    const vault = { namespace: "vault", name: "vault", image: pauseImage, labels, replicas: 3 };
    const set = workloadObject("StatefulSet", vault);
    installObjects(sim, [set]);
    // Only pods that are created from now on.
    const live = sim.kubernetes.get("StatefulSet", "vault", "vault") ?? assert.fail();
    const sealed = withBehavior(live, { isNeverReady: true });
    applyObject(sim, withSpec(sealed, { updateStrategy: { type: "OnDelete" } }));
    addController(sim, () => {
      const containerStatuses = [{ name: "vault", ready: false, state: { running: {} } }];
      for (const pod of sim.kubernetes.list("Pod", "vault")) {
        const status = pod.status as object;
        if (
          behaviorOf(pod).isNeverReady === true &&
          JSON.stringify(status).includes("ContainerCreating")
        )
          applyObject(sim, { ...pod, status: { ...status, containerStatuses } });
      }
    });
    const outcome = await cluster.up();
    assert.ok(outcome.kind !== "done");
    const [{ code, text } = assert.fail()] = outcome.reasons;
    const unseal = /kubectl exec -it vault-\d --namespace vault -- vault operator unseal/;
    assert.equal(code, "NODE_HAS_LESS");
    assert.match(text, unseal);
    assert.doesNotMatch(text, /brokenPods|force-drain|belongings-/);
    assert.ok(lines.some((line) => line.startsWith("Pod vault/") && unseal.test(line)));
  });
});
