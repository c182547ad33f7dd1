import assert from "node:assert/strict";
import type { Node } from "../../../../../../provider/model/node";
import type { OpenRollback } from "../../../../../../provider/model/unresolved";
import { reportRegression } from "../../../../../../provider/run/job/regressions";
import {
  applyRemedies,
  resumeRollbacks,
} from "../../../../../../provider/run/recovery/rollback/roll-back-boots";
import { openRollbacks } from "../../../../../../provider/state/rollbacks";
import { rollback } from "../../../../../../simulator/cluster/operations/power";
import { cordonedNodes } from "../../../../../simulation/node-objects";
import { allowing } from "../../../../../support/request-builder";
import { withNode } from "../../../../../support/snapshot-builder";
import {
  afterUpgrade,
  codeOf,
  from,
  member,
  needsTest,
  unreachable,
  type Upgraded,
  type UpgradeOptions,
  worker,
} from "./after-upgrade";

const cause = { code: "CHANGE_BREAKS_NODE" };

describe("applyRemedies", () => {
  async function remedy({ run, sim, settle }: Upgraded) {
    const rollbacks = await settle(applyRemedies(run, cause));
    const recorded = openRollbacks(run.hopRecord.current);
    assert.deepEqual(
      rollbacks.map(({ open }) => open.node),
      recorded.map(({ node }) => node),
    );
    return {
      rollbacks: rollbacks.length,
      refusals: run.summary.refusals.length,
      cordoned: cordonedNodes(sim).length,
    };
  }

  // prettier-ignore
  for (const [title, regression, request, rollbacks, cordoned] of [
    ["a broken node", {}, {}, 1, 1],
    ["a node that only a rollback can test", { evidence: needsTest }, {}, 1, 1],
    ["a node on which one workload fails", { impact: "workload" }, {}, 1, 0],
    ["a node that is only suspected", { evidence: { ...needsTest, withoutChange: "untested" } }, {}, 0, 0],
    ["a node that fails without the change too", { evidence: { ...needsTest, withoutChange: "keeps-failing" } }, {}, 0, 0],
    ["a broken node without rollbackOnFailure", {}, { rollbackOnFailure: false }, 0, 1],
    ["a node that the hop has not changed", { nodes: ["demo-worker-2"] }, {}, 0, 0],
  ] as const)
    it(`rolls back ${rollbacks} and cordons ${cordoned} for ${title}`, async () => {
      const upgraded = await afterUpgrade({ request });
      upgraded.blame(regression);
      assert.deepEqual(await remedy(upgraded), { rollbacks, refusals: 0, cordoned });
    });

  type Obstacle = readonly [string, UpgradeOptions, (upgraded: Upgraded) => unknown];
  const obstacles: readonly Obstacle[] = [
    [
      "the run was cancelled",
      {},
      ({ run }) => run.stopping.requestStop({ cause: "cancelled", reason: "Ctrl-C" }),
    ],
    [
      "the plan has ruled it out",
      {},
      ({ turn }) => (turn.change = { ...turn.change, noRollback: "it is a downgrade" }),
    ],
    ["its reboot has changed nothing", {}, ({ turn }) => Object.assign(turn, { parts: [] })],
    ["its previous version has failed", {}, ({ run }) => run.hopRecord.amend({ replaces: from })],
    [
      "its previous version is declared broken",
      { request: { allow: allowing(`repair-from:${from}`) } },
      () => undefined,
    ],
    [
      "its previous system lacked extensions",
      {},
      ({ turn }) => Object.assign(turn.node, { fallback: { kind: "lost-extensions" } }),
    ],
    [
      "its previous configuration is unknown",
      { isStaged: true },
      ({ turn }) => (turn.previousConfiguration = undefined),
    ],
    ["another configuration has been staged", { isStaged: true }, ({ stage }) => stage()],
    [
      "etcd has finished a new minor",
      { node: member },
      ({ run }) => run.changes.amend(member, { etcd: { from: "3.5.21", to: "3.6.4" } }),
    ],
    [
      "the node does not respond",
      {},
      ({ ports }) => (ports.talos = { ...ports.talos, machineStatus: unreachable }),
    ],
    ["the node has not rebooted", {}, ({ turn, machine }) => (turn.bootId = machine.bootId)],
    [
      "the node runs a third version",
      {},
      ({ turn }) => (turn.change = { ...turn.change, to: "1.13.9" }),
    ],
    [
      "someone has rolled the node back",
      {},
      ({ sim, machine, ports }) => {
        rollback(sim, machine);
        return ports.clock.sleep(600_000);
      },
    ],
  ];
  for (const [title, options, arrange] of obstacles)
    it(`refuses the rollback, and contains the node, if ${title}`, async () => {
      const upgraded = await afterUpgrade(options);
      await upgraded.settle(Promise.resolve(arrange(upgraded)));
      upgraded.blame();
      assert.deepEqual(await remedy(upgraded), { rollbacks: 0, refusals: 1, cordoned: 1 });
    });

  for (const [title, options] of [
    ["a control-plane node", { node: member }],
    ["a node together with its configuration", { isStaged: true }],
  ] as const)
    it(`rolls back ${title}`, async () => {
      const upgraded = await afterUpgrade(options);
      upgraded.blame();
      assert.deepEqual(await remedy(upgraded), { rollbacks: 1, refusals: 0, cordoned: 1 });
    });

  it("changes nothing without a backup", async () => {
    const upgraded = await afterUpgrade();
    upgraded.run.progress.backup = undefined;
    upgraded.blame();
    assert.deepEqual(await remedy(upgraded), { rollbacks: 0, refusals: 0, cordoned: 0 });
  });

  it("does not roll a node back twice", async () => {
    const upgraded = await afterUpgrade();
    upgraded.run.changes.noteRollback(worker, { to: from, previousBootId: "" });
    upgraded.blame();
    assert.deepEqual(await remedy(upgraded), { rollbacks: 0, refusals: 0, cordoned: 0 });
  });

  // The checks before a rollback must see every member of etcd.
  for (const [node, isSkipped] of [
    [worker, true],
    [member, false],
  ] as const)
    it(`${isSkipped ? "hides" : "does not hide"} ${node} from the safety checks`, async () => {
      const upgraded = await afterUpgrade({ node });
      upgraded.blame();
      await remedy(upgraded);
      assert.equal(upgraded.run.progress.nodes.skipped.has(node), isSkipped);
    });
});

describe("resumeRollbacks", () => {
  interface Facts {
    readonly rollback?: Partial<OpenRollback["rollback"]>;
    readonly node?: Partial<Node>;
    readonly hasRegression?: boolean;
  }

  // prettier-ignore
  const rows: readonly (readonly [string, Facts, isCancelled: boolean])[] = [
    ["the node is healthy again", {}, true],
    ["the node that failed its own turn is healthy, and still cordoned", { rollback: { hasPassed: false }, node: { cordonState: "true" } }, true],
    ["the node was contained after it had passed", { node: { cordonState: "true" } }, false],
    ["its reboot has been requested", { rollback: { isRequested: true } }, false],
    ["the node is back on its previous system", { node: { bootId: "later", talosVersion: from } }, false],
    ["a regression is recorded", { hasRegression: true }, false],
    ["the machine is not ready", { node: { machineReady: false } }, false],
    ["the Node is not ready", { node: { kubernetesReady: false } }, false],
  ];
  for (const [title, facts, isCancelled] of rows)
    it(`${isCancelled ? "cancels" : "continues"} a rollback if ${title}`, async () => {
      const { run, settle, blame } = await afterUpgrade();
      const regression = blame({ impact: "workload" });
      if (facts.hasRegression) reportRegression(run, regression);
      const [{ open } = assert.fail()] = await settle(applyRemedies(run, cause));
      run.snapshot = withNode(run.snapshot, worker, facts.node ?? {});

      const opened = [{ ...open, rollback: { ...open.rollback, ...facts.rollback } }];
      const code = await settle(codeOf(resumeRollbacks(run, opened)));
      assert.equal(code, isCancelled ? "ROLLBACK_CANCELLED" : "done");
      assert.equal(openRollbacks(run.hopRecord.current).length, isCancelled ? 0 : 1);
    });
});
