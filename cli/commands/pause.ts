import type { Command } from "../command-line/command";
import { currentUser, leaseFlags, prepareForLease } from "../lease";
import { pauseUpgrades } from "../pause";

/** Holds a cluster under every runner, because the pause is stored in the cluster. */
export const pauseCommand: Command = {
  name: "pause",
  summary: "stop a running upgrade before its next change, and start none until resume",
  flags: {
    ...leaseFlags,
    reason: {
      kind: "text",
      value: "text",
      description: "why; shown by status, plan and pulumi up",
    },
  },
  examples: [
    ["pause", "the cluster of the selected stack"],
    ["pause --stack prod --reason INC-4711", "on any machine"],
  ],
  exitCodes: "0 if upgrades are paused, 1 on failure.",
  prepare: (given, terminal) =>
    prepareForLease(given, terminal, (access) =>
      pauseUpgrades(access, { by: currentUser(), reason: given.texts.get("reason") ?? "" }),
    ),
};
