import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { clusterKeyIn } from "../../provider/backup/encryption/cluster-key";
import type { Files } from "../../provider/ports";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { memoryCipher } from "../../simulator/in-process/memory-cipher";

/** Decrypts a file of a simulated run's backup with the cluster's key. */
export function decryptInMemory(
  sim: SimulatedCluster,
  files: Pick<Files, "stream">,
  path: string,
): Promise<Buffer> {
  const node = [...sim.nodes.values()].find(({ role }) => role === "controlplane");
  const key = clusterKeyIn(node?.machineConfig ?? "") ?? assert.fail("the cluster has no key");
  const by = { identities: memoryCipher.identityFrom(key), passphrase: undefined };
  return buffer(memoryCipher.decrypt(files.stream(path), by));
}
