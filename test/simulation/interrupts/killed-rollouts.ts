import assert from "node:assert/strict";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import { hourMs } from "../bad-changes/applications";
import { watchSafety } from "../bad-changes/invariants";
import { type Log, openRow, remainingDamage } from "../bad-changes/promises/open-row";
import { fixedVersions, requestedVersions } from "../bad-changes/promises/requests";
import { type Row, writeRow } from "../bad-changes/promises/row";
import { falseSuccess } from "../bad-changes/promises/verdicts";
import { leaseHolders } from "./check-cell";

/** Faults that the manifests roll out, and that `rollbackOnFailure` undoes. */
const rows = {
  "kube-proxy never starts": writeRow({ culprit: "kube-proxy" }),
  "kube-proxy cannot sync, in a minor": writeRow({
    culprit: "kube-proxy",
    symptom: "breaks the network",
    step: "minor",
  }),
  "CoreDNS crashes on a single node": writeRow({
    culprit: "CoreDNS",
    symptom: "crashes later",
    shape: "1+0",
  }),
  "Flannel forwards nothing": writeRow({ culprit: "CNI", symptom: "breaks the network" }),
};

/** Runs the upgrade. Its events are the entries of the cluster's log, from the first change of a manifest's workload on. */
async function runUpgrade(row: Row, killAt?: number, log?: Log) {
  const open = await openRow(row, log);
  const { sim, kill, request: settings } = open.stack;
  const request = { ...settings, ...requestedVersions(row) };
  const checker = watchSafety(open.stack);
  let events = 0;
  /** The first event that writes a workload a second time. */
  let rollbackAt: number | undefined;
  const written = new Set<string>();
  const count: Parameters<typeof sim.listeners.add>[0] = (change) => {
    if (change.kind !== "log") return;
    const { detail } = change.entry;
    if (written.has(detail) && open.isShowing()) rollbackAt ??= events + 1;
    if (/^(?:DaemonSet|Deployment) kube-system/.test(detail)) written.add(detail);
    if (written.size > 0) events += 1;
    if (events === killAt) kill();
  };
  sim.listeners.add(count);
  const { code } = await open.runJob(request);
  sim.listeners.delete(count);
  return { open, request, checker, code, events, rollbackAt };
}

async function assertRecoversFromKill(row: Row, event: number): Promise<void> {
  const lines: string[] = [];
  const { open, request, checker, code } = await runUpgrade(row, event, (line) => lines.push(line));
  const { stack, runJob, jobs } = open;
  const context = (): string => `Killed at event ${event}:\n${lines.join("\n")}`;
  assert.equal(code, "killed", context());

  await stack.wait(hourMs);
  await runJob(request);
  assert.equal(await remainingDamage(open), undefined, context());

  const fixed = await runJob({ ...request, ...fixedVersions(row) });
  assert.equal(fixed.code, "done", context());
  assert.equal((await remainingDamage(open)) ?? falseSuccess(jobs), undefined, context());
  assert.deepEqual([checker.finish(), leaseHolders(stack.sim)], [[], []], context());
}

/** A seeded sample of the numbers from `first` to `last`. A larger one includes the smaller. */
function sampleEvents(first: number, last: number, size: number): number[] {
  const random = seededRandom(last);
  const events = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  const chosen: number[] = [];
  while (chosen.length < size && events.length > 0)
    chosen.push(...events.splice(random.integer(events.length), 1));
  return chosen;
}

/** Defines the tests, each with this many kills during the rollout, and as many during its rollback. */
export function killedRolloutTests(kills: number): void {
  for (const [title, row] of Object.entries(rows))
    it(`${title}: the next job finishes the rollback, and a fixed release installs`, async () => {
      const {
        code,
        events,
        rollbackAt = assert.fail("No workload was restored."),
      } = await runUpgrade(row);
      assert.equal(code, "ROLLED_BACK");
      const inRollout = sampleEvents(1, rollbackAt - 1, kills);
      const inRollback = sampleEvents(rollbackAt, events, kills);
      for (const event of [...inRollout, ...inRollback]) await assertRecoversFromKill(row, event);
    });
}
