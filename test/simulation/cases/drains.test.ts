import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { installAdmissionWebhook } from "../../../simulator/cluster/add-ons/admission-webhook";
import { installCiRunners } from "../../../simulator/cluster/add-ons/ci-runners";
import { installCloudNativePg } from "../../../simulator/cluster/add-ons/cloudnative-pg";
import { installObjects, pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { installLocalPath } from "../../../simulator/cluster/add-ons/local-path";
import { installLonghorn } from "../../../simulator/cluster/add-ons/longhorn";
import { installRollout } from "../../../simulator/cluster/add-ons/rollout";
import { installRook } from "../../../simulator/cluster/add-ons/rook";
import {
  harmOf,
  pdbObject,
  workloadObject,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { sample } from "../../support/sample";
import { hasChanged, upgradeUnattended } from "../reference-clusters/upgrade-cluster";
import { cordonedNodes } from "../node-objects";
import { caseCluster } from "./case-cluster";

const minute = 60_000;
// A surge would get past most of these PDBs.
const request = {
  upgradeType: "os",
  talosVersion: "1.13.9",
  allow: ["control-plane-downtime"],
  drain: { surge: false },
};

function clusterWith(options: CreateClusterOptions, install: (sim: SimulatedCluster) => unknown) {
  const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const cluster = caseCluster({ controlPlanes: 1, workloads: [], ...versions, ...options });
  install(cluster.sim);
  return cluster;
}

/** The longest time from a cordon to the uncordon. */
function longestCordonMs({ log }: SimulatedCluster): number {
  const cordons = log.filter(({ action }) => action === "cordon");
  const durations = cordons.map(({ node, at }) => {
    const end = log.find(
      (each) => each.action === "uncordon" && each.node === node && each.at >= at,
    );
    return (end?.at ?? Infinity) - at;
  });
  return Math.max(0, ...durations);
}

function installWeb(sim: SimulatedCluster, spec: object, pod: object = {}): void {
  const web = { namespace: "default", name: "web" };
  installObjects(sim, [
    workloadObject("Deployment", { ...web, image: pauseImage, replicas: 2, pod }),
    pdbObject(web, { ...spec, selector: { matchLabels: { app: "web" } } }),
  ]);
}

/** Closes the PDB of `installWeb` for a while after the first worker is back, as a backup operator might. */
function closePdbAfterFirstWorker(sim: SimulatedCluster, forMs: number): void {
  const { store } = internalsOf(sim);
  const allow = (maxUnavailable: number): void => {
    const pdb = store.get("PodDisruptionBudget", "default", "web") ?? assert.fail();
    store.write({ ...pdb, spec: { ...(pdb.spec as object), maxUnavailable } });
  };
  installWeb(sim, { maxUnavailable: 1 });
  sim.listeners.add((change) => {
    if (change.kind !== "log" || change.entry.action !== "uncordon") return;
    if (change.entry.node !== "demo-worker-1") return;
    sim.clock.after(0, () => void allow(0));
    if (forMs < Infinity) sim.clock.after(forMs, () => void allow(1));
  });
}

describe("what resolves itself", () => {
  for (const [title, options, install] of [
    [
      "a Longhorn rebuild",
      { workers: 2 },
      (sim: SimulatedCluster) => void installLonghorn(sim, { rebuildMs: 20 * minute }),
    ],
    [
      "Ceph's recovery",
      { workers: 3 },
      (sim: SimulatedCluster) => void installRook(sim, { recoveryMs: 20 * minute }),
    ],
    [
      "a PDB that is closed for a while",
      { workers: 2 },
      (sim: SimulatedCluster) => void closePdbAfterFirstWorker(sim, 20 * minute),
    ],
    [
      "a CI job",
      { workers: 2 },
      (sim: SimulatedCluster) => installCiRunners(sim, { jobSeconds: 1_200, jobs: 2 }),
    ],
    [
      "a CI job with a PDB",
      { workers: 2 },
      (sim: SimulatedCluster) =>
        installCiRunners(sim, { kind: "arc", hasPdb: true, jobSeconds: 1_200, jobs: 2 }),
    ],
  ] as const)
    for (const isForced of sample(1, [true, false]))
      it(`is waited for before the cordon: ${title}${isForced ? ", with force-drain" : ""}`, async () => {
        const cluster = clusterWith(options, install);
        const forced = cluster.sim.kubernetes
          .list("PodDisruptionBudget")
          .map(({ metadata }) => `force-drain:${metadata.namespace ?? ""}/${metadata.name}`);
        const allow = [...request.allow, ...(isForced ? forced : [])];
        assert.equal((await cluster.up({ ...request, allow })).kind, "done");
        assert.deepEqual(harmOf(cluster.sim), []);
        assert.ok(cluster.clock.now() > 20 * minute);
        assert.ok(longestCordonMs(cluster.sim) < 5 * minute);
        assert.ok(cluster.lines.some((line) => /waiting up to 1 h/.test(line)));
      });

  it("includes CI jobs that start during the wait, so that none is interrupted", async () => {
    const cluster = clusterWith({ workers: 2 }, () => undefined);
    const { interrupted } = installCiRunners(cluster.sim, { concurrent: 4, jobs: 1_000 });
    await upgradeUnattended({ cluster, request });
    assert.deepEqual(interrupted, []);
  });

  for (const [title, install, code, isChanged] of [
    [
      "a rebuild",
      (sim: SimulatedCluster) => void installLonghorn(sim, { rebuildMs: 600 * minute }),
      "STORAGE_NOT_READY",
      true,
    ],
    [
      "a PDB",
      (sim: SimulatedCluster) => void closePdbAfterFirstWorker(sim, Infinity),
      "DRAIN_BLOCKED",
      true,
    ],
    [
      "a CI job",
      (sim: SimulatedCluster) => installCiRunners(sim, { jobSeconds: 36_000 }),
      "DRAIN_REFUSED",
      false,
    ],
    [
      "a rollout",
      (sim: SimulatedCluster) => void installRollout(sim, { isStuck: true, replicas: 4 }),
      "DRAIN_BLOCKED",
      false,
    ],
  ] as const)
    it(`has a deadline, at which the node is not cordoned: ${title}`, async () => {
      const { up, sim, clock } = clusterWith({ workers: 2 }, install);
      const outcome = await up({ ...request, drain: { ...request.drain, waitSeconds: 900 } });
      assert.ok(outcome.kind !== "done");
      assert.deepEqual(
        outcome.reasons.map((reason) => reason.code),
        [code],
      );
      assert.equal(hasChanged(sim), isChanged);
      assert.ok(
        !sim.log.some(({ action, node }) => action === "cordon" && node === "demo-worker-2"),
      );
      assert.ok(clock.now() < 30 * minute);
      if (title !== "a PDB") assert.doesNotMatch(outcome.reasons[0]?.text ?? "", /force-drain/);
    });
});

describe("what cannot change", () => {
  const large = {
    containers: [{ name: "web", image: pauseImage, resources: { requests: { cpu: "3" } } }],
  };
  for (const [title, workers, install, codes] of [
    [
      "a PDB whose pods only one worker can run",
      1,
      (sim: SimulatedCluster) => void installWeb(sim, { minAvailable: 1 }),
      ["drain-has-no-place"],
    ],
    [
      "a PDB that requires every replica",
      2,
      (sim: SimulatedCluster) => void installWeb(sim, { minAvailable: 2 }),
      ["drain-blocked-by-budget"],
    ],
    [
      "a PDB over local volumes",
      1,
      (sim: SimulatedCluster) => void installLocalPath(sim, { replicas: 2, minAvailable: 1 }),
      ["drain-has-no-place"],
    ],
    [
      "a PDB whose other replica fits nowhere",
      1,
      (sim: SimulatedCluster) => void installWeb(sim, { minAvailable: 1 }, large),
      ["drain-blocked-by-budget"],
    ],
    [
      "a database without a replica",
      2,
      (sim: SimulatedCluster) => void installCloudNativePg(sim, { instances: 1 }),
      ["drain-blocked-by-budget"],
    ],
    [
      "a Longhorn volume with one replica",
      2,
      (sim: SimulatedCluster) => void installLonghorn(sim, { replicas: 1 }),
      ["volume-with-one-copy"],
    ],
    [
      "Longhorn on the only worker",
      1,
      (sim: SimulatedCluster) => void installLonghorn(sim, { replicas: 3 }),
      ["volume-with-one-copy"],
    ],
    [
      "Longhorn's block-for-eviction without a free node",
      2,
      (sim: SimulatedCluster) => void installLonghorn(sim, { drainPolicy: "block-for-eviction" }),
      ["volume-with-one-copy"],
    ],
  ] as const)
    it(`is refused with a remedy that works: ${title}`, async () => {
      const cluster = clusterWith({ workers }, install);
      assert.deepEqual(await upgradeUnattended({ cluster, request }), codes);
    });

  it("is no blocker if a hook may remove it", async () => {
    const { check } = clusterWith({ workers: 2 }, (sim) => {
      installCloudNativePg(sim, { instances: 1 });
      installLonghorn(sim, { replicas: 1 });
      installAdmissionWebhook(sim, { kind: "capsule", node: "demo-worker-1" });
    });
    assert.ok((await check(request)).length >= 3);
    assert.deepEqual(
      await check({ ...request, hooks: { beforeRun: [{ command: ["prepare"] }] } }),
      [],
    );
  });

  it("is not waited for: a replica that was unschedulable before the run", async () => {
    const big = { namespace: "default", name: "big", image: pauseImage, replicas: 2, pod: large };
    const cluster = clusterWith(
      { workers: 1 },
      (sim) => void installObjects(sim, [workloadObject("Deployment", big)]),
    );
    assert.deepEqual(await upgradeUnattended({ cluster, request }), []);
  });
});

describe("a last replica", () => {
  const image = "docker.io/example/resolver:1";

  async function pullsBeforeEviction(pod: object): Promise<readonly (string | undefined)[]> {
    const dns = { namespace: "default", name: "resolver", image, pod };
    const cluster = clusterWith({ workers: 2 }, (sim) =>
      installObjects(sim, [workloadObject("Deployment", dns)]),
    );
    await upgradeUnattended({ cluster, request });
    const { log } = cluster.sim;
    const evicted = log.findIndex(
      ({ action, detail }) => action === "evict" && detail.includes("/resolver"),
    );
    return log
      .slice(0, evicted)
      .filter(({ action, detail }) => action === "pull-image" && detail.includes(image))
      .map(({ node }) => node);
  }

  it("has its image pulled on the node that can take it before it is evicted", async () => {
    assert.deepEqual(await pullsBeforeEviction({}), ["demo-worker-2"]);
  });

  it("has it pulled while the last control-plane node is verified", async () => {
    const cluster = clusterWith({ workers: 2 }, (sim) =>
      installObjects(sim, [
        workloadObject("Deployment", { namespace: "default", name: "resolver", image }),
      ]),
    );
    await upgradeUnattended({ cluster, request });
    const { log } = cluster.sim;
    const pulled = log.find(
      ({ action, detail }) => action === "pull-image" && detail.includes(image),
    );
    const returned = log.find(({ action }) => action === "uncordon");
    // A pull takes 20 s, and is logged at its end.
    assert.ok((pulled?.at ?? NaN) - 20_000 < (returned?.at ?? NaN));
  });

  it("has no image pulled that needs the pod's credentials", async () => {
    assert.deepEqual(await pullsBeforeEviction({ imagePullSecrets: [{ name: "registry" }] }), []);
  });
});

describe("a single node", () => {
  for (const more of [{}, { storage: "wait" }] as readonly Properties[])
    it(`is neither cordoned nor drained, whatever its PDBs say, with ${JSON.stringify(more)}`, async () => {
      const cluster = clusterWith({ workers: 0 }, (sim) => {
        installWeb(sim, { minAvailable: 2 });
        installLonghorn(sim, { replicas: 3 });
        installCloudNativePg(sim, { instances: 1 });
      });
      assert.deepEqual(await upgradeUnattended({ cluster, request: { ...request, ...more } }), []);
      const actions = cluster.sim.log.map(({ action }) => action);
      assert.ok(!actions.includes("cordon"));
      // The pods that the reboot has terminated are removed afterwards.
      assert.ok(!actions.slice(0, actions.indexOf("down")).includes("evict"));
      assert.deepEqual(cordonedNodes(cluster.sim), []);
      // The last watch takes two of these minutes.
      assert.ok(cluster.clock.now() < 7 * minute);
    });
});
