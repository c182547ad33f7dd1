import assert from "node:assert/strict";
import { explainUnreachable } from "../../../../../provider/lifecycle/connect/explain-unreachable";
import { PortError, type TalosApi } from "../../../../../provider/ports";
import { stopMember } from "../../../../../simulator/cluster/etcd/membership";
import { setEtcdData } from "../../../../../simulator/cluster/internals";
import { setService } from "../../../../../simulator/cluster/node/services";
import { loseEtcd } from "../../../../../simulator/cluster/operations/etcd";
import type { SimulatedCluster, SimulatedNode } from "../../../../../simulator/cluster/types";
import { backupStoresPort, memoryFiles } from "../../../../../simulator/in-process/memory-files";
import { startCluster } from "../../../simulator/in-process/start-cluster";
import { sampleError } from "../../../../support/sample-error";
import { backupDir, put } from "../../backup/stored-backups";
import { buildRequest } from "../../../../support/request-builder";
import type { StoreSetting } from "../../../../../provider/model/backup-settings";

type Change = (sim: SimulatedCluster, node: SimulatedNode) => void;

const service =
  (state: "Preparing" | "Waiting" | "Failed" | "Finished", message = ""): Change =>
  (sim, node) => {
    stopMember(sim, node);
    setService(sim, node, { id: "etcd", state, message });
  };

const unregistered: Change = (sim, node) => {
  stopMember(sim, node);
  node.services.delete("etcd");
};

const changes = {
  unregistered,
  joining: (sim, node) => {
    unregistered(sim, node);
    setEtcdData(sim, node, "empty");
  },
  running: () => undefined,
  lost: loseEtcd,
  preparing: service("Preparing"),
  stopped: service("Finished"),
  crashing: service("Waiting", "Error running Containerd(etcd), going to restart forever: exit 1"),
  "without image": service("Failed", "Failed to run pre stage: failed to pull image"),
  down: (sim, node) => {
    stopMember(sim, node);
    node.isUp = false;
  },
} satisfies Record<string, Change>;

interface Scenario {
  readonly members: readonly (keyof typeof changes)[];
  readonly talosVersion?: string;
  readonly minutesLater?: number;
  readonly talos?: Partial<TalosApi>;
  readonly stores?: readonly StoreSetting[];
  /** As the stack has stored it. */
  readonly uid?: string;
  readonly code?: "CLUSTER_UNREACHABLE" | "ACCESS_REJECTED";
}

const talosAuthority = "a".repeat(64);
const ours = { name: "demo", uid: "ours", talosAuthority };

async function explain(scenario: Scenario) {
  const {
    members,
    minutesLater = 0,
    talos,
    code = "CLUSTER_UNREACHABLE",
    stores = [],
    uid,
  } = scenario;
  const { sim, ports, settle } = startCluster({
    controlPlanes: members.length,
    workers: 0,
    workloads: [],
    ...(scenario.talosVersion !== undefined && {
      talosVersion: scenario.talosVersion,
      kubernetesVersion: "1.36.0",
    }),
  });
  const nodes = [...sim.nodes.values()];
  for (const [index, node] of nodes.entries()) changes[members[index] ?? "running"](sim, node);
  const files = memoryFiles();
  await put(files, "demo-7", { cluster: ours, takenAt: 7 });
  await put(files, "demo-8", { cluster: ours, takenAt: 8, at: "/nas" });
  const sameName = { ...ours, uid: "other", talosAuthority: "b".repeat(64) };
  await put(files, "demo-9", { cluster: sameName, takenAt: 9 });
  await put(files, "demo-10", { cluster: { ...ours, uid: "twin" }, takenAt: 10, at: "/shared" });
  const { backupStorage } = buildRequest();
  const request = { backupDirectory: backupDir, backupStorage: { ...backupStorage, stores } };
  const clock = { ...ports.clock, now: () => ports.clock.now() + minutesLater * 60_000 };
  const endpoints = nodes.map(({ address }) => address);
  return settle(
    explainUnreachable(
      sampleError(code),
      { talos: { ...ports.talos, ...talos }, clock, backupStores: backupStoresPort(files) },
      { request, identity: { uid, talosAuthority }, endpoints },
    ),
  );
}

const denied = (): Promise<never> =>
  Promise.reject(new PortError({ kind: "not-permitted", message: "not authorized" }));
const withoutDiscovery = { members: () => Promise.resolve([]) };

describe("explainUnreachable", () => {
  const lost: Readonly<Record<string, Scenario>> = {
    "no member has data": { members: ["preparing", "preparing", "preparing"] },
    "every member has failed": { members: ["lost", "lost", "lost"] },
    "most nodes are down": { members: ["running", "down", "down"] },
    "most members have failed": { members: ["running", "lost", "lost"] },
    "most members have just booted without data": {
      members: ["preparing", "preparing", "running"],
    },
    "the only member keeps crashing": { members: ["crashing"] },
    "the only member stays Preparing": { members: ["preparing"], minutesLater: 6 },
    "the only member of Talos 1.15 has no data": { members: ["joining"], talosVersion: "1.15.0" },
    "one of two members of Talos 1.15 has no data": {
      members: ["running", "joining"],
      talosVersion: "1.15.0",
    },
    "discovery is disabled": { members: ["lost", "lost", "lost"], talos: withoutDiscovery },
  };
  for (const [title, scenario] of Object.entries(lost)) {
    it(`names the cluster's newest backup if ${title}`, async () => {
      const error = await explain(scenario);
      assert.equal(error?.code, "ETCD_WITHOUT_LEADER");
      assert.equal(error.values["backup"], "/srv/backups/demo-7.snapshot");
    });
  }

  const folder = (directory: string): StoreSetting => ({ kind: "folder", directory });
  const unreadable: StoreSetting = { kind: "module", module: "vault", options: {} };
  const offers: readonly [string, Partial<Scenario>, string | undefined][] = [
    ["the newer backup of a store", { stores: [folder("/nas")] }, "/nas/demo-8.snapshot"],
    ["none if two clusters share their secrets", { stores: [folder("/shared")] }, undefined],
    [
      "that of the stack's cluster if two share their secrets",
      { stores: [folder("/shared")], uid: "ours" },
      "/srv/backups/demo-7.snapshot",
    ],
    ["none of another cluster", { uid: "other" }, undefined],
  ];
  for (const [title, scenario, backup] of offers)
    it(`offers ${title}`, async () => {
      const error = await explain({ members: ["lost"], ...scenario });
      assert.equal(error?.code, "ETCD_WITHOUT_LEADER");
      assert.equal(error.values["backup"], backup);
    });

  it("names a store that cannot be read", async () => {
    const error = await explain({ members: ["lost"], stores: [unreadable] });
    assert.match(error?.message ?? "", /vault cannot be read[^]*demo-7\.snapshot/);
  });

  const notLost: Readonly<Record<string, Scenario>> = {
    "only the API server is down": { members: ["running", "running", "running"] },
    "a minority of members is lost": { members: ["lost", "running", "running"] },
    "the only node is shutting down": { members: ["stopped"], minutesLater: 6 },
    "the only node is down": { members: ["down"] },
    "the only node is booting": { members: ["preparing"] },
    "the only node cannot pull the image of etcd": { members: ["without image"] },
    "the only node of Talos 1.15 is booting": { members: ["unregistered"], talosVersion: "1.15.0" },
    "one of three members of Talos 1.15 has no data": {
      members: ["running", "running", "joining"],
      talosVersion: "1.15.0",
    },
    "one of two nodes is booting": { members: ["running", "preparing"] },
    "etcd is healthy but slow": {
      members: ["running", "running", "running"],
      talos: { etcdStatus: () => new Promise(() => undefined) },
    },
    "the members may not be queried": {
      members: ["lost", "lost", "lost"],
      talos: { etcdStatus: denied, services: denied },
    },
    "the credentials were rejected": { members: ["lost"], code: "ACCESS_REJECTED" },
  };
  for (const [title, scenario] of Object.entries(notLost)) {
    it(`advises no restore if ${title}`, async () => {
      assert.equal(await explain(scenario), undefined);
    });
  }
});
