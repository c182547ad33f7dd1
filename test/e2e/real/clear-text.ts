import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { RealCluster } from "./real-cluster";

const secretField = /^ *(?:key|token|secret|secretboxEncryptionSecret): (\S{20,})$/gm;
const ageIdentity = /AGE-SECRET-KEY-1[0-9A-Z]{58}/;

/** The keys and tokens of the cluster and its clients, as their files have them, and as a line of their PEM. */
export async function readClusterSecrets({ directory }: RealCluster): Promise<readonly string[]> {
  const files = ["config/controlplane.yaml", "talosconfig"];
  const texts = await Promise.all(files.map((file) => readFile(join(directory, file), "utf8")));
  const values = [...texts.join("\n").matchAll(secretField)].map(([, value = ""]) => value);
  assert.notDeepEqual(values, []);
  const pemLines = values.flatMap((value) => {
    const [header = "", line = ""] = Buffer.from(value, "base64").toString("latin1").split("\n");
    return header.startsWith("-----BEGIN") ? line : [];
  });
  return [...values, ...pemLines];
}

/** The files below the directory that contain one of the secrets, or an identity of age. Links are not followed. */
export async function findClearText(
  directory: string,
  secrets: readonly string[],
): Promise<readonly string[]> {
  const found: string[] = [];
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) found.push(...(await findClearText(path, secrets)));
    if (!entry.isFile()) continue;
    const text = await readFile(path, "latin1");
    if (ageIdentity.test(text) || secrets.some((secret) => text.includes(secret))) found.push(path);
  }
  return found;
}
