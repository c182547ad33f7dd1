import { expandHome } from "../../provider/model/home-directory";
import type { Command, CommandResult } from "../command-line/command";

interface PatchRequest {
  readonly path: string;
  readonly context: string | undefined;
  readonly node: string;
  readonly isJson: boolean;
}

/** For the tools that own machine configurations outside Pulumi. It needs no stack. */
export const patchCommand: Command = {
  name: "patch",
  summary: "print the machine configuration patch that keeps a node's current versions",
  flags: {
    talosconfig: { kind: "text", value: "file", description: "path of the talosconfig; required" },
    context: { kind: "text", description: "context of the talosconfig; default: its current one" },
    node: { kind: "text", value: "address", description: "address of the node; required" },
    json: { kind: "switch", description: "also print the installer and the cluster's versions" },
  },
  examples: [
    ["patch --talosconfig talosconfig --node 10.5.0.2", "for talosctl apply-config"],
    ["patch --talosconfig talosconfig --node 10.5.0.2 --json", "for Terraform"],
  ],
  exitCodes: "0 if the node was read or is in maintenance mode, 1 on failure.",
  // A redacted image would be applied as it is. The output has nothing else from the configuration.
  printsScript: true,
  prepare: ({ texts, switches }) => {
    const [path, node] = [texts.get("talosconfig"), texts.get("node")];
    if (path === undefined || node === undefined) {
      const validationErrors = ["talosconfig", "node"]
        .filter((name) => !texts.has(name))
        .map((name) => ({ property: `--${name}`, reason: `--${name} is missing.` }));
      return Promise.resolve({ kind: "invalid", validationErrors });
    }
    const request = { path, node, context: texts.get("context"), isJson: switches.has("json") };
    return Promise.resolve({ kind: "ready", run: () => printPatch(request) });
  },
};

async function printPatch({ path, context, node, isJson }: PatchRequest): Promise<CommandResult> {
  const { readRunningVersions } =
    await import("../../provider/lifecycle/connect/read-running-versions.js");
  const talosconfig = { kind: "path", path: expandHome(path) } as const;
  const running = await readRunningVersions({ talosconfig, context, addresses: [node], waitMs: 0 });
  const { talosVersion = "", kubernetesVersion = "", nodes } = running;
  const { installerImage = "", patch = "" } = nodes[node] ?? {};
  // Terraform's data source `external` accepts only an object of strings.
  const json = JSON.stringify({ talosVersion, kubernetesVersion, installerImage, patch }, null, 2);
  const text = isJson ? json : patch;
  const stderr = node in nodes ? "" : `${node} has no configuration of this cluster yet.\n`;
  return { exitCode: 0, stdout: text === "" ? "" : `${text}\n`, stderr };
}
