/** The state of a Pulumi stack as JSON, which must never be logged. `reason` is a clause without a full stop. */
export type StackExport =
  | { readonly kind: "state"; readonly text: string }
  | { readonly kind: "unreadable"; readonly reason: string };

/** Reads a stack from the backend of the Pulumi project in `directory`, without decrypting secrets. Never throws. */
export type ExportStack = (stack: string, directory: string) => Promise<StackExport>;
