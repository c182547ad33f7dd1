import type { Command } from "../command-line/command";
import { breakLease, leaseFlags, prepareForLease } from "../lease";

/** Breaks the Lease of a dead run. */
export const unlockCommand: Command = {
  name: "unlock",
  summary: "show which run owns a cluster's Lease, and break it after confirmation",
  flags: {
    ...leaseFlags,
    yes: { kind: "switch", description: "break the Lease without confirmation" },
  },
  examples: [
    ["unlock --stack prod", "see who owns the Lease"],
    ["unlock --talosconfig talosconfig --yes", "for scripts"],
  ],
  exitCodes: "0 if the Lease is free or was broken, 1 if it is still in use or on failure.",
  prepare: (given, terminal) =>
    prepareForLease(given, terminal, (access) =>
      breakLease(access, given.switches.has("yes") ? autoConfirm : terminal.confirm),
    ),
};

const autoConfirm = (): Promise<boolean> => Promise.resolve(true);
