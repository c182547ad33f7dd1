import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Message } from "../../../../provider/errors/message";
import { render } from "../../../../provider/errors/render";
import { backupSubjectOf } from "../../../../provider/backup/subject";
import type { StoreSetting } from "../../../../provider/model/backup-settings";
import type { BackupPorts, Talosctl } from "../../../../provider/ports";
import { ensureBackup, type EnsureBackupOptions } from "../../../../provider/backup/ensure-backup";
import { readBackups } from "../../../../provider/backup/archive/read-backups";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { backupStores } from "../../../../provider/backup/stores/open-stores";
import type { BackupStores } from "../../../../provider/backup/ports";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { buildEtcdDatabase, withChecksum } from "../../../support/bbolt-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { withTempDirectory } from "../../../support/temp-directory";
import { keyPair } from "./encryption/scenarios";
import { killable, type Killable } from "./kill-points";
import { quietPorts } from "./support";

const dayMs = 86_400_000;
const snapshot = buildSnapshot({ controlPlaneNodes: 1, workers: 1 });
const good = withChecksum(buildEtcdDatabase(77));
const unexpected = () => Promise.reject(new Error("nothing is restored"));

/** The storage settings of a test case. */
interface Storage {
  readonly stores: readonly StoreSetting[];
  readonly recipients: readonly string[];
}

interface Run {
  readonly at: number;
  readonly opened: BackupStores;
  /** The snapshot that etcd returns. */
  readonly taken?: Uint8Array;
}

/** The inputs of one run's backup. Like the real talosctl, this one writes to a partial file first. */
function backupInputs(
  directory: string,
  { stores, recipients }: Storage,
  { opened, at, taken = good }: Run,
) {
  const talosctl: Pick<Talosctl, "etcdSnapshot"> = {
    etcdSnapshot: async (_node, path) => {
      await systemFiles.writeText(`${path}.part`, "half of a snapshot", 0o600);
      writeFileSync(path, taken, { mode: 0o600 });
      await systemFiles.remove(`${path}.part`);
      const ended = { exitCode: 0, signal: undefined, timedOut: false, durationMs: 1 };
      return { ...ended, stdout: "", stderr: "" };
    },
  };
  const ports: BackupPorts = {
    ...quietPorts,
    clock: { ...systemClock, now: () => at, timeOfDay: () => at },
    talosctl: talosctl as Talosctl,
    talos: {
      persistentConfiguration: () => Promise.resolve(undefined),
      machineConfiguration: (node) => Promise.resolve(`machine of ${node}\n`),
    },
    backupStores: opened,
  };
  const options: EnsureBackupOptions = {
    subject: backupSubjectOf(snapshot),
    directory,
    clusterName: "demo",
    deadlineMs: 60_000,
    proof: "checksum",
    storage: {
      stores,
      required: Math.max(1, stores.length),
      encryption: recipients.length === 0 ? undefined : { recipients, passphrasePath: undefined },
      maxAgeMs: undefined,
      retention: { newest: 1, youngerThanMs: undefined, perVersionPair: false },
    },
    tool: "1.2.3",
    needed: () => Promise.resolve([]),
    restorations: { assertReady: unexpected, restore: unexpected },
    countObjects: unexpected,
  };
  return { ports, options };
}

/**
 * Returns the lowest number of complete backups in any store. Fails on an incomplete backup, unless retention was
 * removing it, and on an unexpected plaintext file.
 */
async function assertComplete(storage: Storage, opened: BackupStores, at: string): Promise<number> {
  let fewest = Infinity;
  for (const setting of storage.stores) {
    const store = await opened.open(setting);
    const backups = await readBackups(store, { uid: snapshot.clusterUid });
    const complete = backups.filter(({ isComplete }) => isComplete);
    const incomplete = backups.length - complete.length;
    // A backup that retention was removing may have lost files. Its manifest is removed last.
    assert.ok(incomplete <= (complete.length > 0 ? 1 : 0), `${at}: ${String(incomplete)} halves`);
    for (const { name } of await store.list()) {
      const isEncrypted = name.endsWith(".age") || name.endsWith(".manifest.json");
      const mayBeRead = storage.recipients.length === 0;
      assert.ok(isEncrypted || mayBeRead, `${at}: ${name} in plaintext`);
    }
    await store.close();
    fewest = Math.min(fewest, complete.length);
  }
  return fewest;
}

/** Fails if the killed run left a working file, or a backup file that is in neither a manifest nor the log. */
function assertNoLeftovers(
  root: string,
  later: number,
  at: string,
  lines: readonly string[],
): void {
  const newest = new Date(later).toISOString().replace(/[-:]|\.\d+/g, "");
  const stays = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((name) => !/(^|\/)(\.gitignore|\.users-store\.js|work|near|far|mine)$/.test(name))
    .filter((name) => !name.includes(newest));
  for (const path of stays) {
    const [, dir = "", base = "", ending = ""] =
      /^(\w+)\/(demo-77-[0-9TZ]+)\.(.*)$/.exec(path) ?? assert.fail(`${at}: ${path}`);
    assert.match(
      ending,
      /^(snapshot|\S+\.machine-configuration\.yaml)(\.age)?$|^manifest\.json$/,
      at,
    );
    const isOfBackup = stays.includes(`${dir}/${base}.manifest.json`);
    const isLogged = lines.some((line) => line.includes(`${base}.${ending}`));
    assert.ok(isOfBackup || isLogged, `${at}: no line names ${path}`);
  }
}

/** A test case. */
export interface Row {
  /** Called with a fresh directory for each round. */
  readonly storageIn: (directory: string, round: number) => Promise<Storage>;
  readonly opened: (now: number) => BackupStores;
  readonly snapshot?: Uint8Array;
  /** Defaults to killing the process at one of its port calls. */
  readonly victim?: (ports: BackupPorts, killAt: number) => Promise<Killable>;
  /** Checks what is left after the next run. */
  readonly assertClean?: (storage: Storage, at: string) => Promise<void>;
  /** Distance between the tested points. Defaults to 1. */
  readonly stride?: number;
}

/**
 * Interrupts a backup at each point in turn, each time in a new directory, and runs another backup two days later on
 * what was left. Returns the points.
 */
export async function interruptAtEveryCall({
  storageIn,
  opened,
  snapshot: taken = good,
  victim: victimAt = (ports, killAt) => Promise.resolve(killable(ports, killAt)),
  assertClean = () => Promise.resolve(),
  stride = 1,
}: Row): Promise<readonly string[]> {
  const now = Math.floor(Date.now() / 1_000) * 1_000;
  const runAt = (at: number) => ({ at, opened: opened(at) });
  for (let killAt = 0; ; killAt += stride) {
    let survivedAt: readonly string[] | undefined;
    await withTempDirectory(async (root) => {
      const directory = join(root, "work");
      const storage = await storageIn(root, killAt);
      const before = backupInputs(directory, storage, runAt(now - 2 * dayMs));
      await ensureBackup(before.ports, before.options);
      const first = backupInputs(directory, storage, { ...runAt(now), taken });
      const victim = await victimAt(first.ports, killAt);
      const running = ensureBackup(victim.ports, { ...first.options, signal: victim.signal });
      const ended = running.catch((error: unknown) => {
        assert.ok(error instanceof UpgradeError, String(error));
      });
      await Promise.race([ended, victim.killed]);
      const at = `ended at ${String(killAt)}, ${victim.points[killAt] ?? ""}`;
      if (victim.points.length <= killAt) {
        await running;
        survivedAt = victim.points;
        await victim.dispose();
        return;
      }
      assert.ok((await assertComplete(storage, opened(now), at)) >= 1, at);

      const later = now + 2 * dayMs;
      const second = backupInputs(directory, storage, runAt(later));
      const lines: string[] = [];
      const reporter = {
        ...quietPorts.reporter,
        info: (line: Message) => void lines.push(render(line)),
      };
      const backup = await ensureBackup({ ...second.ports, reporter }, second.options);
      assert.equal(backup.etcdRevision, 77);
      const again = `${at}, and again`;
      assert.equal(await assertComplete(storage, opened(later), again), 1, at);
      assertNoLeftovers(root, later, at, lines);
      await assertClean(storage, at);
      await victim.dispose();
      await running.catch(() => undefined);
    });
    if (survivedAt !== undefined) return survivedAt;
  }
}

/** Encrypted backups in these subdirectories. */
export async function inDirectories(
  ...names: readonly string[]
): Promise<Pick<Row, "storageIn" | "opened">> {
  const recipients = [(await keyPair()).recipient];
  return {
    storageIn: (root) => {
      const stores = names.map(
        (name) => ({ kind: "folder", directory: join(root, name) }) as const,
      );
      return Promise.resolve({ stores, recipients });
    },
    opened: localStores,
  };
}

export function localStores(now: number): BackupStores {
  return backupStores({
    files: systemFiles,
    clock: { ...systemClock, now: () => now, timeOfDay: () => now },
  });
}
