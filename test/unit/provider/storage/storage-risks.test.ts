import assert from "node:assert/strict";
import { mergeFindings } from "../../../../provider/findings/merge";
import { render } from "../../../../provider/errors/render";
import type { Fields } from "../../../../provider/model/fields";
import type { UpgradeNode } from "../../../../provider/model/plan";
import type { Hazard, Request } from "../../../../provider/model/request";
import { type ObjectSelection, PortError } from "../../../../provider/ports";
import {
  previewStorage,
  storageRisks,
  isKeptByBrokenNodes,
} from "../../../../provider/storage/storage-risks";
import { assertLike } from "../../../support/assert-like";
import { rowsOf } from "../../../support/rows-of";
import { buildRequest, allowing } from "../../../support/request-builder";
import { readsFrom } from "../../../support/pods";

type Objects = Readonly<Record<string, readonly Fields[]>>;

const now = Date.parse("2026-11-23T12:00:00Z");
const ago = (seconds: number) => new Date(now - seconds * 1_000).toISOString();
const readiness = (status: "True" | "False", since = ago(86_400)) => ({
  conditions: [{ type: "Ready", status, lastTransitionTime: since }],
});
const words = (cell = "") => cell.split(" ").filter((word) => word !== "");

/** Four nodes. `down` are not Ready. */
const nodes = (down: readonly string[] = []) =>
  ["w-1", "w-2", "w-3", "w-4"].map((name) => ({
    metadata: { name },
    status: readiness(down.includes(name) ? "False" : "True"),
  }));

/** Each risk of w-1 as `kind: reason`. The cluster serves no other kinds of objects. */
async function risksOf(
  objects: Objects,
  inFlight: readonly string[] = [],
): Promise<readonly string[]> {
  const all: Objects = { Node: nodes(), ...objects };
  const kubernetes = {
    objects: ({ kind, name }: ObjectSelection) =>
      Promise.resolve(
        all[kind]?.filter(
          ({ metadata }) => name === undefined || (metadata as Fields)["name"] === name,
        ),
      ),
  };
  const risks = await storageRisks(kubernetes, { node: "w-1", down: inFlight, now });
  return risks.map(({ kind, reason }) => `${kind}: ${reason}`);
}

describe("storageRisks", () => {
  const definition = (name: string) => ({ metadata: { name } });

  it("finds none without Longhorn and Rook", async () => {
    const CustomResourceDefinition = [definition("certificates.cert-manager.io")];
    assert.deepEqual(await risksOf({ Pod: [], CustomResourceDefinition }), []);
  });

  it("is unclear while an API server that has just started lists no volumes", async () => {
    for (const name of ["volumes.longhorn.io", "cephclusters.ceph.rook.io"])
      assertLike(await risksOf({ Pod: [], CustomResourceDefinition: [definition(name)] }), [
        `unclear: … CRD ${name} …`,
      ]);
  });

  it("fails without permission to read", async () => {
    const objects = () => Promise.reject(new PortError({ kind: "not-permitted", message: "no" }));
    await assert.rejects(storageRisks({ objects }, { node: "w-1", down: [], now }), PortError);
  });
});

describe("isKeptByBrokenNodes", () => {
  for (const [title, kind, downOn, broken, expected] of [
    ["replicas that are down only on broken nodes", "last-copy", ["w-2"], ["w-1", "w-2"], true],
    ["a rebuild on a node that was repaired", "last-copy", ["w-2", "w-3"], ["w-1", "w-2"], false],
    ["missing replicas whose nodes are unknown", "last-copy", [], ["w-1", "w-2"], false],
    ["replicas that are down in an ordinary upgrade", "last-copy", ["w-2"], [], false],
    ["an unclear status in a repair", "unclear", [], ["w-1"], true],
    ["an unclear status in an ordinary upgrade", "unclear", [], [], false],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      const risk = { kind, downOn, reason: "", command: "" };
      assert.equal(isKeptByBrokenNodes(risk, new Set(broken)), expected);
    });
});

const volume = (name: string, spec: Fields, status?: Fields): Fields => ({
  metadata: { name },
  spec,
  status,
});
const replica = (volumeName: string, nodeID: string, state = "good"): Fields => ({
  spec: {
    volumeName,
    nodeID,
    healthyAt: state === "rebuilding" ? "" : "2026-11-23T10:00:00Z",
    failedAt: state === "failed" ? "2026-11-23T11:00:00Z" : "",
  },
});
const shard = (shardGroupName: string, nodeID: string, state = "normal"): Fields => ({
  spec: { shardGroupName, nodeID },
  status: { state },
});

describe("storageRisks of Longhorn", () => {
  // Desired replicas, actual replicas, nodes in flight or not Ready (!), state and robustness, and the risk.
  const rows = rowsOf(`
    another healthy replica              | 3 | w-1 w-2            |         |                    |
    its own replica is not healthy yet   | 3 | w-2 w-1:rebuilding |         |                    |
    the other replica is being rebuilt   | 3 | w-1 w-2:rebuilding |         |                    | last-copy: PVC … last healthy replica …
    the other replica has failed         | 3 | w-1 w-2:failed     |         |                    | last-copy: PVC … last healthy replica …
    one replica by design                | 1 | w-1                |         |                    | only-copy: PVC has … only replica …
    soft anti-affinity: both on one node | 2 | w-1 w-1            |         |                    | only-copy: PVC has … only replicas …
    nodes without a replica are down     | 2 | w-1 w-2            | w-1 w-3 |                    |
    the other replica's node is down     | 2 | w-1 w-2            | w-2     |                    | last-copy: PVC … last healthy replica …
    the other replica's node is dead     | 2 | w-1 w-2            | !w-2    |                    | last-copy: PVC … last healthy replica …
    Longhorn does not rebuild it         | 2 | w-1 w-2:failed     |         | detached unknown   | only-copy: PVC … detached … only replica …
    healthy                              | 3 | w-1 w-2 w-3        |         | attached healthy   |
    degraded                             | 3 | w-1 w-2 w-3        |         | attached degraded  |
    being attached                       | 3 | w-1 w-2 w-3        |         | attaching unknown  |
    attached in an unknown state         | 3 | w-1 w-2 w-3        |         | attached unknown   | unclear: PVC … robustness …
    an unrecognized robustness           | 3 | w-1 w-2 w-3        |         | attached sleepy    | unclear: PVC … robustness …
    an unrecognized state                | 3 | w-1 w-2 w-3        |         | levitating         | unclear: PVC … robustness …
    enough shards elsewhere              | shards | w-1 w-2 w-3   |         | attached healthy   |
    a shard elsewhere is being replaced  | shards | w-1 w-2 w-3:replacing | | attached healthy   | last-copy: PVC … shards …
    too few shards elsewhere             | shards | w-1 w-1 w-2   |         | attached healthy   | only-copy: PVC … shards …
    no shards                            | shards |               |         | attached healthy   | unclear: PVC … no known replicas …
  `);
  for (const [title = "", wanted, copies, down = "", status, risk = ""] of rows) {
    it(`${title}: ${risk || "no risk"}`, async () => {
      const isSharded = wanted === "shards";
      const dataLayout = { type: "sharded", dataChunks: 2 };
      const [state, robustness] = words(status);
      const kubernetesStatus = { namespace: "shop", pvcName: "data" };
      const spec = isSharded ? { dataLayout } : { numberOfReplicas: Number(wanted) };
      const pieces = words(copies).map((copy) => copy.split(":") as [string, string?]);
      const objects: Objects = {
        Volume: [volume("pvc-1", spec, { kubernetesStatus, state, robustness })],
        Replica: isSharded ? [] : pieces.map((piece) => replica("pvc-1", ...piece)),
        Shard: isSharded ? pieces.map((piece) => shard("pvc-1", ...piece)) : [],
        Node: nodes(down.startsWith("!") ? [down.slice(1)] : []),
      };
      const inFlight = words(down).filter((name) => !name.startsWith("!"));
      const expected = risk.replace("PVC", "Longhorn volume pvc-1 (shop/data)");
      assertLike((await risksOf(objects, inFlight)).join("\n"), expected);
    });
  }
});

describe("storageRisks of Rook Ceph", () => {
  const pod = (labels: Fields, nodeName: string | undefined, status: Fields) => ({
    metadata: { namespace: "rook", labels, creationTimestamp: ago(86_400) },
    spec: { nodeName },
    status,
  });
  const statuses: Readonly<Record<string, Fields>> = {
    dead: readiness("False"),
    back: readiness("True", ago(30)),
  };
  /** `disk@w-1` for an OSD, `a@w-1` for monitor a, with an optional state such as `:dead`. No node means evicted. */
  const pods = (cell: string): readonly Fields[] =>
    words(cell).map((word) => {
      const [, name = "", node = "", state = ""] = /^(\w+)@([^:]*):?(.*)$/.exec(word) ?? [];
      const status = node === "" ? { phase: "Pending" } : (statuses[state] ?? readiness("True"));
      const monitor =
        name === "canary" ? { mon: "d", mon_canary: "true" } : { app: "rook-ceph-mon", mon: name };
      const labels = name === "disk" ? { app: "rook-ceph-osd" } : monitor;
      return pod(labels, node === "" ? undefined : node, status);
    });
  const disks = "disk@w-1 disk@w-2 disk@w-3";
  const cluster = (ceph: Fields = {}): Fields => ({
    metadata: { namespace: "rook" },
    status: { ceph: { health: "HEALTH_OK", lastChecked: ago(50), ...ceph } },
  });
  const check = (code: string, severity = "HEALTH_WARN") => ({ [code]: { severity, message: "" } });
  const warning = (code: string) => ({ health: "HEALTH_WARN", details: check(code) });
  const risksWith = (ceph: Fields, cell = disks, inFlight: readonly string[] = []) =>
    risksOf({ CephCluster: [cluster(ceph)], Pod: pods(cell) }, inFlight);

  // Ceph's health check, if any, its pods, nodes in flight, and the risk.
  const rows = rowsOf(`
    all replicas are healthy              |          | disk@w-1 disk@w-2 | |
    a node without an OSD is down         |          | disk@w-1 disk@w-2 | w-4 |
    another OSD is down                   |          | disk@w-1 disk@w-2 | w-2 | last-copy: Ceph … OSDs … on w-2
    the other OSD's pod is evicted        |          | disk@w-1 disk@    | w-2 | last-copy: Ceph … OSDs … down
    a pod is back since the last check    |          | disk@w-1 disk@w-2:back | | unclear: Rook … pod changed
    two monitors stay                     |          | a@w-1 b@w-2 c@w-3 | |
    a node without a monitor is down      |          | a@w-1 b@w-2 c@w-3 | w-4 |
    another monitor is down               |          | a@w-1 b@w-2 c@w-3 | w-2 | last-copy: Ceph … 1 of 3 monitors …
    another monitor is out of quorum      | MON_DOWN | a@w-1 b@w-2 c@w-3 | | last-copy: Ceph … 1 of 3 monitors …
    another monitor is dead               |          | a@w-1 b@w-2 c@w-3:dead | | last-copy: Ceph … 1 of 3 monitors …
    a monitor's canary has no vote        |          | canary@w-1 b@w-2 c@w-3 | |
    the only monitor                      |          | a@w-1             | | only-copy: Ceph … 0 of 1 monitors …
  `);
  for (const [title = "", code = "", cell, inFlight, risk = ""] of rows) {
    it(`${title}: ${risk || "no risk"}`, async () => {
      const found = await risksWith(code === "" ? {} : warning(code), cell, words(inFlight));
      assertLike(found.join("\n"), risk);
    });
  }

  it("trusts a status that is newer than its pods", async () => {
    assert.deepEqual(await risksWith({ lastChecked: ago(10) }, "disk@w-1 disk@w-2:back"), []);
  });

  it("ignores warnings and errors that do not concern replicas", async () => {
    for (const code of [
      ...["OSDMAP_FLAGS", "OSD_NEARFULL", "POOL_NEAR_FULL", "MON_CLOCK_SKEW", "MON_DISK_LOW"],
      ...["RECENT_CRASH", "PG_NOT_DEEP_SCRUBBED", "TOO_MANY_PGS", "OBJECT_MISPLACED", "SLOW_OPS"],
      ...["AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED", "POOL_NO_REDUNDANCY", "DAEMON_OLD_VERSION"],
    ])
      assert.deepEqual(await risksWith(warning(code)), [], code);
    const failed = check("MGR_MODULE_ERROR", "HEALTH_ERR");
    assert.deepEqual(await risksWith({ health: "HEALTH_ERR", details: failed }), []);
  });

  it("is a last-copy risk while replicas are missing, only on nodes with an OSD", async () => {
    for (const code of ["PG_DEGRADED", "PG_AVAILABILITY", "OSD_DOWN", "OSD_RACK_DOWN"]) {
      const reason = `last-copy: Ceph … (${code}) …`;
      assertLike(await risksWith(warning(code)), [reason]);
      assert.deepEqual(await risksWith(warning(code), "disk@w-2 disk@w-3"), []);
    }
  });

  it("is unclear if the Ceph status is missing, stale or an error", async () => {
    const timedOut = { error: { severity: "Urgent", message: "timed out" } };
    const damaged = check("PG_DAMAGED", "HEALTH_ERR");
    for (const [ceph, reason] of [
      [{ health: "HEALTH_ERR", details: timedOut }, "Rook cannot query …"],
      [{ health: "HEALTH_ERR", details: damaged }, "Ceph reports PG_DAMAGED"],
      [{ health: "HEALTH_ERR", details: {} }, "Ceph reports HEALTH_ERR"],
      [{ health: "HEALTH_ERR", details: check("RECENT_CRASH") }, "Ceph reports HEALTH_ERR"],
      [{ health: "HEALTH_FINE", details: check("RECENT_CRASH") }, "Ceph reports HEALTH_FINE"],
      [{ health: undefined }, "Ceph reports no health"],
      [warning("MGR_DOWN"), "Ceph reports MGR_DOWN"],
      [{ lastChecked: undefined }, "Rook reports no Ceph status"],
      [{ lastChecked: ago(7_200) }, "Rook … refreshed … for 2 h"],
    ] as const) {
      assertLike(await risksWith(ceph), [`unclear: ${reason}`]);
      assertLike(await risksWith(ceph, "a@w-1 b@w-2"), [
        `unclear: ${reason}`,
        "only-copy: Ceph … 1 of 2 monitors …",
      ]);
      assert.deepEqual(await risksWith(ceph, "disk@w-2"), []);
    }
  });

  it("measures the age of the status with the nodes' clocks", async () => {
    const Node = [3_600, 7_200, 7_300].map((seconds) => ({
      status: { conditions: [{ type: "Ready", status: "True", lastHeartbeatTime: ago(seconds) }] },
    }));
    const late = "unclear: Rook … refreshed … for 1 h 1 min";
    for (const [seconds, objects, expected] of [
      [7_300, { Node }, []],
      [7_300 + 3_600, { Node }, [late]],
      [300, {}, []],
      [-300, {}, []],
    ] as const) {
      const CephCluster = [cluster({ lastChecked: ago(seconds) })];
      assertLike(await risksOf({ CephCluster, Pod: pods(disks), ...objects }), expected);
    }
  });

  it("evaluates each cluster by its own status, and ignores an external one", async () => {
    const elsewhere = { ...cluster(warning("PG_DEGRADED")), metadata: { namespace: "external" } };
    assert.deepEqual(await risksOf({ CephCluster: [cluster(), elsewhere], Pod: pods(disks) }), []);
  });

  it("reports pools that may store all replicas on one node", async () => {
    const single = { replicated: { size: 1 } };
    const byDisk = { failureDomain: "osd", replicated: { size: 3 } };
    const once = ["only-copy: Ceph pool fast … single replica …"];
    for (const [kind, spec, cell, expected] of [
      ["CephBlockPool", single, disks, once],
      ["CephFilesystem", { dataPools: [single] }, disks, once],
      ["CephObjectStore", { dataPool: single }, disks, once],
      ["CephBlockPool", byDisk, disks, []],
      [
        "CephBlockPool",
        byDisk,
        `disk@w-1 ${disks}`,
        ["only-copy: Ceph pool fast … all replicas …"],
      ],
    ] as const) {
      const withPoolIn = (namespace: string) => {
        const store = { metadata: { name: "fast", namespace }, spec };
        return risksOf({ CephCluster: [cluster()], Pod: pods(cell), [kind]: [store] });
      };
      assertLike(await withPoolIn("rook"), expected);
      assert.deepEqual(await withPoolIn("another"), []);
    }
  });
});

const lists: Objects = {
  Volume: [
    volume("alone", { numberOfReplicas: 1 }),
    volume("rebuilt", { numberOfReplicas: 2 }),
    volume("well", { numberOfReplicas: 2 }),
  ],
  Replica: [
    replica("alone", "w-1"),
    replica("rebuilt", "w-2"),
    replica("rebuilt", "w-1", "failed"),
    replica("well", "w-1"),
    replica("well", "w-2"),
  ],
  Node: nodes(),
};
const changes = ["w-1", "w-2", "w-3"].map(
  (node) => ({ kind: "upgrade-worker", node, image: "installer" }) as UpgradeNode,
);

interface PreviewOptions {
  readonly storage?: "warn" | "wait" | "off";
  readonly allow?: readonly Hazard[];
  /** Longhorn's node-drain-policy. */
  readonly policy?: string | undefined;
  readonly objects?: (selection: ObjectSelection) => Promise<readonly Fields[] | undefined>;
}

function preview({ storage = "warn", allow = [], policy, objects }: PreviewOptions = {}) {
  const setting = { metadata: { name: "node-drain-policy" }, value: policy };
  const all: Objects = policy === undefined ? lists : { ...lists, Setting: [setting] };
  const list = ({ kind }: ObjectSelection) =>
    Promise.resolve(kind === "Pod" ? [manager] : all[kind]);
  const manager = {
    metadata: { ownerReferences: [{ kind: "InstanceManager", controller: true }] },
  };
  const cluster = { kubernetes: readsFrom(objects ?? list) };
  return previewStorage({
    plan: { changes },
    request: buildRequest({ storage, allow: allowing(...allow) }),
    now: 0,
    cluster,
  });
}

describe("previewStorage", () => {
  it("reports the risks of each node, and lists each kind once", async () => {
    const requests: string[] = [];
    const found = await preview({
      objects: (selection) => {
        requests.push(JSON.stringify(selection));
        return Promise.resolve(lists[selection.kind]);
      },
    });
    assert.deepEqual(
      found.map(({ code, node }) => `${code} ${String(node)}`),
      ["volume-with-one-copy w-1", "volume-with-last-copy w-2"],
    );
    assert.deepEqual(requests.toSorted(), [...new Set(requests)].toSorted());
  });

  it("reports the risks of a node that is drained without a reboot", async () => {
    const kubernetes = readsFrom(({ kind }) => Promise.resolve(lists[kind]));
    const found = await previewStorage({
      plan: { changes: [] },
      drained: ["w-1"],
      request: buildRequest(),
      now: 0,
      cluster: { kubernetes },
    });
    assert.deepEqual(
      found.map(({ code }) => code),
      ["volume-with-one-copy"],
    );
  });

  const blocked = "node-drain-policy blocks";
  const pauses = "unavailable";
  const moves = "moves";
  const toStop = /kubectl patch settings.longhorn.io node-drain-policy .*"value":"[a-z-]+"/;
  const toPause = /Add a replica first/;
  for (const [policy, outcome, remedy] of [
    [undefined, blocked, toStop],
    ["block-if-contains-last-replica", blocked, toStop],
    ["allow-if-replica-is-stopped", pauses, toPause],
    ["always-allow", pauses, toPause],
    ["block-for-eviction-if-contains-last-replica", moves, toPause],
  ] as const) {
    it(`describes the effect on the drain with ${policy ?? "Longhorn's default policy"}`, async () => {
      const [found] = await preview({ policy });
      assertLike(found?.message, `Longhorn volume alone … only replica … ${outcome} …`);
      assert.match(render(found?.remedy ?? ""), remedy);
      assert.equal(found?.severity, outcome === blocked ? "blocker" : "warning");
    });
  }

  it("does not report a blocked drain with force-drain", async () => {
    const [forced] = await preview({ allow: ["force-drain"] });
    assert.match(render(forced?.remedy ?? ""), toPause);
  });

  it("reports a risk of several nodes so that screens merge it", async () => {
    const osd = (nodeName: string) => ({
      metadata: { namespace: "rook", labels: { app: "rook-ceph-osd" } },
      spec: { nodeName },
    });
    const CephCluster = [{ metadata: { namespace: "rook" } }];
    const ceph: Objects = { CephCluster, Pod: ["w-1", "w-2"].map(osd) };
    const found = await preview({ objects: ({ kind }) => Promise.resolve(ceph[kind]) });
    const message = "Rook reports no Ceph status … w-2.";
    assertLike(
      mergeFindings(found).map((each) => [each.node, each.message]),
      [["w-1", message]],
    );
  });

  it("reports that a node waits for a temporary risk", async () => {
    const [, last] = await preview({ storage: "wait" });
    assertLike(last?.message, "Longhorn volume rebuilt … last healthy replica on the node.");
    assert.match(render(last?.remedy ?? ""), /^pulumi up waits/);
    const [, warned] = await preview({ policy: "always-allow" });
    assert.match(render(warned?.remedy ?? ""), /pulumi config set storage wait/);
  });

  const check = {
    kind: "command",
    command: ["true"],
  } as unknown as Request["healthChecks"][number];
  const local = {
    required: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: "example.org/node", values: ["w-1"] }] }],
    },
  };
  const linstor = "linstor.csi.linbit.com";
  for (const [title, driver, volume, request, severity, isWayOut = false] of [
    ["LINSTOR", linstor, {}, {}, "blocker"],
    ["LINSTOR with storage: warn", linstor, {}, { storage: "warn" }, "warning"],
    ["LINSTOR in a revert, a repair or a begun hop", linstor, {}, {}, "warning", true],
    ["LINSTOR with a pause", linstor, {}, { storage: "wait", nodePauseMs: 1 }, "note"],
    [
      "LINSTOR with an unrelated health check",
      linstor,
      {},
      { storage: "wait", healthChecks: [check] },
      "blocker",
    ],
    ["LINSTOR without volumes", linstor, { csi: undefined }, {}, undefined],
    ["an unknown driver with storage: wait", "csi.example.org", {}, { storage: "wait" }, "warning"],
    [
      "an unknown driver of local volumes",
      "csi.example.org",
      { nodeAffinity: local },
      {},
      undefined,
    ],
    ["a cloud's disks", "ebs.csi.aws.com", {}, { storage: "wait" }, undefined],
    ["Longhorn's driver", "driver.longhorn.io", {}, {}, undefined],
  ] as const)
    it(`reports ${severity === undefined ? "nothing" : `a ${severity}`} for ${title}`, async () => {
      const all: Objects = {
        Node: nodes(),
        CSIDriver: [{ metadata: { name: driver } }],
        PersistentVolume: [{ spec: { csi: { driver }, ...volume } }],
      };
      const objects = ({ kind }: ObjectSelection) => Promise.resolve(all[kind]);
      const found = await previewStorage({
        plan: { changes },
        request: buildRequest(request),
        isWayOut,
        now,
        cluster: { kubernetes: readsFrom(objects) },
      });
      assert.deepEqual(
        found.map((each) => [each.code, each.severity, each.message.includes(driver)]),
        severity === undefined ? [] : [["storage-unchecked", severity, true]],
      );
    });

  it("sends no requests with storage: off", async () => {
    const objects = () => Promise.reject(new Error("asked"));
    assert.deepEqual(await preview({ storage: "off", objects }), []);
  });

  it("reports volumes that cannot be read", async () => {
    for (const [storage, kind, severity] of [
      ["warn", "not-permitted", "warning"],
      // With `wait`, the run could never read what it has to wait for.
      ["wait", "not-permitted", "blocker"],
      ["wait", "other", "warning"],
    ] as const) {
      const objects = () => Promise.reject(new PortError({ kind, message: "no response" }));
      const found = await preview({ storage, objects });
      assert.deepEqual(
        found.map((each) => [each.code, each.severity]),
        [["volumes-unreadable", severity]],
      );
    }
  });
});
