import { createRequire } from "node:module";
import type * as providerMessages from "@pulumi/pulumi/proto/provider_pb";
import { providerScript } from "./engine";

/** The inputs that Pulumi shows for an update, each with how it is shown. */
export type ChangedInputs = ReadonlyMap<string, "ADD" | "DELETE" | "UPDATE">;

/** Set when the server reads a result, and used by its very next call, with no await between the two. */
let pending: ChangedInputs | undefined;
let isInstalled = false;

/**
 * A result of `diff` that reports changes and decides how Pulumi displays them.
 *
 * Pulumi's server of dynamic providers does not forward a detailed diff (pulumi/pulumi sdk/nodejs/cmd/dynamic-provider,
 * diff). It reads `changes` and passes it to `DiffResponse.setChanges`, so that method is wrapped to add one. In any
 * other process, or if the server changes, Pulumi falls back to comparing the inputs itself.
 */
export function withDetailedDiff(
  inputs: ChangedInputs,
  script: string | undefined = providerScript(),
): { readonly changes: boolean } {
  if (script === undefined || !install(script)) return { changes: true };
  return {
    get changes() {
      pending = inputs;
      return true;
    },
  };
}

function install(script: string): boolean {
  if (isInstalled) return true;
  try {
    // The server's message classes, which may come from another copy of the SDK.
    const messages = createRequire(script)("../../proto/provider_pb") as typeof providerMessages;
    const { DiffResponse, PropertyDiff } = messages;
    const setChanges = Reflect.get(DiffResponse.prototype, "setChanges");
    DiffResponse.prototype.setChanges = function (changes) {
      const inputs = pending;
      pending = undefined;
      if (inputs !== undefined) this.setHasdetaileddiff(true);
      for (const [name, kind] of inputs ?? []) {
        const diff = new PropertyDiff().setKind(PropertyDiff.Kind[kind]).setInputdiff(true);
        this.getDetaileddiffMap().set(name, diff);
      }
      return setChanges.call(this, changes);
    };
    return (isInstalled = true);
  } catch {
    return false;
  }
}
