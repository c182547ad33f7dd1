import type { VersionHistory } from "../../provider/model/gate";

/** A cluster resource in Pulumi's state. By default it has run Talos 1.13.0 and Kubernetes 1.35.1 since November 1. */
export function buildResource(outputs: object = {}, resource: object = {}): object {
  const since = "2026-11-01T00:00:00.000Z";
  const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const versionHistory: VersionHistory = {
    talos: [{ version: "1.13.0", since }],
    kubernetes: [{ version: "1.35.1", since }],
    lastRun: { result: "succeeded", time: since },
  };
  const type = "pulumi-nodejs:dynamic/talos:Talos";
  return {
    ...{ type, urn: `urn:pulumi:canary::project::${type}::cluster`, custom: true, id: "id" },
    inputs: versions,
    outputs: {
      schemaVersion: 1,
      clusterUid: "canary",
      ...versions,
      plan: [],
      versionHistory,
      ...outputs,
    },
    ...resource,
  };
}

/** What `pulumi stack export` prints. */
export function buildState(
  resources: readonly object[],
  operations: readonly object[] = [],
): string {
  return JSON.stringify({ version: 3, deployment: { resources, pending_operations: operations } });
}
