import assert from "node:assert/strict";
import { PortError, type Ports } from "../../../../../../provider/ports";
import {
  requireDrainAllowed,
  requireNoCoveredPod,
} from "../../../../../../provider/run/cluster/drain/drain-guards";
import {
  installObjects,
  pauseImage,
} from "../../../../../../simulator/cluster/add-ons/install-objects";
import {
  pdbObject,
  workloadObject,
} from "../../../../../../simulator/cluster/add-ons/stateful-operators";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { simulate } from "../../../../../simulation/simulate";
import { buildPdbFacts, buildPodFacts } from "../../pods";
import { cordonOthers, newTask, node, settings, fixtureOf } from "./drain-fixture";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { allowing } from "../../../../../support/request-builder";

type Call = "podsOnNode" | "pdbs" | "nodes";

/** Fails the first call of this method. */
function failingOnce(ports: Ports, call: Call): Ports {
  let calls = 0;
  const read = ports.kubernetes[call] as (argument: unknown) => Promise<unknown>;
  const unreachable = new PortError({ kind: "unreachable", message: "connection refused" });
  const failing = (name: unknown) => (++calls === 1 ? Promise.reject(unreachable) : read(name));
  return { ...ports, kubernetes: { ...ports.kubernetes, [call]: failing } };
}

describe("requireNoCoveredPod", () => {
  const replaced = new Map([["ReplicaSet default/web", new Set(["uid-before"])]]);
  const pdbs = [buildPdbFacts({ disruptionsAllowed: 5 })];
  const tolerant = { toleratesCordon: true };

  const cases: readonly (readonly [string, readonly PodFacts[], string | undefined])[] = [
    ["a covered pod, even if its PDB allows the eviction", [buildPodFacts()], "GUARDED_POD_LEFT"],
    [
      "a covered pod that predates the drain",
      [buildPodFacts({ ...tolerant, uid: "uid-before" })],
      "GUARDED_POD_LEFT",
    ],
    ["a replacement that tolerates the cordon", [buildPodFacts(tolerant)], undefined],
    [
      "pods without a PDB, in another namespace or of a DaemonSet",
      [
        buildPodFacts({ name: "free" }),
        buildPodFacts({ namespace: "other" }),
        buildPodFacts({ controller: { kind: "DaemonSet", name: "web" } }),
      ],
      undefined,
    ],
  ];
  for (const [title, pods, code] of cases) {
    it(`${code === undefined ? "allows" : "stops for"} ${title}`, async () => {
      const { ports, settle } = fixtureOf({ pods: () => pods, pdbs });
      const confirmed = settle(requireNoCoveredPod(ports, { node, replaced }));
      await (code === undefined ? confirmed : assert.rejects(confirmed, { code }));
    });
  }

  it("stops for a node that was uncordoned since its drain", async () => {
    const { ports, settle, sim } = fixtureOf({ pods: () => [] });
    armFault(sim, { kind: "operator-uncordons", node });
    const confirmed = settle(requireNoCoveredPod(ports, { node, replaced }));
    await assert.rejects(confirmed, { code: "DRAIN_OVERRULED" });
  });

  it("retries a failed request", async () => {
    const { ports, settle } = fixtureOf({ pods: () => [] });
    for (const call of ["nodes", "podsOnNode", "pdbs"] as const)
      await settle(requireNoCoveredPod(failingOnce(ports, call), { node, replaced }));
  });
});

describe("requireDrainAllowed", () => {
  it("allows a single node whatever its PDBs say, since it is not drained", async () => {
    const web = { namespace: "default", name: "web", replicas: 2, minAvailable: 2 };
    const { start, settle, sim } = simulate({
      sim: { controlPlanes: 1, workers: 0, workloads: [web] },
    });
    await settle(requireDrainAllowed(start().ports, newTask({ node: "demo-control-plane-1" })));
    assert.deepEqual(sim.log, []);
  });

  it("refuses a PDB if no other node is schedulable, unless another node in flight will be back", async () => {
    const { ports, settle, sim } = fixtureOf();
    cordonOthers(sim);
    const check = (...inFlight: readonly string[]) =>
      settle(requireDrainAllowed(ports, newTask({ inFlight: new Set(inFlight) })));
    await assert.rejects(check(node), { code: "DRAIN_HAS_NO_PLACE" });
    await check(node, "demo-worker-2");
  });

  it("refuses a PDB whose pods no other node selects, unless a hook has yet to run", async () => {
    const { start, settle, sim } = simulate({ sim: { workers: 2, workloads: [] } });
    const web = { namespace: "default", name: "web" };
    const pod = { nodeSelector: { "kubernetes.io/hostname": node } };
    installObjects(sim, [
      workloadObject("Deployment", { ...web, image: pauseImage, replicas: 2, pod }),
      pdbObject(web, { minAvailable: 1, selector: { matchLabels: { app: "web" } } }),
    ]);
    const { ports } = start();
    await assert.rejects(settle(requireDrainAllowed(ports, newTask())), {
      code: "DRAIN_HAS_NO_PLACE",
    });
    await settle(requireDrainAllowed(ports, { ...newTask(), awaitsHook: true }));
  });

  it("names all PDBs of a pod that cannot be evicted, unless force-drain is allowed", async () => {
    const all = buildPdbFacts({ name: "all", disruptionsAllowed: 1 });
    const { ports, settle } = fixtureOf({ pdbs: [buildPdbFacts(), all] });
    await assert.rejects(
      settle(requireDrainAllowed(ports, newTask())),
      /default\/web-1[^]*default\/all and default\/web[^]*Code: DRAIN_HAS_MANY_BUDGETS$/,
    );
    await settle(
      requireDrainAllowed(
        ports,
        newTask({ allow: allowing("force-drain:default/web", "force-drain:default/all") }),
      ),
    );
  });

  it("retries a failed request", async () => {
    const { ports, settle, clock } = fixtureOf();
    for (const call of ["podsOnNode", "pdbs"] as const)
      await settle(requireDrainAllowed(failingOnce(ports, call), newTask()));
    assert.ok(clock.now() < 20_000, `${clock.now()} ms`);
  });

  it("refuses what the drain settings forbid, even with force-drain", async () => {
    const { ports, settle } = fixtureOf({ pods: () => [buildPodFacts({ controller: undefined })] });
    const own = { ...settings, barePods: "refuse" } as const;
    await assert.rejects(
      settle(
        requireDrainAllowed(
          ports,
          newTask({
            settings: own,
            allow: allowing("force-drain:default/web", "force-drain:default/all"),
          }),
        ),
      ),
      /drain\.barePods[^]*Code: DRAIN_REFUSED$/,
    );
  });
});
