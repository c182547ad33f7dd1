import { etcd, etcdutl, pulumi, talosctl } from "../catalogue";
import { allWays, getTool, lookUps } from "../find-tools";
import type { HostEnvironment } from "../environment";
import { isToolMissing, type ToolSource } from "../tool";
import { minorOf } from "../../provider/model/version";
import type { Scenario } from "./scenario";
import { mayLoseDocuments } from "../../provider/model/lossy-talosctl";

/** Paths of the real binaries, or why they are missing. */
export type RealTools =
  | {
      readonly kind: "found";
      readonly pulumiDirectory: string;
      readonly talosctl: string;
      /** Only set if the scenario verifies the backup by restoring it. */
      readonly etcd: EtcdTools | undefined;
    }
  | { readonly kind: "missing"; readonly reason: string };

export interface EtcdTools {
  readonly etcd: string;
  readonly etcdutl: string;
}

/** The newest talosctl of each minor that can be built here. Others must be on PATH, in the cache or downloadable. */
const talosctlOfMinor: Readonly<Record<string, string>> = {
  "1.9": "1.9.5",
  "1.10": "1.10.0",
  "1.11": "1.11.0",
  "1.12": "1.12.0",
  "1.13": "1.13.0",
};

/** Looks for pulumi and the talosctl of the target minor on this machine. */
export function findRealTools(scenario: Scenario, host: HostEnvironment): Promise<RealTools> {
  return realTools(scenario, lookUps, host);
}

/** Like `findRealTools`, but downloads or builds missing binaries. */
export function getRealTools(scenario: Scenario, host: HostEnvironment): Promise<RealTools> {
  return realTools(scenario, allWays, host);
}

async function realTools(
  { from, to, proof }: Scenario,
  sources: readonly ToolSource[],
  host: HostEnvironment,
): Promise<RealTools> {
  const minor = minorOf(to.talosVersion);
  // A run rejects talosctl 1.12.0 for older nodes.
  const isRejected = minor === "1.12" && mayLoseDocuments(from.talosVersion);
  const version = talosctlOfMinor[isRejected ? "1.13" : minor] ?? to.talosVersion;
  const pathOf = async (tool: Parameters<typeof getTool>[0]): Promise<string> =>
    (await getTool(tool, sources, host)).binary;
  try {
    const { directory } = await getTool(pulumi, sources, host);
    return {
      kind: "found",
      pulumiDirectory: directory,
      talosctl: await pathOf(talosctl(version)),
      etcd:
        proof === "restore"
          ? { etcd: await pathOf(etcd), etcdutl: await pathOf(etcdutl) }
          : undefined,
    };
  } catch (error) {
    if (!isToolMissing(error)) throw error;
    return { kind: "missing", reason: error.message };
  }
}
