import assert from "node:assert/strict";
import { installObjects } from "../../../simulator/cluster/add-ons/install-objects";
import { installLonghorn } from "../../../simulator/cluster/add-ons/longhorn";
import { pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import type { Stack } from "../cases/existing-stack";
import { timeUpgrade } from "../ordinary-cluster";
import {
  application,
  labelNode,
  recordWaves,
  talosPatch,
  waveCluster,
  widest,
  workersOf,
} from "./wave-cluster";

const workers = 16;

function installUnknownStorage({ sim }: Stack): void {
  const driver = "csi.example.org";
  installObjects(sim, [
    { apiVersion: "storage.k8s.io/v1", kind: "CSIDriver", metadata: { name: driver } },
    {
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name: "data" },
      spec: { csi: { driver } },
    },
  ]);
}

function installQueue({ sim }: Stack): void {
  installObjects(sim, [application("StatefulSet", "queue", { replicas: workers })]);
}

/** Two pods on most workers, which have room for two. */
function fill({ sim }: Stack): void {
  installObjects(sim, [
    application("Deployment", "large", { cpu: "1500m", replicas: 2 * workers - 4 }),
  ]);
}

function installOnePdb({ sim }: Stack): void {
  const spec = { maxUnavailable: 1, selector: { matchLabels: { app: "web" } } };
  installObjects(sim, [
    application("Deployment", "web", { replicas: workers }),
    pdbObject({ namespace: "default", name: "web" }, spec),
  ]);
}

function makeZones(stack: Stack): void {
  for (const name of workersOf(stack))
    labelNode(stack, name, { "topology.kubernetes.io/zone": name });
}

describe("the default waves of 16 workers, and their estimate", () => {
  const rows: readonly (readonly [string, (stack: Stack) => void, number])[] = [
    ["storage that cannot be checked", installUnknownStorage, 1],
    ["a StatefulSet on every worker", installQueue, 1],
    ["a zone for each worker", makeZones, 1],
    ["little room", fill, 2],
    ["one PDB for all workers", installOnePdb, 4],
    ["Longhorn", ({ sim }) => void installLonghorn(sim), 1],
  ];
  for (const [title, prepare, width] of rows)
    it(`have at most ${width} with ${title}`, async () => {
      const stack = await waveCluster({ workers });
      prepare(stack);
      const record = recordWaves(stack);
      const timed = await timeUpgrade(stack, talosPatch);
      assert.equal(widest(record), width);
      assert.equal(record.longestPendingMs, 0);
      assert.ok(Math.abs(timed.estimatedSeconds / timed.seconds - 1) <= 0.3, JSON.stringify(timed));
    });
});
