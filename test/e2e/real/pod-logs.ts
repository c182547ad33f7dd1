import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { readNodeNames } from "./node-addresses";

interface LogSearch {
  /** The start of `<namespace>_<pod>`. */
  readonly pods: string;
  /** With the flags `gm`. Each line begins with its time. */
  readonly line: RegExp;
  readonly intervalMs: number;
}

/** Reads the logs from the nodes' disks repeatedly until `end`, because they are removed with their pods. */
export async function collectLogLines(
  directory: string,
  { pods, line, intervalMs }: LogSearch,
  end: Promise<unknown>,
): Promise<readonly RegExpMatchArray[]> {
  const found = new Map<string, RegExpMatchArray>();
  const ended = Promise.allSettled([end]).then(() => true);
  let hasEnded = false;
  while (!hasEnded) {
    hasEnded = await Promise.race([ended, setTimeout(intervalMs, false)]);
    const logs = readNodeNames(directory).map((node) =>
      readLogs(directory, node, pods).catch(() => ""),
    );
    const text = (await Promise.all(logs)).join("\n");
    for (const match of text.matchAll(line)) found.set(match[0], match);
  }
  return [...found.values()];
}

async function readLogs(directory: string, node: string, pods: string): Promise<string> {
  const root = join(directory, "nodes", node, "disk/var/log/pods");
  const files = await readdir(root, { recursive: true });
  const logs = files.filter((file) => file.startsWith(pods) && file.endsWith(".log"));
  return (await Promise.all(logs.map((file) => readFile(join(root, file), "utf8")))).join("\n");
}
