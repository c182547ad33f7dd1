import assert from "node:assert/strict";
import { lockAnnotation } from "../../../../../../provider/model/node";
import { applyRemedies } from "../../../../../../provider/run/recovery/rollback/roll-back-boots";
import {
  type NodeRollback,
  revertNode,
  stagePrevious,
} from "../../../../../../provider/run/recovery/rollback/roll-back-node";
import { annotate } from "../../../../../../provider/run/upgrade/node/fallback";
import { rollback as rollBackByHand } from "../../../../../../simulator/cluster/operations/power";
import { cordonedNodes } from "../../../../../simulation/node-objects";
import {
  afterUpgrade,
  codeOf,
  from,
  member,
  to,
  unreachable,
  type Upgraded,
  worker,
} from "./after-upgrade";

async function beginRollback({ run, settle, blame }: Upgraded): Promise<NodeRollback> {
  blame({ impact: "workload" });
  const [rollback] = await settle(applyRemedies(run, { code: "CHANGE_BREAKS_PODS" }));
  return rollback ?? assert.fail("No rollback has begun.");
}

type Arrange = (upgraded: Upgraded, rollback: NodeRollback) => unknown;

const failed = "CLUSTER_CALL_FAILED";

describe("revertNode", () => {
  for (const node of [worker, member])
    it(`returns ${node} to its previous Talos, keeps it cordoned, and holds the image`, async () => {
      const upgraded = await afterUpgrade({ node });
      const { sim, run, settle, machine, events } = upgraded;
      await settle(revertNode(await beginRollback(upgraded)));
      assert.equal(machine.running.talosVersion, from);
      assert.deepEqual(cordonedNodes(sim), [node]);
      assert.equal(run.progress.fallbacks.found.get(node)?.kind, "rolled-back");
      const held = events.flatMap((event) =>
        event.kind === "rejected" ? event.rejection.image : [],
      );
      assert.deepEqual(held, [upgraded.turn.change.image]);
    });

  const obstacles: readonly (readonly [string, node: string, Arrange, code: string])[] = [
    [
      "the node is locked",
      worker,
      ({ ports }) => annotate(ports, worker, { [lockAnnotation]: "" }),
      failed,
    ],
    [
      "the run is cancelled",
      worker,
      ({ run }) => run.stopping.requestStop({ cause: "cancelled", reason: "Ctrl-C" }),
      "RUN_STOPPED",
    ],
    [
      "etcd has finished its new minor meanwhile",
      member,
      (_, rollback) =>
        (rollback.open = { ...rollback.open, etcd: { from: "3.5.21", to: "3.6.4" } }),
      failed,
    ],
    [
      "another member of etcd does not respond",
      member,
      ({ ports, run }) => {
        const { talos } = ports;
        const down = run.snapshot.nodes[0]?.address;
        const etcdStatus: typeof talos.etcdStatus = (node) =>
          node === down ? unreachable() : talos.etcdStatus(node);
        ports.talos = { ...talos, etcdStatus };
      },
      "QUORUM_AT_RISK",
    ],
    [
      "an earlier request has had no effect",
      worker,
      (_, rollback) => {
        const record = { ...rollback.open.rollback, bootId: "earlier", isRequested: true };
        rollback.open = { ...rollback.open, rollback: record };
      },
      failed,
    ],
  ];
  for (const [title, node, arrange, code] of obstacles)
    it(`does not reboot if ${title}`, async () => {
      const upgraded = await afterUpgrade({ node });
      const rollback = await beginRollback(upgraded);
      await upgraded.settle(Promise.resolve(arrange(upgraded, rollback)));
      assert.equal(await upgraded.settle(codeOf(revertNode(rollback))), code);
      assert.deepEqual([upgraded.count("down"), upgraded.machine.running.talosVersion], [0, to]);
    });

  // A second `talosctl rollback` would start the failed system again.
  for (const [title, isDuringDrain] of [
    ["before its turn", false],
    ["during its drain", true],
  ] as const)
    it(`leaves a node alone that someone rolls back ${title}`, async () => {
      const upgraded = await afterUpgrade();
      const { sim, ports, machine, settle } = upgraded;
      const rollback = await beginRollback(upgraded);
      const intervene = (): Promise<void> => {
        if (upgraded.count("down") === 0) rollBackByHand(sim, machine);
        return ports.clock.sleep(300_000);
      };
      const { kubernetes } = ports;
      const podsOnNode: typeof kubernetes.podsOnNode = async (node) => {
        if (cordonedNodes(sim).includes(worker)) await intervene();
        return kubernetes.podsOnNode(node);
      };
      if (isDuringDrain) ports.kubernetes = { ...kubernetes, podsOnNode };
      else await settle(intervene());
      await settle(revertNode(rollback));
      assert.deepEqual([upgraded.count("down"), machine.running.talosVersion], [1, from]);
    });

  // prettier-ignore
  for (const [title, node, path, value, isOffline, code] of [
    ["a harmless change", worker, ["machine", "env", "KEY"], "value", false, "done"],
    ["a harmless change that nothing can check", member, ["machine", "env", "KEY"], "value", true, failed],
    ["another etcd", member, ["cluster", "etcd", "image"], "registry.k8s.io/etcd:v3.6.6", false, failed],
    ["another kubelet", worker, ["machine", "kubelet", "image"], "ghcr.io/siderolabs/kubelet:v1.34.1", false, failed],
  ] as const)
    it(`${code === "done" ? "activates" : "does not activate"} ${title} that someone has staged`, async () => {
      const upgraded = await afterUpgrade({ node });
      upgraded.stage([...path], value);
      const rollback = { ...(await beginRollback(upgraded)), isOffline };
      assert.equal(await upgraded.settle(codeOf(revertNode(rollback))), code);
      assert.equal(upgraded.count("down"), code === "done" ? 1 : 0);
    });

  it("records its request before the reboot, so that the next run does not repeat it", async () => {
    const upgraded = await afterUpgrade();
    const { sim, run, settle } = upgraded;
    const rollback = await beginRollback(upgraded);
    let isRequested: boolean | undefined;
    sim.listeners.add(() => {
      if (upgraded.count("rollback") > 0)
        isRequested ??= run.hopRecord.current?.nodes[0]?.rollback?.isRequested;
    });
    await settle(revertNode(rollback));
    assert.equal(isRequested, true);
  });
});

describe("stagePrevious", () => {
  const rows: readonly (readonly [string, Arrange, code: string, staged: number])[] = [
    ["nothing is in its way", () => undefined, "done", 1],
    ["it is staged already", (_, rollback) => stagePrevious(rollback), "done", 1],
    ["someone has staged a correction", ({ stage }) => stage(), "done", 0],
    [
      "only the backup has it",
      (_, { turn }) => (turn.previousConfiguration = undefined),
      "done",
      1,
    ],
    [
      "the backup is lost too",
      ({ files }, { turn }) => {
        turn.previousConfiguration = undefined;
        return Promise.all([...files.contents.keys()].map((path) => files.remove(path)));
      },
      failed,
      0,
    ],
    [
      "the node rejects it",
      (_, { turn }) => (turn.previousConfiguration = "version: ["),
      failed,
      0,
    ],
  ];
  for (const [title, arrange, code, staged] of rows)
    it(`has staged ${staged} and ends with ${code} if ${title}`, async () => {
      const upgraded = await afterUpgrade({ isStaged: true });
      const { run, settle } = upgraded;
      const rollback = await beginRollback(upgraded);
      const earlier = run.progress.notes.all.length;
      await settle(Promise.resolve(arrange(upgraded, rollback)));
      assert.equal(await settle(codeOf(stagePrevious(rollback))), code);
      assert.equal(run.progress.notes.all.length - earlier, staged);
      const { talos } = run.ports;
      const onDisk = await settle(talos.persistentConfiguration(rollback.turn.change.address));
      assert.equal(onDisk === upgraded.turn.previousConfiguration, staged === 1);
    });
});
