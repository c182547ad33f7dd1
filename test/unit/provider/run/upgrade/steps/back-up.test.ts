import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import type { BackupStorage } from "../../../../../../provider/model/backup-settings";
import { continueUnverified } from "../../../../../../provider/run/cluster/etcd/backup";
import { backUpEtcd } from "../../../../../../provider/run/upgrade/steps/back-up";
import { simulate } from "../../../../../simulation/simulate";
import { assertLike } from "../../../../../support/assert-like";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import { perform } from "./perform";
import { allowing } from "../../../../../support/request-builder";
import { decryptInMemory } from "../../../../../support/decrypt-in-memory";

const localOnly: BackupStorage = {
  stores: [],
  required: 1,
  encryption: undefined,
  maxAgeMs: undefined,
  retention: undefined,
};

const damages = { talosctlFault: () => "damages-file" as const };

describe("step back-up-etcd", () => {
  it("writes a verified snapshot and records it", async () => {
    const simulation = simulate();
    const engine = simulation.start();
    const run = await engine.begin();
    assert.equal(backUpEtcd.isDue(run), true);
    await perform(simulation, run, backUpEtcd);
    const { backup } = run.progress;
    assert.ok(backup !== undefined);
    const snapshot = await decryptInMemory(simulation.sim, engine.ports.files, backup.path);
    assert.equal(snapshot.length, backup.size);
    assert.equal(backup.etcdRevision, simulation.sim.etcd.revision);
  });

  it("stops the run if the snapshot is damaged", async () => {
    const simulation = simulate({ request: { allow: allowing("force-drain:default/web") } });
    const run = await simulation.start(damages).begin();
    await assert.rejects(perform(simulation, run, backUpEtcd), /Code: BACKUP_UNPROVEN$/);
    assert.equal(run.progress.backup, undefined);
  });

  it("continues with a damaged snapshot if unproven-backup is allowed", async () => {
    const simulation = simulate({ request: { allow: allowing("unproven-backup") } });
    const engine = simulation.start(damages);
    const run = await engine.begin();
    await perform(simulation, run, backUpEtcd);
    const { backup, notes } = run.progress;
    assert.match(backup?.path ?? "", /\.bad\.age$/);
    assert.match(backup?.problem ?? "", /checksum/);
    assert.equal(engine.ports.files.contents.get(backup?.path ?? "")?.length, backup?.size);
    assert.equal(notes.all.length, 1);
  });

  it("cancels an upload on a stop request, and reports that nothing was changed", async () => {
    const stores = ["/mnt/near", "/mnt/far"].map(
      (directory) => ({ kind: "folder", directory }) as const,
    );
    const backupStorage = { ...localOnly, stores, required: 2 };
    const simulation = simulate({ request: { backupStorage } });
    const run = await simulation.start().begin();
    const opened: string[] = [];
    const open: typeof run.ports.backupStores.open = async (setting) => {
      const store = await run.ports.backupStores.open(setting);
      return {
        ...store,
        write: async (name, _content, { signal }) => {
          opened.push(`${store.place}/${name}`);
          // Hangs until the signal aborts it.
          run.stopping.requestStop({ cause: "cancelled", reason: "the engine was interrupted" });
          await new Promise((_resolve, reject) => {
            const end = (): void => {
              reject(new Error("aborted"));
            };
            if (signal?.aborted === true) end();
            else signal?.addEventListener("abort", end);
          });
        },
      };
    };
    const ports = { ...run.ports, backupStores: { ...run.ports.backupStores, open } };
    await assert.rejects(
      perform(simulation, { ...run, ports }, backUpEtcd),
      /during the etcd backup[^]*Code: RUN_STOPPED$/,
    );
    assert.equal(opened.length, 1);
    assert.equal(run.progress.backup, undefined);
  });

  it("interrupts the snapshot on a stop request", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    let calls = 0;
    const etcdSnapshot: typeof run.ports.talosctl.etcdSnapshot = (_node, _path, options) => {
      calls += 1;
      run.stopping.requestStop({ cause: "stop-requested", reason: "somebody asked" });
      assert.equal(options.signal?.aborted, true);
      return Promise.resolve(buildCommandResult({ exitCode: undefined, signal: "SIGINT" }));
    };
    const ports = { ...run.ports, talosctl: { ...run.ports.talosctl, etcdSnapshot } };
    await assert.rejects(perform(simulation, { ...run, ports }, backUpEtcd), /Code: RUN_STOPPED$/);
    assert.equal(calls, 1);
  });

  it("does not continue without a snapshot, even with unproven-backup", async () => {
    const simulation = simulate({ request: { allow: allowing("unproven-backup") } });
    const run = await simulation.start().begin();
    const etcdSnapshot: typeof run.ports.talosctl.etcdSnapshot = () =>
      Promise.resolve(buildCommandResult({ exitCode: 1, stderr: "rpc error" }));
    const ports = { ...run.ports, talosctl: { ...run.ports.talosctl, etcdSnapshot } };
    await assert.rejects(
      perform(simulation, { ...run, ports }, backUpEtcd),
      /Code: BACKUP_FAILED$/,
    );
  });
});

const path = "/srv/a.bad";
const error = new UpgradeError("BACKUP_UNPROVEN", {
  values: { path, problem: "it is cut off" },
});

describe("continueUnverified", () => {
  it("returns the file with its problem, and warns", async () => {
    const simulation = simulate();
    const engine = simulation.start();
    const run = await engine.begin();
    await run.ports.files.writeText(path, "cut off", 0o600);
    assert.deepEqual(await continueUnverified(run, error), {
      path,
      size: 7,
      sha256: createHash("sha256").update("cut off").digest("hex"),
      etcdRevision: 0,
      problem: "it is cut off",
    });
    assertLike(run.progress.notes.all, [`… ${path} … not verified: it is cut off`]);
    const { kind, text } = engine.ports.reporter.lines.at(-1) ?? {};
    assertLike(
      [kind, text],
      ["warn", `… ${path} is NOT verified: it is cut off. … "unproven-backup".`],
    );
  });

  it("rethrows if the file is missing or empty", async () => {
    const run = await simulate().start().begin();
    await assert.rejects(continueUnverified(run, error), error);
    await run.ports.files.writeText(path, "", 0o600);
    await assert.rejects(continueUnverified(run, error), error);
    assert.deepEqual(run.progress.notes.all, []);
  });
});
