import type { Flag } from "../command-line/command";

/** Where settings come from. */
export const stackFlags: Readonly<Record<string, Flag>> = {
  stack: {
    kind: "text",
    means: "stack to read settings and secrets from; default: the selected stack",
  },
  "stack-file": {
    kind: "text",
    means: "Pulumi.<stack>.yaml with the settings, without pulumi; flags override them",
  },
};
