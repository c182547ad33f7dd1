import { PortError } from "../../ports";
import type { RestoreReads } from "../../ports/restore";
import { type ResourceKind, textAt } from "./facts";
import { resourcesOf } from "./talos-api";
import type { TalosClient } from "./talos-client";

const volumeStatuses: ResourceKind = {
  type: "VolumeStatuses.block.talos.dev",
  namespace: "runtime",
};
const kubeletSpecs: ResourceKind = { type: "KubeletSpecs.kubernetes.talos.dev", namespace: "k8s" };

/** The reads of a restore, on a client that its owner closes. */
export function restoreReads(client: () => Promise<TalosClient>): RestoreReads {
  const { list, spec } = resourcesOf(client);
  return {
    listDirectory: async (node, path) => {
      const files = await (await client()).listFiles({ node }, path);
      // An incomplete list could pass for an empty directory.
      const failed = files.find(({ error }) => error !== "");
      if (failed === undefined) return files.map(({ name }) => name).filter((name) => name !== ".");
      throw new PortError({
        kind: "other",
        message: `List ${path} of node ${node}: ${failed.error}`,
      });
    },
    mounts: async (node) =>
      (await (await client()).mounts({ node })).mounts.map(({ path, source, available }) => ({
        path,
        source,
        availableBytes: Number(available),
      })),
    // By default the volume is a directory on EPHEMERAL, which has no location (v1.15.0 …/v1alpha1_server.go, Reset).
    hasEtcdVolume: async (node) =>
      (await list({ node }, volumeStatuses)).some(
        (volume) => volume.id === "ETCD" && textAt(volume.spec, "location") !== "",
      ),
    kubeletImage: async (node) => textAt(await spec({ node }, kubeletSpecs, "kubelet"), "image"),
  };
}
