import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { surgeObstacles } from "../../../provider/model/surge";
import { installObjects, pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import { placeReplicas } from "../../../simulator/cluster/kubernetes/deployments";
import {
  behaviorAnnotations,
  type PodBehavior,
} from "../../../simulator/cluster/kubernetes/pod-behavior";
import { isActive, isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import { attachChecker } from "../../../simulator/invariants";
import { detachedPods, replacementFirst } from "../../../simulator/invariants/replacements";
import { cordonedNodes } from "../node-objects";
import { hasChanged } from "../reference-clusters/upgrade-cluster";
import { withConfigCommands } from "../runner/config-commands";
import { simulatedStack } from "../simulated-stack";
import { addPodPolicy, type PodPolicy } from "../../../simulator/cluster/kubernetes/pod-policies";
import { fieldsOf, listOf } from "../../../provider/model/fields";
import { readStatus } from "../../../cli/status";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { startProcess } from "../runner/engine-process";
import { renderScreen } from "../../../provider/errors/screen";
import { pasteKubectl } from "./kubectl";

const surge = { upgradeType: "os", talosVersion: "1.13.9", allow: ["control-plane-downtime"] };
const plain = { ...surge, drain: { surge: false } };
const namespace = "default";
const selector = { matchLabels: { app: "web" } };
const startSeconds = 40;

interface Web {
  /** The worker of each replica. */
  readonly on?: readonly number[];
  readonly spec?: object;
  readonly pod?: object;
  readonly pdb?: object;
  readonly names?: readonly string[];
}

function deploymentObject(name: string, { on = [1], spec, pod }: Web): KubernetesObject {
  const labels = { app: "web", name };
  const readinessProbe = { initialDelaySeconds: startSeconds };
  const containers = [{ name: "main", image: pauseImage, readinessProbe }];
  const template = { metadata: { labels }, spec: { containers, ...pod } };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { namespace, name },
    spec: { replicas: on.length, selector: { matchLabels: labels }, template, ...spec },
  };
}

/** Two workers and a Deployment. `seen` has the extremes of its pods from then on. */
function clusterWith(web: Web = {}) {
  const { on = [1], names = ["web"], pdb } = web;
  const lines: string[] = [];
  const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const stack = simulatedStack(
    { controlPlanes: 1, workers: 2, workloads: [], ...versions },
    { onLine: ({ text }) => void lines.push(text) },
  );
  const { sim } = stack;
  const { store } = internalsOf(sim);
  changeAndConverge(sim, () => {
    const nodes = on.map((number) => sim.nodes.get(`demo-worker-${number}`));
    for (const name of names) placeReplicas(sim, store.create(deploymentObject(name, web)), nodes);
  });
  if (pdb) installObjects(sim, [pdbObject({ namespace, name: "web" }, { ...pdb, selector })]);
  const pods = (): readonly KubernetesObject[] => store.peekAll("Pod", namespace).filter(isActive);
  const seen = { fewestReady: Infinity, most: 0 };
  store.onChange(() => {
    seen.fewestReady = Math.min(seen.fewestReady, pods().filter(isPodReady).length);
    seen.most = Math.max(seen.most, pods().length);
  });
  const upgrade = async (request: Properties): Promise<void> => {
    const { code, text } = await stack.job(request);
    assert.equal(code, "done", text);
    assert.deepEqual(detachedPods(sim), []);
  };
  const warnings = (): string => lines.filter((line) => /ready replica/.test(line)).join("\n");
  return { ...stack, store, pods, seen, lines, upgrade, warnings };
}

type Cluster = ReturnType<typeof clusterWith>;

/** New pods never become ready, as if something that they need at startup were gone. */
function breakNewPods({ store }: Cluster, behavior: PodBehavior): void {
  const set = store.list("ReplicaSet", namespace)[0] ?? assert.fail();
  const { metadata } = (set.spec as { template: { metadata: { annotations?: object } } }).template;
  metadata.annotations = behaviorAnnotations(behavior);
  store.write(set);
}

function onFirstDetachment({ store, sim }: Cluster, action: () => void): void {
  let isDone = false;
  store.onChange(() => {
    if (isDone || detachedPods(sim).length === 0) return;
    isDone = true;
    sim.clock.after(1_000, action);
  });
}

function identities({ pods }: Cluster): readonly unknown[] {
  return pods().map(({ metadata: { uid, labels, annotations = {}, ownerReferences } }) => [
    uid,
    labels,
    annotations,
    ownerReferences,
  ]);
}

const apart = { labelSelector: selector, topologyKey: "kubernetes.io/hostname" };
const onePerNode = {
  affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] } },
};

describe("drain.surge", () => {
  const kept: Readonly<Record<string, Web>> = {
    "one replica": {},
    "one replica with anti-affinity": { pod: onePerNode },
    "one replica whose PDB lets it go": { pdb: { maxUnavailable: 1 } },
    "minAvailable: 1": { pdb: { minAvailable: 1 } },
    "minAvailable: 100%": { on: [1, 2], pdb: { minAvailable: "100%" } },
    "maxUnavailable: 0, with three replicas on a node": {
      on: [1, 1, 1],
      pdb: { maxUnavailable: 0 },
    },
  };
  for (const [title, web] of Object.entries(kept)) {
    it(`keeps every replica ready with one additional pod: ${title}`, async () => {
      const { upgrade, seen, warnings, store } = clusterWith(web);
      const { spec } = store.get("Deployment", namespace, "web") ?? assert.fail();
      await upgrade(surge);
      const replicas = web.on?.length ?? 1;
      assert.deepEqual(seen, { fewestReady: replicas, most: replicas + 1 });
      assert.doesNotMatch(warnings(), /default\/web/);
      assert.deepEqual(store.get("Deployment", namespace, "web")?.spec, spec);
    });
  }

  it("starts the replacements of several Deployments together, also under one PDB", async () => {
    const { upgrade, seen } = clusterWith({ names: ["a", "b", "c"], pdb: { maxUnavailable: 0 } });
    await upgrade(surge);
    assert.deepEqual(seen, { fewestReady: 3, most: 6 });
  });

  for (const pdb of [undefined, { maxUnavailable: 0 }])
    it(`evicts a replaced pod while another replacement never starts, ${pdb ? "with" : "without"} a PDB`, async () => {
      const cluster = clusterWith({ names: ["a", "b"], pdb });
      const { sim, job, seen } = cluster;
      breakNewPods(cluster, { isNeverReady: true });
      assert.equal(
        (await job({ ...surge, nodes: ["demo-worker-1"] })).code,
        "REPLACEMENT_NOT_READY",
      );
      const [detached, evicted] = sim.log.filter(
        ({ isMutation, detail }) => isMutation && detail.includes("default/b-"),
      );
      assert.equal(evicted?.action, "evict");
      assert.ok(evicted.at - (detached?.at ?? 0) < (startSeconds + 20) * 1_000);
      assert.deepEqual([seen.fewestReady, cluster.pods().length, detachedPods(sim)], [2, 2, []]);
    });

  it("shows a killed run's detached pod in status, with a command that returns it", async () => {
    const cluster = clusterWith();
    const { sim, settle, files, wait } = cluster;
    const { dependencies } = startProcess({ sim, files, name: "cli", onLine: () => undefined });
    const parsed = parseRequest({ ...surge, talosconfig: "none" }, dependencies.inputContext());
    const readRemedies = async (): Promise<string> => {
      assert.ok(parsed.kind === "request");
      const { warnings } = await settle(readStatus(parsed.request, false, dependencies));
      return warnings
        .filter(({ code }) => code === "pod-detached" || code === "run-leftover")
        .map(({ remedy }) => renderScreen(remedy, undefined))
        .join("\n");
    };
    onFirstDetachment(cluster, cluster.kill);
    await cluster.job(surge);
    assert.equal(await readRemedies(), "", "the run still counts as alive");
    await wait(3_600_000);
    assert.equal(detachedPods(sim).length, 1);
    pasteKubectl(sim, await readRemedies());
    await wait(60_000);
    assert.deepEqual([cluster.pods().length, await readRemedies()], [1, ""]);
    await cluster.upgrade(surge);
  });

  it("keeps a replica ready while workers are upgraded in parallel", async () => {
    const { upgrade, seen } = clusterWith();
    await upgrade({ ...surge, workers: { parallel: 2 } });
    assert.equal(seen.fewestReady, 1);
  });

  it("waits for minReadySeconds", async () => {
    const { upgrade, sim } = clusterWith({ spec: { minReadySeconds: 400 } });
    await upgrade(surge);
    const [detached, evicted] = sim.log.filter(
      ({ isMutation, detail }) => isMutation && detail.includes("default/web-"),
    );
    assert.equal(evicted?.action, "evict");
    assert.ok(evicted.at - (detached?.at ?? Infinity) >= (400 + startSeconds - 1) * 1_000);
  });

  const onNfs = { volumes: [{ name: "data", nfs: { server: "nas.example.org", path: "/web" } }] };

  it("runs a single writer twice only if a selector names it, and then announces that", async () => {
    const { upgrade, seen, lines } = clusterWith({ pod: onNfs });
    await upgrade({ ...plain, drain: { surge: "app in (web)" } });
    assert.deepEqual(seen, { fewestReady: 1, most: 2 });
    assert.ok(lines.some((line) => line.includes("runs-twice") && line.includes("default/web")));
  });

  it("is not suggested for a single writer", async () => {
    const { upgrade, lines } = clusterWith({ pod: onNfs });
    await upgrade(plain);
    assert.doesNotMatch(lines.join("\n"), /drain\.surge/);
  });

  const pinned = { nodeSelector: { "kubernetes.io/hostname": "demo-worker-1" } };
  const onHost = {
    ...pinned,
    containers: [
      { name: "web", image: pauseImage, volumeMounts: [{ name: "files", mountPath: "/config" }] },
    ],
    volumes: [{ name: "files", hostPath: { path: "/var/mnt/web" } }],
  };
  for (const [obstacle, web, setting] of [
    ["recreate", { spec: { strategy: { type: "Recreate" } } }, true],
    ["placement", { pod: pinned }, "true"],
    ["unselected", {}, "app!=web"],
    ["host-path", { pod: onHost }, "app=web"],
    ["single-writer", { pod: onNfs }, true],
    ["single-writer", { pod: onNfs }, "app notin (other)"],
  ] as const) {
    it(`evicts as usual and says why: ${obstacle}, with ${setting}`, async () => {
      const { upgrade, seen, warnings } = clusterWith(web);
      await upgrade({ ...plain, drain: { surge: setting } });
      assert.deepEqual(seen, { fewestReady: 0, most: 1 });
      assert.ok(warnings().includes(surgeObstacles[obstacle]), warnings());
    });
  }

  const mutating = (fields: object): Partial<PodPolicy> => ({
    mutate: (pod) => {
      const spec = fieldsOf(pod.spec);
      const containers = listOf(spec["containers"]).map((each) => ({ ...each, ...fields }));
      return { ...pod, spec: { ...spec, containers } };
    },
  });
  for (const [title, policy, surges] of [
    ["denies the patch", { validate: () => "a running pod keeps its labels" }, false],
    ["changes an immutable field", mutating({ imagePullPolicy: "Always" }), false],
    ["rewrites the image", mutating({ image: "mirror.example.org/web:1" }), false],
    ["changes nothing", mutating({}), true],
    ["does not support dry runs", { hasSideEffects: true }, true],
  ] as const) {
    it(`${surges ? "surges" : "warns and evicts as usual"} if a policy ${title}`, async () => {
      const { sim, upgrade, seen, warnings } = clusterWith();
      addPodPolicy(sim, { name: "policy.example.org", namespace, operation: "UPDATE", ...policy });
      await upgrade(surge);
      assert.equal(seen.most, surges ? 2 : 1);
      assert.equal(warnings().includes(surgeObstacles.admission), !surges);
    });
  }

  it("refuses up front if a PDB requires every replica and no node takes another", async () => {
    const { job, sim } = clusterWith({ on: [1, 2], pod: onePerNode, pdb: { minAvailable: 2 } });
    const { code, text } = await job(surge);
    assert.equal(code, "drain-blocked-by-budget");
    assert.ok(text.includes(surgeObstacles.placement) && !hasChanged(sim));
  });

  it("is the first remedy for a PDB that requires every replica", async () => {
    const { job, upgrade, seen } = clusterWith({ pdb: { minAvailable: 1 } });
    const [first = ""] = /pulumi config set.*?true/.exec((await job(plain)).text) ?? [];
    await upgrade(withConfigCommands(plain, first));
    assert.equal(seen.fewestReady, 1);
  });

  for (const [title, behavior, isKilled] of [
    ["stays unready", { isNeverReady: true }, false],
    ["stays unready after a kill", { isNeverReady: true }, true],
    ["crashes after a kill", { crashes: true }, true],
  ] as const) {
    it(`leaves the old pod as it was if the replacement ${title}`, async () => {
      const cluster = clusterWith({ pdb: { minAvailable: 1 } });
      const { job, sim, seen } = cluster;
      const before = identities(cluster);
      breakNewPods(cluster, behavior);
      if (isKilled) {
        onFirstDetachment(cluster, cluster.kill);
        assert.equal((await job(surge)).code, "killed");
        await cluster.wait(3_600_000);
      }
      const { code, text } = await job(surge);
      assert.equal(code, "REPLACEMENT_NOT_READY", text);
      assert.deepEqual(identities(cluster), before);
      assert.deepEqual([seen.fewestReady, cordonedNodes(sim)], [1, []]);
      assert.ok(
        !sim.log.some(({ action, node }) => action === "evict" && node === "demo-worker-1"),
      );
    });
  }

  it("cleans up after a kill, even if the setting is gone and the node is no longer upgraded", async () => {
    const cluster = clusterWith();
    onFirstDetachment(cluster, cluster.kill);
    await cluster.job(surge);
    await cluster.wait(3_600_000);
    assert.equal(detachedPods(cluster.sim).length, 1);
    const overrides = [{ nodes: ["demo-worker-1", "demo-worker-2"], talosVersion: "1.13.0" }];
    await cluster.upgrade({ ...plain, overrides });
    assert.deepEqual([cluster.pods().length, cluster.seen.fewestReady], [1, 1]);
  });

  for (const [on, replicas] of [
    [[1], 0],
    [[1], 3],
    [[1, 1], 1],
  ] as const) {
    it(`follows an autoscaler that scales from ${on.length} to ${replicas} meanwhile`, async () => {
      const cluster = clusterWith({ on, ...(replicas === 0 && { pdb: { maxUnavailable: 1 } }) });
      onFirstDetachment(cluster, () => {
        const web = cluster.store.get("Deployment", namespace, "web") ?? assert.fail();
        cluster.store.write({ ...web, spec: { ...(web.spec as object), replicas } });
      });
      await cluster.upgrade(surge);
      assert.equal(cluster.pods().length, replicas);
      assert.equal(cluster.seen.fewestReady, Math.min(1, replicas));
    });
  }
});

describe("without drain.surge", () => {
  it("replicas that share a node leave one at a time", async () => {
    const { upgrade, seen, warnings } = clusterWith({ on: [1, 1, 1] });
    await upgrade(plain);
    assert.deepEqual(seen, { fewestReady: 2, most: 3 });
    assert.doesNotMatch(warnings(), /default\/web/);
  });

  it("many slow replicas finish within the timeout, and one stays ready", async () => {
    const { upgrade, seen } = clusterWith({ on: Array<number>(12).fill(1) });
    await upgrade({ ...plain, drain: { surge: false, timeoutSeconds: 60 } });
    assert.ok(seen.fewestReady >= 1);
  });

  it("a single replica pauses, which the invariant detects", async () => {
    const { upgrade, sim, warnings } = clusterWith();
    const checker = attachChecker(sim, [replacementFirst], { replacesFirst: true });
    await upgrade(plain);
    assert.equal(checker.finish().length, 2);
    assert.match(warnings(), /drain\.surge true/);
  });

  it("the setting is not suggested where it would not help", async () => {
    const { upgrade, lines } = clusterWith({ spec: { strategy: { type: "Recreate" } } });
    await upgrade(plain);
    assert.doesNotMatch(lines.join("\n"), /drain\.surge/);
  });
});

describe("a replacement for which the scheduler finds no room", () => {
  async function upgradeWithoutRoom(web: Web) {
    const cluster = clusterWith(web);
    const { sim, store } = cluster;
    let hasSurged = false;
    store.onChange(() => {
      if (hasSurged || detachedPods(sim).length === 0) return;
      hasSurged = true;
      const node = store.get("Node", undefined, "demo-worker-2") ?? assert.fail();
      store.write({ ...node, spec: { unschedulable: true } });
    });
    const { code } = await cluster.job({ ...surge, nodes: ["demo-worker-1"] });
    assert.ok(hasSurged);
    assert.deepEqual(detachedPods(sim), []);
    return { ...cluster, code };
  }

  it("is given up, and the pod is evicted as usual", async () => {
    const { code, lines } = await upgradeWithoutRoom({});
    assert.equal(code, "done");
    assert.match(lines.join("\n"), /room.*Deployment default\/web/);
  });

  it("does not get the pod past its PDB", async () => {
    const { code, seen } = await upgradeWithoutRoom({ pdb: { minAvailable: 1 } });
    assert.match(code ?? "", /^DRAIN_/);
    assert.equal(seen.fewestReady, 1);
  });
});
