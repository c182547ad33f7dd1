import assert from "node:assert/strict";
import { buildRequest as withDefaults } from "../../provider/inputs/build-request";
import { defaultBackupStorage, defaultDrain } from "../../provider/inputs/defaults";
import { type NodeOverride, type Request, type AllowEntry } from "../../provider/model/request";
import { entryInForce } from "../../provider/model/allow";
import { readAllowEntry } from "../../provider/inputs/allow";

/** A complete request with all defaults. It upgrades Talos and Kubernetes of `buildSnapshot` by one minor each. */
export function buildRequest(request: Partial<Request> = {}): Request {
  return {
    ...withDefaults({
      talosVersion: "1.13.0",
      kubernetesVersion: "1.35.1",
      talosconfigPath: "talosconfig",
    }),
    programDirectory: "/srv/program",
    backupDirectory: "/srv/program/talos-backups",
    backupStorage: { ...defaultBackupStorage, isDefaultLocation: true },
    ...request,
  };
}

/** For specs of what happens to a workload that gets no replacement first. */
export const withoutSurge = { drain: { ...defaultDrain, surge: undefined } };

/** An override that selects and sets only what is given. */
export function buildOverride(override: Partial<NodeOverride>): NodeOverride {
  return {
    nodes: undefined,
    talosVersion: undefined,
    schematic: undefined,
    schematicId: undefined,
    installerImage: undefined,
    rebootMode: undefined,
    ...override,
  };
}

/** A value of `Request.allow` with these entries. Those without a version are in force. */
export function allowing(...entries: readonly string[]): readonly AllowEntry[] {
  return entries.map((text) => {
    const entry = text.includes("@") ? readAllowEntry(text) : entryInForce(text);
    return typeof entry === "string" ? assert.fail(entry) : entry;
  });
}
