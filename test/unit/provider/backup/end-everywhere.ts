import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { backupSubjectOf } from "../../../../provider/backup/subject";
import type { StoreSetting } from "../../../../provider/backup/settings";
import type { BackupPorts, Talosctl } from "../../../../provider/ports";
import { ensureBackup, type GateOptions } from "../../../../provider/backup/ensure-backup";
import { readBackups } from "../../../../provider/backup/archive/read-backups";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { backupStores } from "../../../../provider/backup/stores/open-stores";
import type { BackupStores } from "../../../../provider/backup/ports";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { buildEtcdDatabase, withChecksum } from "../../../support/bbolt-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { keyPair } from "./encryption/scenarios";
import { killable, type Killable } from "./kill-points";
import { unheard, withFolder } from "./support";

const dayMs = 86_400_000;
const snapshot = buildSnapshot({ controlPlaneNodes: 1, workers: 1 });
const good = withChecksum(buildEtcdDatabase(77));
const unasked = () => Promise.reject(new Error("nothing is restored"));

/** Where backups are kept in one row of the table. */
interface Keeping {
  readonly stores: readonly StoreSetting[];
  readonly recipients: readonly string[];
}

interface Run {
  readonly at: number;
  readonly opened: BackupStores;
  /** What etcd gives. */
  readonly taken?: Uint8Array;
}

/** The gate of one run. Like the real one, this talosctl writes into a partial file first. */
function gate(
  directory: string,
  { stores, recipients }: Keeping,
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
    ...unheard,
    clock: { ...systemClock, now: () => at, timeOfDay: () => at },
    talosctl: talosctl as Talosctl,
    talos: { machineConfiguration: (node) => Promise.resolve(`machine of ${node}\n`) },
    backupStores: opened,
  };
  const options: GateOptions = {
    subject: backupSubjectOf(snapshot),
    directory,
    clusterName: "demo",
    deadlineMs: 60_000,
    proof: "checksum",
    keeping: {
      stores,
      required: Math.max(1, stores.length),
      encryption: recipients.length === 0 ? undefined : { recipients, passphrasePath: undefined },
      maxAgeMs: undefined,
      retention: { newest: 1, youngerThanMs: undefined, perVersionPair: false },
    },
    tool: "1.2.3",
    needed: () => Promise.resolve([]),
    restorations: { assertReady: unasked, restore: unasked },
    countObjects: unasked,
  };
  return { ports, options };
}

/**
 * How many whole backups each store holds at least. Fails where one is incomplete, except while retention removes it,
 * and where a file is in clear text that should be encrypted.
 */
async function requireWhole(
  keeping: Keeping,
  opened: BackupStores,
  { at, isInClear }: { readonly at: string; readonly isInClear: (name: string) => boolean },
): Promise<number> {
  let fewest = Infinity;
  for (const setting of keeping.stores) {
    const store = await opened.open(setting);
    const backups = await readBackups(store, { uid: snapshot.clusterUid });
    const whole = backups.filter(({ isWhole }) => isWhole);
    const halves = backups.length - whole.length;
    // One that retention was taking away may have lost files; its manifest is there until all of them are.
    assert.ok(halves <= (whole.length > 0 ? 1 : 0), `${at}: ${String(halves)} halves`);
    for (const { name } of await store.list()) {
      const isSealed = name.endsWith(".age") || name.endsWith(".manifest.json");
      const mayBeRead = isInClear(name) || keeping.recipients.length === 0;
      assert.ok(isSealed || mayBeRead, `${at}: ${name} in clear text`);
    }
    await store.close();
    fewest = Math.min(fewest, whole.length);
  }
  return fewest;
}

/**
 * Fails where the killed run left a working file, or a snapshot or configuration that no manifest lists and no line
 * names.
 */
function requireNoRemains(root: string, later: number, at: string, told: readonly string[]): void {
  const newest = new Date(later).toISOString().replace(/[-:]|\.\d+/g, "");
  const stays = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((name) => !/(^|\/)(\.gitignore|\.users-store\.js|work|near|far|mine)$/.test(name))
    .filter((name) => !name.includes(newest));
  for (const path of stays) {
    const [, folder = "", base = "", ending = ""] =
      /^(\w+)\/(demo-77-[0-9TZ]+)\.(.*)$/.exec(path) ?? assert.fail(`${at}: ${path}`);
    assert.match(
      ending,
      /^(snapshot|\S+\.machine-configuration\.yaml)(\.age)?$|^manifest\.json$/,
      at,
    );
    const isOfBackup = stays.includes(`${folder}/${base}.manifest.json`);
    const isTold = told.some((line) => line.includes(`${base}.${ending}`));
    assert.ok(isOfBackup || isTold, `${at}: no line names ${path}`);
  }
}

/** What one row of the table is about. */
export interface Row {
  /** In a folder of the round's own. */
  readonly keepingIn: (directory: string, round: number) => Promise<Keeping>;
  readonly opened: (now: number) => BackupStores;
  readonly snapshot?: Uint8Array;
  /** Default: at a call of the gate's own. */
  readonly dying?: (ports: BackupPorts, killAt: number) => Promise<Killable>;
  /** Whether the run that was ended may leave a file of this name in clear text; default: none. */
  readonly isInClear?: (name: string) => boolean;
  /** Looks at what is left when the next run has ended. */
  readonly requireClear?: (keeping: Keeping, at: string) => Promise<void>;
  /** From one point to the next that is tried; default: 1. */
  readonly stride?: number;
}

/**
 * Ends a backup at each point in turn, every time in a new folder, and lets a run two days later find what was left.
 * Returns the points.
 */
export async function endEverywhere({
  keepingIn,
  opened,
  snapshot: taken = good,
  dying: dyingAt = (ports, killAt) => Promise.resolve(killable(ports, killAt)),
  isInClear = () => false,
  requireClear = () => Promise.resolve(),
  stride = 1,
}: Row): Promise<readonly string[]> {
  const now = Math.floor(Date.now() / 1_000) * 1_000;
  const runAt = (at: number) => ({ at, opened: opened(at) });
  for (let killAt = 0; ; killAt += stride) {
    let survivedAt: readonly string[] | undefined;
    await withFolder(async (root) => {
      const directory = join(root, "work");
      const keeping = await keepingIn(root, killAt);
      const before = gate(directory, keeping, runAt(now - 2 * dayMs));
      await ensureBackup(before.ports, before.options);
      const first = gate(directory, keeping, { ...runAt(now), taken });
      const dying = await dyingAt(first.ports, killAt);
      const running = ensureBackup(dying.ports, { ...first.options, signal: dying.signal });
      const ended = running.catch((error: unknown) => {
        assert.ok(error instanceof UpgradeError, String(error));
      });
      await Promise.race([ended, dying.killed]);
      const at = `ended at ${String(killAt)}, ${dying.points[killAt] ?? ""}`;
      if (dying.points.length <= killAt) {
        await running;
        survivedAt = dying.points;
        await dying.bury();
        return;
      }
      assert.ok((await requireWhole(keeping, opened(now), { at, isInClear })) >= 1, at);

      const later = now + 2 * dayMs;
      const second = gate(directory, keeping, runAt(later));
      const told: string[] = [];
      const reporter = { ...unheard.reporter, info: (line: string) => void told.push(line) };
      const backup = await ensureBackup({ ...second.ports, reporter }, second.options);
      assert.equal(backup.etcdRevision, 77);
      const again = { at: `${at}, and again`, isInClear: () => false };
      assert.equal(await requireWhole(keeping, opened(later), again), 1, at);
      requireNoRemains(root, later, at, told);
      await requireClear(keeping, at);
      await dying.bury();
      await running.catch(() => undefined);
    });
    if (survivedAt !== undefined) return survivedAt;
  }
}

/** Encrypted backups in these folders of the round. */
export async function inFolders(
  ...folders: readonly string[]
): Promise<Pick<Row, "keepingIn" | "opened">> {
  const recipients = [(await keyPair()).recipient];
  return {
    keepingIn: (root) => {
      const stores = folders.map(
        (name) => ({ kind: "folder", directory: join(root, name) }) as const,
      );
      return Promise.resolve({ stores, recipients });
    },
    opened: storesHere,
  };
}

export function storesHere(now: number): BackupStores {
  return backupStores({
    files: systemFiles,
    clock: { ...systemClock, now: () => now, timeOfDay: () => now },
  });
}
