import type { Command } from "../command-line/command";
import { breakLease, leaseFlags, prepareForLease } from "../lease";

/** Breaks the lease of a dead run. */
export const unlockCommand: Command = {
  name: "unlock",
  summary: "show which run holds a cluster's lease, and break it after confirmation",
  flags: {
    ...leaseFlags,
    yes: { kind: "switch", description: "break the lease without confirmation" },
  },
  examples: [
    ["unlock --stack prod", "see who holds the lease"],
    ["unlock --talosconfig talosconfig --yes", "for scripts"],
  ],
  exitCodes: "0 if the lease is free or was broken, 1 if it is still held or on failure.",
  prepare: (given, terminal) =>
    prepareForLease(given, terminal, (access) =>
      breakLease(access, given.switches.has("yes") ? autoConfirm : terminal.confirm),
    ),
};

const autoConfirm = (): Promise<boolean> => Promise.resolve(true);
