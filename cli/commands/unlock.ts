import type { Command } from "../command-line/command";
import { breakLease, leaseFlags, prepareForLease } from "../lease";

/** Breaks the lease of a run that is dead. */
export const unlockCommand: Command = {
  name: "unlock",
  summary: "show which run holds the lease of a cluster, and ask whether to break it",
  flags: {
    ...leaseFlags,
    yes: { kind: "switch", means: "break it without asking" },
  },
  examples: [
    ["unlock --stack prod", "see who upgrades this cluster"],
    ["unlock --talosconfig talosconfig --yes", "for scripts"],
  ],
  exitCodes: "0 if the lease is free or was broken, 1 if it is still held or on failure.",
  prepare: (given, terminal) =>
    prepareForLease(given, terminal, (access) =>
      breakLease(access, given.switches.has("yes") ? agreed : terminal.confirm),
    ),
};

const agreed = (): Promise<boolean> => Promise.resolve(true);
