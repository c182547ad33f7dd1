import { toWire, type WireValue } from "../../adapters/system/to-wire";
import type { Properties } from "./properties";

interface PartialState {
  readonly id: string;
  readonly outputs: Properties;
  readonly provider: unknown;
  readonly cause: Error;
}

/**
 * A failure after which Pulumi stores the partial state and calls `update` again on the next `pulumi up`. The properties
 * must include `__provider`, or later calls cannot find the provider, and must be plain JSON, or the engine hangs
 * (pulumi/pulumi sdk/nodejs/cmd/dynamic-provider, grpcResponseFromError).
 */
export class PartialFailure extends Error {
  declare readonly id: string;
  declare readonly properties: Properties;
  declare readonly reasons: readonly string[];

  constructor({ id, outputs, provider, cause }: PartialState) {
    super(cause.message, { cause });
    this.name = "PartialFailure";
    this.id = id;
    this.properties = toWire({ ...outputs, __provider: provider }) as Properties;
    this.reasons = [cause.message];
  }
}

/**
 * A PartialFailure with as much state as fits. In a large cluster, the report (also stored next to the backups) and
 * some nodes are omitted until the next `pulumi up` or `pulumi refresh`. If the arguments alone are too large, returns
 * the cause, and Pulumi keeps its previous state.
 */
export function failureAfter(state: PartialState): Error {
  const full = new PartialFailure(state);
  if (sizeOf(full) <= maxFailureBytes) return full;
  const { report, ...outputs } = state.outputs;
  if (report !== undefined) return failureAfter({ ...state, outputs });
  const withNodes = (nodes: readonly WireValue[]) =>
    new PartialFailure({ ...state, outputs: { ...state.outputs, systemUuids: [], nodes } });
  let remaining = maxFailureBytes - sizeOf(withNodes([]));
  if (remaining < 0) return state.cause;
  const nodes = (full.properties["nodes"] ?? []) as readonly WireValue[];
  return withNodes(nodes.filter((node) => (remaining -= sizeOnWire(node)) >= 0));
}

/**
 * The dynamic provider server sends a failure in one base64-encoded HTTP/2 header. Node.js silently drops headers
 * over 64 KiB (nghttp2, NGHTTP2_HD_MAX_NV), and the engine would hang.
 */
const maxFailureBytes = 48_000;

function sizeOf({ id, message, properties, reasons }: PartialFailure): number {
  return sizeOnWire([id, message, properties, reasons] as WireValue);
}

/** An upper estimate of the size of a value as google.protobuf.Value, in bytes. */
function sizeOnWire(value: WireValue): number {
  if (typeof value === "string") return Buffer.byteLength(value) + 8;
  if (typeof value !== "object" || value === null) return 10;
  const entries = Object.entries(value) as readonly (readonly [string, WireValue])[];
  const names = Array.isArray(value)
    ? 0
    : entries.length * 12 + Buffer.byteLength(entries.map(([name]) => name).join(""));
  return entries.reduce((sum, [, each]) => sum + sizeOnWire(each), names + 8);
}
