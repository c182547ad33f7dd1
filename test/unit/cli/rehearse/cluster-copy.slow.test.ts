import assert from "node:assert/strict";
import type { Properties } from "../../../../provider/lifecycle/engine/properties";
import { lockAnnotation } from "../../../../provider/model/node";
import { installCiRunners } from "../../../../simulator/cluster/add-ons/ci-runners";
import { installCloudNativePg } from "../../../../simulator/cluster/add-ons/cloudnative-pg";
import { disableComponent } from "../../../../simulator/cluster/add-ons/disabled-components";
import {
  installObjects,
  pauseImage,
  withBehavior,
} from "../../../../simulator/cluster/add-ons/install-objects";
import { installLocalPath } from "../../../../simulator/cluster/add-ons/local-path";
import { installLonghorn } from "../../../../simulator/cluster/add-ons/longhorn";
import { installRollout } from "../../../../simulator/cluster/add-ons/rollout";
import { installRook } from "../../../../simulator/cluster/add-ons/rook";
import {
  pdbObject,
  workloadObject,
} from "../../../../simulator/cluster/add-ons/stateful-operators";
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../../simulator/cluster/internals";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";
import { changeAndConverge } from "../../../../simulator/cluster/reconcile";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { caseCluster } from "../../../simulation/cases/case-cluster";
import {
  copyOf,
  placeWorkload,
  rehearse,
  rehearseAnonymously,
  upgrade,
} from "../../../simulation/reference-clusters/compare-rehearsal";

const [worker2, worker3] = ["demo-worker-2", "demo-worker-3"] as const;

function app(
  name: string,
  replicas: number,
  pod: object = {},
  kind: "Deployment" | "StatefulSet" = "Deployment",
): KubernetesObject {
  return workloadObject(kind, { namespace: "default", name, image: pauseImage, replicas, pod });
}

function pdb(name: string, apps: readonly string[], spec: object): KubernetesObject {
  const selector = { matchExpressions: [{ key: "app", operator: "In", values: apps }] };
  return pdbObject({ namespace: "default", name }, { ...spec, selector });
}

const withObjects =
  (...objects: readonly KubernetesObject[]) =>
  (sim: SimulatedCluster): void => {
    installObjects(sim, objects);
  };

function editNode(
  sim: SimulatedCluster,
  name: string,
  edit: (node: KubernetesObject) => void,
): void {
  const { store } = internalsOf(sim);
  const node = store.get("Node", undefined, name) ?? assert.fail();
  edit(node);
  changeAndConverge(sim, () => void store.write(node));
}

function apart(name: string, topologyKey = "kubernetes.io/hostname"): object {
  const term = { labelSelector: { matchLabels: { app: name } }, topologyKey };
  return {
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } },
  };
}

const dnsPdb = pdbObject(
  { namespace: "kube-system", name: "dns" },
  { minAvailable: 2, selector: { matchLabels: { "k8s-app": "kube-dns" } } },
);

/** A surge would keep the last replica of a Deployment ready. */
const withoutSurge = { drain: { surge: false } };

interface Case {
  readonly install: (sim: SimulatedCluster) => void;
  readonly request?: Properties;
  /** The error of the simulation, where the live cluster's upgrade is refused or fails. */
  readonly fails?: string;
  /** In `default`, unless a namespace is given. */
  readonly paused?: readonly string[];
  /** One for each sentence of `notSimulated`. */
  readonly named?: readonly RegExp[];
}

const cases: Readonly<Record<string, Case>> = {
  "Rook with two OSDs on each node": {
    install: (sim) => {
      installRook(sim, { osdsPerNode: 2 });
    },
    named: [/Ceph/],
  },
  Longhorn: {
    install: (sim) => {
      installLonghorn(sim, { volumes: 1 });
    },
    paused: ["data-1"],
    named: [/Longhorn/],
  },
  "CloudNativePG with three instances": {
    install: installCloudNativePg,
  },
  "CloudNativePG with one instance": {
    install: (sim) => {
      installCloudNativePg(sim, { instances: 1 });
    },
    fails: "DRAIN_BLOCKED",
  },
  "a rollout in progress": { install: installRollout, named: [/Rollouts.*shop\/checkout/] },
  "a stuck rollout": {
    install: (sim) => {
      installRollout(sim, { isStuck: true });
    },
    named: [/Rollouts.*shop\/checkout/, /Failing/],
  },
  "a stuck rollout that has used up its PDB": {
    install: (sim) => {
      installRollout(sim, { isStuck: true, replicas: 4 });
    },
    fails: "DRAIN_BLOCKED",
    named: [/Rollouts/, /Failing/],
  },
  "a local volume for each replica": {
    install: (sim) => {
      installLocalPath(sim, { replicas: 3, minAvailable: 2 });
    },
  },
  "replicas that share a node": {
    install: (sim) => {
      placeWorkload(sim, "together", [worker3, worker3]);
      placeWorkload(sim, "spread", [worker2, worker3]);
    },
    paused: [],
  },
  "a Deployment and a StatefulSet of one name, and a long name": {
    install: withObjects(
      app("twin", 1),
      app("twin", 2, {}, "StatefulSet"),
      app("x".repeat(240), 2),
    ),
    request: withoutSurge,
    paused: ["twin"],
  },
  "a bare pod that must not be evicted": {
    install: (sim) => void injectDefect(sim, { kind: "bare-pod", node: worker2 }),
    request: { drain: { barePods: "refuse" } },
    fails: "DRAIN_REFUSED",
    named: [/Downtime/],
  },
  "CI jobs with a PDB": {
    install: (sim) => {
      installCiRunners(sim, { kind: "gitlab", hasPdb: true });
    },
    named: [/must finish/],
  },
  "pending pods": {
    install: withObjects(app("nowhere", 2, { nodeSelector: { gpu: "true" } })),
    named: [/unschedulable.*default\/nowhere/],
  },
  "no ready replica behind a PDB": {
    install: withObjects(
      withBehavior(app("broken", 2), { isNeverReady: true }),
      pdb("broken", ["broken"], { minAvailable: 1 }),
    ),
    request: { brokenPods: "app=broken" },
    fails: "DRAIN_BLOCKED",
    named: [/Failing.*default\/broken/],
  },
  "one PDB of 50% over two workloads": {
    install: withObjects(
      app("a", 1),
      app("b", 1),
      pdb("both", ["a", "b"], { maxUnavailable: "50%" }),
    ),
    request: withoutSurge,
    paused: ["a", "b"],
  },
  "two PDBs on one pod": {
    install: withObjects(
      app("a", 3),
      pdb("one", ["a"], { minAvailable: 1 }),
      pdb("two", ["a"], { maxUnavailable: 1 }),
    ),
    fails: "DRAIN_HAS_MANY_BUDGETS",
  },
  "a PDB that cannot open, on pods that drain.leave selects": {
    install: withObjects(app("a", 1), pdb("a", ["a"], { minAvailable: 1 })),
    request: { drain: { leave: "app=a" } },
    paused: ["a"],
  },
  "anti-affinity that leaves no node for a second eviction": {
    install: withObjects(app("a", 3, apart("a")), pdb("a", ["a"], { maxUnavailable: 1 })),
  },
  "anti-affinity by zone": {
    install: withObjects(app("a", 2, apart("a", "topology.kubernetes.io/zone"))),
    named: [/affinity.*default\/a\./],
  },
  "cordoned and tainted nodes that leave one place": {
    install: (sim) => {
      editNode(sim, worker2, (node) => void (node.spec = { unschedulable: true }));
      editNode(
        sim,
        worker3,
        (node) => void (node.spec = { taints: [{ key: "gpu", effect: "NoSchedule" }] }),
      );
      installObjects(sim, [app("a", 2), pdb("a", ["a"], { minAvailable: 1 })]);
    },
    fails: "DRAIN_HAS_NO_PLACE",
  },
  "worker groups and a locked node": {
    install: (sim) => {
      editNode(
        sim,
        worker3,
        ({ metadata }) => void Object.assign(metadata.labels ?? {}, { tier: "canary" }),
      );
      editNode(
        sim,
        worker2,
        ({ metadata }) => void (metadata.annotations = { [lockAnnotation]: "repair" }),
      );
    },
    request: { workers: { groups: ["tier=canary"] } },
  },
  "a PDB on CoreDNS that a surge opens": { install: withObjects(dnsPdb) },
  "a PDB on CoreDNS that cannot open": {
    install: withObjects(dnsPdb),
    request: withoutSurge,
    fails: "DRAIN_BLOCKED",
  },
  "no CoreDNS": {
    install: (sim) => {
      disableComponent(sim, "coredns");
    },
  },
  "a hook command": {
    install: () => undefined,
    request: { hooks: { beforeNode: [{ command: ["true"] }] } },
    named: [/hooks\.beforeNode/],
  },
};

describe("readCopy", () => {
  it("does not start a rehearsal with the node that is the Kubernetes endpoint", async () => {
    const cluster = caseCluster({ workers: 1, workloads: [], talosVersion: "1.13.0" });
    const request = { upgradeType: "os", talosVersion: "1.13.9" };
    const [usualFirst = ""] = (await rehearse(await copyOf(cluster, request))).order;
    const { address } = cluster.sim.nodes.get(usualFirst) ?? assert.fail();

    const copy = await copyOf(cluster, request, [address]);
    const rehearsed = await rehearse(copy);
    assert.equal(rehearsed.order.indexOf(usualFirst), 1);
    assert.deepEqual(await rehearseAnonymously(copy), rehearsed);
  });

  for (const [title, { install, fails, paused = [], named = [], ...given }] of Object.entries(
    cases,
  ))
    it(`rehearses as the cluster upgrades, also anonymously: ${title}`, async () => {
      const cluster = caseCluster({ workers: 3, workloads: [], talosVersion: "1.13.0" });
      install(cluster.sim);
      const request = { upgradeType: "os", talosVersion: "1.13.9", ...given.request };
      const copy = await copyOf(cluster, request);
      const rehearsed = await rehearse(copy);
      const { result: upgraded } = await upgrade(cluster, request);

      assert.equal(rehearsed.outcome, fails ?? "done");
      assert.deepEqual(await rehearseAnonymously(copy), rehearsed);
      assert.equal(copy.notSimulated?.length, named.length, copy.notSimulated?.join("\n"));
      for (const [index, pattern] of named.entries())
        assert.match(copy.notSimulated[index] ?? "", pattern);
      if (fails !== undefined) {
        assert.match(upgraded.outcome, /drain|budget|pod/i);
        return;
      }
      assert.deepEqual(rehearsed, upgraded);
      assert.deepEqual(
        rehearsed.paused,
        paused.map((name) => (name.includes("/") ? name : `default/${name}`)),
      );
    });
});
