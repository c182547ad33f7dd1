import type { Flag } from "../command-line/command";

/** The flags that select a stack. */
export const stackFlags: Readonly<Record<string, Flag>> = {
  stack: {
    kind: "text",
    description: "stack whose cluster and arguments to use; default: the selected stack",
  },
  "stack-file": {
    kind: "text",
    value: "file",
    description:
      "read settings from this Pulumi.<stack>.yaml without running pulumi; flags override them",
  },
};
