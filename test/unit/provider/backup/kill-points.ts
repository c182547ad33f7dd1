import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { BackupPorts, Files } from "../../../../provider/ports";
import type { BackupStore } from "../../../../provider/backup/ports";
import { gathered } from "./support";

/** A process that is killed at one of its calls. Not even its `catch` and `finally` run. */
export interface Killable {
  readonly ports: BackupPorts;
  /** Where it was called so far, in words. */
  readonly points: readonly string[];
  /** Settles when it has been killed. */
  readonly killed: Promise<void>;
  /** Kills it from outside: it ends at its next call. */
  readonly kill: () => void;
  /** For when nothing of it is looked at any more: what it still held open is closed. */
  readonly bury: () => Promise<void>;
  /** For the gate, where it is to end by itself. */
  readonly signal?: AbortSignal;
}

/** Passed at every point of a process; never settles where the process ends. */
type Point = (name: string) => Promise<void>;

/** The same ports, whose process ends at the point of this number, counted from 0. */
export function killable(ports: BackupPorts, killAt: number): Killable {
  const points: string[] = [];
  let tellKilled: () => void = () => undefined;
  let isKilled = false;
  let bury: () => void = () => undefined;
  const buried = new Promise<never>((_resolve, reject) => {
    bury = () => {
      reject(new Error("It was killed."));
    };
  });
  buried.catch(() => undefined);
  const killed = new Promise<void>((resolve) => {
    tellKilled = resolve;
  });
  const kill = () => {
    isKilled = true;
    tellKilled();
  };
  const point: Point = (name) => {
    if (points.push(name) - 1 === killAt) kill();
    return isKilled ? buried : Promise.resolve();
  };
  return {
    points,
    killed,
    kill,
    bury: () => {
      bury();
      return Promise.resolve();
    },
    ports: portsThrough(ports, point),
  };
}

/** The same ports, with a signal that is aborted at this point, as by Ctrl-C: the process ends by itself. */
export function cancellable(ports: BackupPorts, cancelAt: number): Killable {
  const points: string[] = [];
  const cancelling = new AbortController();
  const cancel = () => {
    cancelling.abort(new Error("It was cancelled."));
  };
  const point: Point = (name) => {
    if (points.push(name) - 1 === cancelAt) cancel();
    return Promise.resolve();
  };
  return {
    points,
    killed: new Promise(() => undefined),
    kill: cancel,
    bury: () => Promise.resolve(),
    signal: cancelling.signal,
    ports: portsThrough(ports, point),
  };
}

function portsThrough(ports: BackupPorts, point: Point): BackupPorts {
  const { talosctl, talos, backupStores } = ports;
  return {
    ...ports,
    files: filesThrough(ports.files, point),
    talosctl: {
      ...talosctl,
      etcdSnapshot: async (...given) => {
        await point("etcd snapshot");
        const taken = await talosctl.etcdSnapshot(...given);
        await point("etcd snapshot taken");
        return taken;
      },
    },
    talos: {
      machineConfiguration: async (node) => {
        await point("machine configuration");
        return talos.machineConfiguration(node);
      },
    },
    backupStores: {
      ...backupStores,
      open: async (setting) => storeThrough(await backupStores.open(setting), point),
    },
  };
}

function filesThrough(files: Files, point: Point): Files {
  return {
    ...files,
    writeText: async (path, text, mode) => {
      await point(`write ${basename(path)}`);
      await files.writeText(path, text, mode);
    },
    writeStream: async (path, content, mode) => {
      await point(`write ${basename(path)}`);
      // As a killed writer leaves it, under a temporary name.
      const half = join(dirname(path), `.${basename(path)}.${randomBytes(6).toString("hex")}.part`);
      const pieces: Uint8Array[] = [];
      for await (const piece of content) {
        pieces.push(piece.slice());
        writeFileSync(half, Buffer.concat(pieces), { mode: 0o600 });
        await point(`half of ${basename(path)}`);
      }
      await files.remove(half);
      await files.writeStream(path, eachOf(pieces), mode);
    },
    // Read whole before any of it is given: a kill in the middle would leave a file open in this process.
    stream: (path) => wholeOf(files.stream(path)),
    rename: async (from, to) => {
      await point(`rename ${basename(from)}`);
      await files.rename(from, to);
    },
    remove: async (path) => {
      await point(`remove ${basename(path)}`);
      await files.remove(path);
    },
  };
}

function storeThrough(store: BackupStore, point: Point): BackupStore {
  const at = (name: string) => point(`${name} in ${store.place}`);
  return {
    ...store,
    assertWritable: async () => {
      await at("try");
      await store.assertWritable();
    },
    write: async (name, content, options) => {
      await at(`write ${name}`);
      const passing = async function* () {
        for await (const piece of content) {
          yield piece;
          await at(`half of ${name}`);
        }
      };
      await store.write(name, passing(), options);
      await at(`written ${name}`);
    },
    read: (name, options) => wholeOf(store.read(name, options)),
    remove: async (name) => {
      await at(`remove ${name}`);
      return store.remove(name);
    },
  };
}

async function* wholeOf(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield await gathered(content);
}

async function* eachOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const piece of pieces) yield await Promise.resolve(piece);
}
