import * as pulumi from "@pulumi/pulumi";
import { programError } from "./errors/program-error";
import { expandHome } from "./model/home-directory";
import type { StoredConfiguration } from "./plan/running-versions";
import { type TalosClusterVersionArgs, talosconfigOf } from "./resource";
import { noteRunningVersions } from "./settings/configuration-owner";

/** The arguments of `runningVersions`. The credentials are those of TalosClusterVersion. */
export interface RunningVersionsArgs extends Pick<
  TalosClusterVersionArgs,
  "talosconfig" | "talosconfigPath" | "clientConfiguration" | "endpoints" | "context"
> {
  /** Addresses of the machines whose configurations the program applies. */
  nodes: pulumi.Input<readonly pulumi.Input<string>[]>;
  /**
   * By address, the complete machine configuration that the node's `patches` will be merged into, with any versions. Each image
   * then goes into the document where that configuration has it. Default: where the node has it now.
   */
  configurations?: pulumi.Input<Record<string, pulumi.Input<string>>>;
  /** The versions of a new cluster. They are ignored once a control-plane node has its configuration. */
  initial: { talosVersion: pulumi.Input<string>; kubernetesVersion: pulumi.Input<string> };
  /** How long `pulumi up` waits for a machine that does not respond, such as one that is still booting. Default: 300. */
  waitSeconds?: number;
}

/** What to generate machine configurations with, so that applying them changes no version. */
export interface RunningVersions {
  /** No control-plane node has a configuration yet, so the versions are those of `initial`. */
  isNew: boolean;
  /** The lowest version that a node runs, without `v`. For the installer of a new node. */
  talosVersion: string;
  /** The lowest version of an API server, without `v`. For generating configurations. */
  kubernetesVersion: string;
  /** By address. For a machine in maintenance mode, `installerImage` is empty, and so is `patches` unless `configurations` has the machine. */
  nodes: Record<string, RunningNode>;
}

/** What one node runs. */
interface RunningNode {
  /** Its installer image. */
  installerImage: string;
  /** Configuration patches with its current images. Apply them last. */
  patches: string[];
}

/**
 * Reads each node's current Kubernetes images and installer through the Talos API, for the program that owns the machine
 * configurations. Unlike the outputs of a stack, the result is also right after an update that failed or was killed.
 * In a preview it is unknown while a machine does not respond.
 *
 * Use the result only to apply configurations, never for a machine's user data or boot image. It changes with every
 * upgrade, and Pulumi would then replace every machine, which destroys the cluster. Set `ignoreChanges` for both on
 * the machines, and `protect`.
 */
export function runningVersions(args: RunningVersionsArgs): pulumi.Output<RunningVersions> {
  noteRunningVersions();
  const { clientConfiguration, endpoints = [], ...rest } = args;
  const talosconfig =
    args.talosconfig ??
    (clientConfiguration &&
      talosconfigOf("cluster", clientConfiguration, endpoints, "runningVersions"));
  const given = pulumi.output({ ...rest, talosconfig });
  // Credentials are secret. Versions and images are not, and configurations that hold them are secret anyway.
  return pulumi.unsecret(given.apply(read));
}

type Resolved = pulumi.Unwrap<Omit<RunningVersionsArgs, "clientConfiguration" | "endpoints">>;

async function read(args: Resolved): Promise<RunningVersions> {
  const { context, nodes: addresses, initial, waitSeconds = 300 } = args;
  const waitMs = waitSeconds * 1_000;
  const talosconfig = credentialOf(args);
  const isPreview = pulumi.runtime.isDryRun();
  // Loaded on demand: most programs never call this.
  const { readRunningVersions } = await import("./lifecycle/connect/read-running-versions.js");
  const stored = await parseConfigurations(args);
  try {
    const query = { talosconfig, context, addresses, stored, waitMs: isPreview ? 0 : waitMs };
    const { talosVersion, kubernetesVersion, nodes } = await readRunningVersions(query);
    return {
      isNew: talosVersion === undefined,
      talosVersion: talosVersion ?? initial.talosVersion.replace(/^v/, ""),
      kubernetesVersion: kubernetesVersion ?? initial.kubernetesVersion.replace(/^v/, ""),
      nodes: Object.fromEntries(
        addresses.map((address) => {
          const { installerImage = "", patch = "" } = nodes[address] ?? {};
          return [address, { installerImage, patches: patch === "" ? [] : [patch] }];
        }),
      ),
    };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    const { reasonOf, UpgradeError } = await import("./errors/upgrade-error.js");
    const { cause } = error instanceof UpgradeError ? error.values : {};
    if (!isPreview || cause !== "unreachable") throw programError(error.message);
    await pulumi.log.warn(`The running versions are unknown in this preview: ${reasonOf(error)}`);
    // Not in the SDK's declarations (pulumi v3.259.0 sdk/nodejs/output.ts).
    return (pulumi as unknown as { readonly unknown: RunningVersions }).unknown;
  }
}

async function parseConfigurations({
  configurations = {},
}: Resolved): Promise<ReadonlyMap<string, StoredConfiguration>> {
  const { readStoredConfiguration } = await import("./observe/configuration-reader.js");
  return new Map(
    Object.entries(configurations).map(([address, text]) => {
      const stored = readStoredConfiguration(text);
      if (stored !== undefined) return [address, stored];
      throw programError(
        `runningVersions: configurations["${address}"] must be a complete machine configuration, as YAML with machine.type.`,
      );
    }),
  );
}

function credentialOf({ talosconfig: content, talosconfigPath: path }: Resolved) {
  if (content !== undefined) return { kind: "content", content } as const;
  if (path !== undefined) return { kind: "path", path: expandHome(path) } as const;
  throw programError(
    "runningVersions needs talosconfig, talosconfigPath, or clientConfiguration and endpoints.",
  );
}
