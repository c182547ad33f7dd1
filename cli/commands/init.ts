import type { Command } from "../command-line/command";
import { argumentFlags } from "../plan/flag-arguments";
import { stackFlags } from "../plan/stack-flags";

const { stack } = stackFlags;
const { talosconfig, context } = argumentFlags;

/** Points a stack at a cluster. The template runs it during `pulumi new`. */
export const initCommand: Command = {
  name: "init",
  summary: "set a stack's talosconfig and context, and the versions that its cluster runs",
  flags: {
    ...(stack && { stack }),
    ...(talosconfig && { talosconfig }),
    ...(context && { context }),
    secret: {
      kind: "switch",
      description: "store that one context in the stack as a secret instead of a path, for CI",
    },
  },
  examples: [
    ["init --talosconfig ~/.talos/config --secret", "after pulumi stack init"],
    ["init --context production", "use another context of the stack's talosconfig"],
  ],
  exitCodes: "0 if the stack has its context and versions, 1 on failure.",
  // Loaded on demand, so that other commands start without the argument schema and the cluster clients.
  prepare: async (given, terminal) =>
    (await import("../init/init-stack.js")).prepareInit(given, terminal),
};
