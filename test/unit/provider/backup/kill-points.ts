import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { BackupPorts, Files, PrivateDirectory } from "../../../../provider/ports";
import type { BackupStore } from "../../../../provider/backup/ports";
import { collect } from "./support";

/** Simulates a process that is killed at one of its calls. Its `catch` and `finally` blocks do not run. */
export interface Killable {
  readonly ports: BackupPorts;
  /** Descriptions of the calls so far. */
  readonly points: readonly string[];
  /** Settles when it has been killed. */
  readonly killed: Promise<void>;
  /** Kills it at its next call. */
  readonly kill: () => void;
  /** Releases what it still holds open. Call it after the last assertion. */
  readonly dispose: () => Promise<void>;
  /** Set if the process is cancelled rather than killed. */
  readonly signal?: AbortSignal;
}

/** Called at every interruption point. Never settles once the process is killed. */
type Point = (name: string) => Promise<void>;

/** Wraps the ports so that the process dies at this zero-based point. */
export function killable(ports: BackupPorts, killAt: number): Killable {
  const points: string[] = [];
  let onKilled: () => void = () => undefined;
  let isKilled = false;
  let dispose: () => void = () => undefined;
  const disposed = new Promise<never>((_resolve, reject) => {
    dispose = () => {
      reject(new Error("It was killed."));
    };
  });
  disposed.catch(() => undefined);
  const killed = new Promise<void>((resolve) => {
    onKilled = resolve;
  });
  const privateDirectories: PrivateDirectory[] = [];
  const files: Files = {
    ...ports.files,
    makePrivateDirectory: async (parent) => {
      const directory = await ports.files.makePrivateDirectory(parent);
      privateDirectories.push(directory);
      return directory;
    },
  };
  const kill = () => {
    isKilled = true;
    // As the process does that outlives a killed one.
    for (const directory of privateDirectories) directory.remove();
    onKilled();
  };
  const point: Point = (name) => {
    if (points.push(name) - 1 === killAt) kill();
    return isKilled ? disposed : Promise.resolve();
  };
  return {
    points,
    killed,
    kill,
    dispose: () => {
      dispose();
      return Promise.resolve();
    },
    ports: portsThrough({ ...ports, files }, point),
  };
}

/** Wraps the ports with a signal that is aborted at this point, as by Ctrl-C. */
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
    dispose: () => Promise.resolve(),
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
      persistentConfiguration: () => Promise.resolve(undefined),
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
      // The partial file that a killed writer leaves.
      const partial = join(
        dirname(path),
        `.${basename(path)}.${randomBytes(6).toString("hex")}.part`,
      );
      const chunks: Uint8Array[] = [];
      for await (const chunk of content) {
        chunks.push(chunk.slice());
        writeFileSync(partial, Buffer.concat(chunks), { mode: 0o600 });
        await point(`half of ${basename(path)}`);
      }
      await files.remove(partial);
      await files.writeStream(path, eachOf(chunks), mode);
    },
    // Buffered, because a kill in mid-read would leak a file descriptor in the test process.
    stream: (path) => buffered(files.stream(path)),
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
        for await (const chunk of content) {
          yield chunk;
          await at(`half of ${name}`);
        }
      };
      await store.write(name, passing(), options);
      await at(`written ${name}`);
    },
    read: (name, options) => buffered(store.read(name, options)),
    remove: async (name) => {
      await at(`remove ${name}`);
      return store.remove(name);
    },
  };
}

async function* buffered(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield await collect(content);
}

async function* eachOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield await Promise.resolve(chunk);
}
