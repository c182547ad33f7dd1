// Apart from `run-record.ts`, so that a command which only holds the Lease need not load the record's schema.
import { fieldsOf, parseJson } from "../model/fields";
import { boundedLine } from "../model/text";
import { type LeaseFacts, recordAnnotation } from "../ports/leases";

/** Raise it, and add a migration, when the last release would misread the record or drop a field that it must not. */
export const currentVersion = 2;
export const knownVersions = [1, currentVersion];
const maxVersionLength = 16;

/** A run record that this release cannot read. It may hold versions back, so it blocks runs and is never overwritten. */
export type UnknownRecord = Readonly<Record<"namespace" | "name" | "version", string>>;

export function unknownRecordOn(lease: LeaseFacts | undefined): UnknownRecord | undefined {
  const version = unknownVersionOf(lease?.annotations[recordAnnotation]);
  if (lease === undefined || version === undefined) return undefined;
  return { namespace: lease.namespace, name: lease.name, version };
}

/** The version of a record that this release cannot read, printable. A text without a version is merely corrupt. */
export function unknownVersionOf(text: string | undefined): string | undefined {
  const { version: stored } = fieldsOf(parseJson(text ?? ""));
  if (typeof stored === "string") return boundedLine(JSON.stringify(stored), maxVersionLength);
  return typeof stored === "number" && !knownVersions.includes(stored) ? String(stored) : undefined;
}
