import { Scalar } from "yaml";
import type { Version } from "./version";

const quotes: Readonly<Record<string, string>> = {
  [Scalar.PLAIN]: "",
  [Scalar.QUOTE_SINGLE]: "'",
  [Scalar.QUOTE_DOUBLE]: '"',
};

/** A version as YAML text in the style of a scalar, with its quotes and leading `v`. Undefined for a block scalar. */
export function versionInStyleOf({ type, value }: Scalar, version: Version): string | undefined {
  const quote = quotes[type ?? ""];
  const prefix = typeof value === "string" && /^v\d/.test(value) ? "v" : "";
  return quote === undefined ? undefined : `${quote}${prefix}${version}${quote}`;
}
