import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { installCloudNativePg } from "../../../simulator/cluster/add-ons/cloudnative-pg";
import {
  installObjects,
  serviceObject,
  withSpec,
} from "../../../simulator/cluster/add-ons/install-objects";
import { installLonghorn } from "../../../simulator/cluster/add-ons/longhorn";
import { installRook } from "../../../simulator/cluster/add-ons/rook";
import { harmOf, pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { pastedSettings } from "../../support/paste";
import {
  appObject,
  installPinnedApp,
  longhornClaim,
  mounting,
  namespace,
  onFirstHost,
} from "../pinned-workloads";
import { withSettings } from "../runner/config-commands";
import { adoptedStack } from "../screens/adopted-stack";

const host = "demo-worker-1";
const requests = {
  kubelet: { kubernetesVersion: "1.36.8" },
  reboot: { talosVersion: "1.13.14" },
};

interface Row {
  readonly title: string;
  /** Default: 3. */
  readonly workers?: number;
  readonly install: (sim: SimulatedCluster) => void;
  readonly drain?: Properties;
  /** The beginnings of the names of pods on `host` that the drain for a kubelet leaves, and of those that it evicts. */
  readonly stay: readonly string[];
  readonly leave?: readonly string[];
  /** The blocker with which the preview must refuse a reboot. Its pasted remedy must then work. */
  readonly refusal?: string;
  /** The settings that the remedy describes, if it has no command. */
  readonly remedy?: Properties;
}

function withLonghorn(install: Row["install"], replicas?: number): Row["install"] {
  return (sim) => {
    installLonghorn(sim, { volumes: 1, ...(replicas !== undefined && { replicas }) });
    install(sim);
  };
}

/** Installs a movable application on `host`: the other workers are cordoned meanwhile. */
function placedOnHost(sim: SimulatedCluster, install: () => void): void {
  const cordon = (unschedulable: boolean): void => {
    for (const node of sim.kubernetes.list("Node"))
      if (node.metadata.name !== host) sim.kubernetes.update(withSpec(node, { unschedulable }));
  };
  cordon(true);
  install();
  cordon(false);
}

function installNfsServer(sim: SimulatedCluster): void {
  const nfs = { server: "10.96.7.7", path: "/files" };
  const service = serviceObject({ namespace, name: "nfs" }, { app: "nfs" }, 2_049);
  placedOnHost(sim, () => {
    installObjects(sim, [
      longhornClaim("nfs"),
      appObject("nfs", mounting("nfs")),
      withSpec(service, { clusterIP: nfs.server }),
      appObject("camera", { ...onFirstHost(sim), volumes: [{ name: "data", nfs }] }),
    ]);
  });
}

function installMixedGroup(sim: SimulatedCluster): void {
  const selector = { matchExpressions: [{ key: "app", operator: "In", values: ["a", "b"] }] };
  placedOnHost(sim, () => {
    installObjects(sim, [
      appObject("a", onFirstHost(sim)),
      appObject("b", {}),
      pdbObject({ namespace, name: "group" }, { selector, minAvailable: 1 }),
    ]);
  });
}

const rows: readonly Row[] = [
  {
    title: "a pinned pod on a Longhorn volume",
    install: withLonghorn(installPinnedApp),
    stay: ["zigbee", "instance-manager"],
    leave: ["data-1"],
  },
  {
    title: "a pinned pod on a Longhorn volume with one replica",
    install: (sim) => {
      installLonghorn(sim, { volumes: 0, replicas: 1 });
      installPinnedApp(sim);
    },
    stay: ["zigbee", "instance-manager"],
    refusal: "volume-with-one-copy",
  },
  {
    title: "a pinned pod without a volume, next to Longhorn",
    install: withLonghorn((sim) => {
      installObjects(sim, [appObject("zigbee", onFirstHost(sim))]);
    }),
    stay: ["zigbee"],
    leave: ["data-1", "instance-manager"],
  },
  {
    title: "a pod that shares the volume of a pinned one",
    install: withLonghorn((sim) => {
      installPinnedApp(sim);
      placedOnHost(sim, () => {
        installObjects(sim, [appObject("exporter", mounting("zigbee"))]);
      });
    }),
    stay: ["zigbee", "exporter", "instance-manager"],
  },
  {
    title: "the NFS server of a pinned pod, on a Longhorn volume",
    install: withLonghorn(installNfsServer),
    stay: ["camera", "nfs", "instance-manager"],
  },
  {
    title: "a DaemonSet's pod on a Longhorn volume",
    install: withLonghorn((sim) => {
      const pod = { ...onFirstHost(sim), ...mounting("agent") };
      installObjects(sim, [longhornClaim("agent"), appObject("agent", pod, "DaemonSet")]);
    }),
    stay: ["agent", "instance-manager"],
    refusal: "drain-blocked-by-budget",
  },
  {
    title: "a pod of drain.leave on a Longhorn volume",
    install: withLonghorn(() => undefined),
    drain: { leave: "app=data-1" },
    remedy: { drain: { surge: true } },
    stay: ["data-1", "instance-manager"],
    refusal: "drain-blocked-by-budget",
  },
  {
    title: "a pinned and a movable pod under one PDB",
    install: installMixedGroup,
    drain: { surge: false },
    stay: ["a-"],
    leave: ["b-"],
  },
  { title: "Rook", install: installRook, stay: ["rook-ceph-osd", "rook-ceph-mon"] },
  { title: "a database on local volumes", install: installCloudNativePg, stay: ["postgres"] },
  {
    title: "a database whose primary shares its node with a replica",
    workers: 2,
    install: (sim) => {
      installCloudNativePg(sim, { instances: 3 });
    },
    stay: ["postgres"],
    refusal: "drain-has-no-place",
  },
  {
    title: "the same database on Longhorn",
    workers: 2,
    install: withLonghorn((sim) => {
      installCloudNativePg(sim, { instances: 3, storage: "longhorn" });
    }),
    stay: [],
    leave: ["postgres", "instance-manager"],
  },
];

async function open({ workers = 3, install, drain }: Row, kind: keyof typeof requests) {
  const stack = await adoptedStack({ controlPlanes: 3, workers, workloads: [] });
  install(stack.sim);
  await stack.wait(600_000);
  const request = { ...requests[kind], drain: { surge: true, kubelets: "minor", ...drain } };
  return { ...stack, request };
}

function podsOnHost(sim: SimulatedCluster, prefixes: readonly string[]): readonly string[] {
  const pods = sim.kubernetes.list("Pod").filter((pod) => nodeNameOf(pod) === host);
  return prefixes.flatMap((prefix) => {
    const found = pods.filter(({ metadata }) => metadata.name.startsWith(prefix));
    assert.notEqual(found.length, 0, prefix);
    return found.map(({ metadata }) => metadata.uid ?? "");
  });
}

describe("pods that cannot leave their node", () => {
  for (const row of rows) {
    it(`${row.title}: the drain for a kubelet finishes, as predicted`, async () => {
      const { sim, up, plan, request } = await open(row, "kubelet");
      const [staying, leaving] = [podsOnHost(sim, row.stay), podsOnHost(sim, row.leave ?? [])];
      const { view } = await plan(request);
      const paused = view.findings.flatMap(({ pauses = [] }) => pauses);
      for (const prefix of row.stay) assert.ok(!paused.join().includes(`/${prefix}`), prefix);
      const screen = await up(request);
      assert.match(screen, /^Done in/m);
      assert.doesNotMatch(screen, /blocks the drain/);
      const remaining = new Set(sim.kubernetes.list("Pod").map(({ metadata }) => metadata.uid));
      assert.deepEqual(
        [...staying, ...leaving].filter((uid) => remaining.has(uid)),
        staying,
      );
      assert.deepEqual(harmOf(sim), []);
    });

    const { refusal } = row;
    it(`${row.title}: a reboot ${refusal ? `is refused with ${refusal}` : "finishes"}`, async () => {
      const { sim, up, plan, preview, request } = await open(row, "reboot");
      const { findings } = (await plan(request)).view;
      const blockers = findings.filter(({ severity }) => severity === "blocker");
      assert.deepEqual([...new Set(blockers.map(({ code }) => code))], refusal ? [refusal] : []);
      const pasted = pastedSettings(await preview(request));
      // Longhorn's remedy is a command for kubectl, which add-on-remedies.test.ts runs.
      if (refusal === "volume-with-one-copy") return;
      assert.match(
        await up(refusal ? withSettings({ ...request, ...row.remedy }, pasted) : request),
        /^Done in/m,
      );
      if (refusal === undefined) assert.deepEqual(harmOf(sim), []);
    });
  }
});
