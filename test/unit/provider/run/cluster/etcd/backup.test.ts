import assert from "node:assert/strict";
import type { Node } from "../../../../../../provider/model/node";
import type { Request } from "../../../../../../provider/model/request";
import type { Unresolved } from "../../../../../../provider/model/unresolved";
import {
  backUpUnlessRetry,
  renewBackup,
  renewBackupBeforeDrain,
} from "../../../../../../provider/run/cluster/etcd/backup";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { simulate } from "../../../../../simulation/simulate";
import { allowing, buildRequest } from "../../../../../support/request-builder";
import { withNode } from "../../../../../support/snapshot-builder";

const hourMs = 3_600_000;
const worker = "demo-worker-1";

interface Retry {
  /** The code with which the first run has ended. Absent after a stop or a kill. */
  readonly failure?: string;
  readonly hours?: number;
  /** What has changed on the worker since. */
  readonly node?: Partial<Node>;
  readonly request?: Partial<Request>;
  readonly isBackupLost?: boolean;
}

/** Two runs that have each passed their backup step. */
async function retry({ failure, hours = 1, node = {}, request, isBackupLost }: Retry) {
  const { sim, start, settle } = simulate({ sim: { controlPlanes: 1, workers: 1, workloads: [] } });
  const earlier = start();
  await settle(backUpUnlessRetry(await earlier.begin()));
  const [backupPoint] = earlier.upgrade.record.events.flatMap((event) =>
    event.kind === "backed-up" ? event.point : [],
  );
  await settle(earlier.ports.clock.sleep(hours * hourMs));
  const { files } = earlier.ports;
  if (isBackupLost) for (const path of [...files.contents.keys()]) await files.remove(path);

  const engine = start({}, request);
  const begun = await engine.begin();
  const unresolved: Unresolved = { ...begun.unresolved, isUnverified: true, failure, backupPoint };
  const run: RunState = { ...begun, unresolved, snapshot: withNode(begun.snapshot, worker, node) };
  await settle(backUpUnlessRetry(run));
  const newBackups = (): number =>
    sim.log.filter(({ action }) => action === "etcd-snapshot").length - 1;
  return { run, settle, newBackups, backupPoint, events: engine.upgrade.record.events };
}

describe("the backup of a retry", () => {
  const [failure, ofTalosctl] = ["CHECKS_FAILED", "NODE_NOT_UPGRADED"];
  const reusable = { backupStorage: { ...buildRequest().backupStorage, maxAgeMs: 2 * hourMs } };
  // prettier-ignore
  const rows: readonly (readonly [string, Retry, "taken at once" | "taken before a change" | "reused"])[] = [
    ["a stop", {}, "taken at once"],
    ["a stop, within maxAge", { request: reusable }, "reused"],
    ["a failure", { failure }, "taken before a change"],
    ["a failure, if the backup is lost", { failure, isBackupLost: true }, "taken at once"],
    ["a failure and a new Talos", { failure, node: { talosVersion: "1.12.9" } }, "taken at once"],
    ["a failure and a new kubelet", { failure, node: { kubeletVersion: "1.34.9" } }, "taken at once"],
    ["a failure and a new schematic", { failure, node: { schematic: { id: "other", factory: undefined } } }, "taken at once"],
    ["a failure and a new component", { failure, node: { components: [{ name: "kube-scheduler", version: "1.34.9", ready: true }] } }, "taken at once"],
    ["a failure of talosctl, 23 hours ago", { failure: ofTalosctl, hours: 23 }, "reused"],
    ["a failure of talosctl, 25 hours ago", { failure: ofTalosctl, hours: 25 }, "taken before a change"],
  ];
  for (const [title, facts, expected] of rows)
    it(`is ${expected} after ${title}`, async () => {
      const { run, settle, newBackups } = await retry(facts);
      assert.equal(newBackups(), expected === "taken at once" ? 1 : 0);
      await settle(renewBackup(run));
      assert.equal(newBackups(), expected === "reused" ? 0 : 1);
    });

  it("keeps the time of a reused backup, so that hourly retries do not keep it for ever", async () => {
    const { events, backupPoint } = await retry({ failure: ofTalosctl });
    assert.deepEqual(
      events.flatMap((event) => (event.kind === "backed-up" ? event.point : [])),
      [backupPoint],
    );
  });

  it("is renewed once for parallel workers, and recorded as such first", async () => {
    const { run, settle, newBackups, events } = await retry({ failure });
    await settle(Promise.all([renewBackup(run), renewBackup(run)]));
    assert.equal(newBackups(), 1);
    assert.deepEqual(
      events.map(({ kind }) => kind),
      ["backed-up", "backup-renewing", "backed-up"],
    );
  });

  const staged = { staged: { digest: "next" } as Node["staged"] };
  // prettier-ignore
  const drains: readonly (readonly [string, Retry, Partial<Node>, renewals: number])[] = [
    ["a failure elsewhere", { failure }, {}, 1],
    ["a failure of the drain", { failure: "DRAIN_REFUSED" }, {}, 0],
    ["a pod that has stayed", { failure: "GUARDED_POD_LEFT" }, {}, 0],
    ["a stop", {}, {}, 0],
    ["a configuration was staged since", {}, staged, 1],
    ["it has saved what is staged", { node: staged }, {}, 0],
    ["a hop has changed the configuration that it has saved", { node: staged }, { configurationDigest: "other" }, 1],
  ];
  for (const [title, facts, change, renewals] of drains)
    it(`is ${renewals === 0 ? "not " : ""}renewed before a drain after ${title}`, async () => {
      const { run, settle, newBackups } = await retry(facts);
      const earlier = newBackups();
      run.snapshot = withNode(run.snapshot, worker, change);
      await settle(
        renewBackupBeforeDrain(
          run,
          run.snapshot.nodes.find(({ name }) => name === worker),
        ),
      );
      assert.equal(newBackups() - earlier, renewals);
    });
});

describe("a backup that fails", () => {
  const allow = allowing("unproven-backup");
  const damages = { talosctlFault: () => "damages-file" as const };

  for (const [title, request, code] of [
    ["ends the run", {}, "BACKUP_UNPROVEN"],
    ["is used with unproven-backup", { allow }, undefined],
  ] as const)
    it(`its verification ${title}`, async () => {
      const { start, settle } = simulate({ request });
      const run = await start(damages).begin();
      const error = await settle(
        backUpUnlessRetry(run).catch((thrown: { code: string }) => thrown),
      );
      assert.equal(error?.code, code);
      assert.equal(run.progress.backup?.problem !== undefined, code === undefined);
    });

  for (const size of [0, undefined])
    it(`its verification is not used with unproven-backup if its file is ${size === 0 ? "empty" : "gone"}`, async () => {
      const { start, settle } = simulate({ request: { allow } });
      const run = await start(damages).begin();
      const files = {
        ...run.ports.files,
        size: (path: string) =>
          path.includes(".bad") ? Promise.resolve(size) : run.ports.files.size(path),
      };
      await assert.rejects(settle(backUpUnlessRetry({ ...run, ports: { ...run.ports, files } })), {
        code: "BACKUP_UNPROVEN",
      });
    });
});
