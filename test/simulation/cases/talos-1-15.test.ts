import assert from "node:assert/strict";
import { createLifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { generatedKinds } from "../../../simulator/cluster/machine-configuration/layout";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { startProcess } from "../runner/engine-process";
import { talosconfig } from "../runner/fixture";
import { up } from "../runner/pulumi";
import { simulatedStack } from "../simulated-stack";

const versions = { talosVersion: "1.15.0", kubernetesVersion: "1.37.1" };
const bucket = { stores: [{ kind: "s3", bucket: "backups", region: "eu-central-1" }] };

interface Case {
  /** A job in CI cannot keep a key file. */
  readonly isInCi: boolean;
  readonly hasAuthorityKey: boolean;
  readonly backup?: Properties;
}

/** Upgrades a cluster that Talos 1.15 has generated. A directory stands in for the bucket. */
async function upgrade({ isInCi, hasAuthorityKey, backup }: Case) {
  const documents = { controlplane: generatedKinds("1.15.0") };
  const cluster = { ...versions, controlPlanes: 1, workers: 0, workloads: [], documents };
  const { sim, files, state, settle } = simulatedStack(cluster);
  if (!hasAuthorityKey)
    for (const node of sim.nodes.values())
      setConfigurationValue(node, ["cluster", "etcd", "ca", "key"], btoa("an unknown format"));
  const lines: string[] = [];
  const onLine = ({ text }: { readonly text: string }): void => void lines.push(text);
  const { dependencies } = startProcess({ sim, files, name: "job", onLine });
  const { backupStores, inputContext } = dependencies;
  const lifecycle = createLifecycle({
    ...dependencies,
    inputContext: () => ({ ...inputContext(), environment: isInCi ? { CI: "true" } : {} }),
    backupStores: {
      ...backupStores,
      open: (setting) =>
        backupStores.open(
          setting.kind === "s3" ? { kind: "folder", directory: "/bucket" } : setting,
        ),
    },
  });
  const request = { ...versions, kubernetesVersion: "1.37.2", backup: { ...bucket, ...backup } };
  const news = { talosconfig: await talosconfig(), __provider: "simulated", ...request };
  const outcome = await settle(up(lifecycle, state, news));
  return {
    code: outcome.kind === "done" ? "done" : outcome.reasons[0]?.code,
    isWarned: lines.some((line) => line.includes("cluster-key-missing")),
  };
}

describe("the backup of a cluster that was created with Talos 1.15", () => {
  const recipients = ["age16m7yqa2nntu4pln5d8644u0uczu7664mdxw9s5ephf3mgmjerfesy380jd"];
  // prettier-ignore
  const rows: readonly (readonly [string, Case, code: string, isWarned: boolean])[] = [
    ["needs no other key than the cluster's", { isInCi: true, hasAuthorityKey: true }, "done", false],
    ["is refused by the preview if it would have no key", { isInCi: true, hasAuthorityKey: false }, "cluster-key-missing", false],
    ["has a warning if it would have only the user's key", { isInCi: false, hasAuthorityKey: false }, "done", true],
    ["needs no cluster's key with a recipient", { isInCi: true, hasAuthorityKey: false, backup: { encryption: { recipients } } }, "done", false],
  ];
  for (const [title, given, code, isWarned] of rows)
    it(title, async () => {
      assert.deepEqual(await upgrade(given), { code, isWarned });
    });
});
