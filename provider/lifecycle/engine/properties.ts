import { argumentNames } from "../../inputs/arguments-schema";
import type { unknownValue } from "../../inputs/unknown-values";
import type { RebootRequest } from "../../model/node";

/** Inputs or outputs of the resource as they come from the engine. */
export type Properties = Readonly<Record<string, unknown>>;

/** What `check` adds to the inputs. It is recomputed each time. */
export interface ComputedInputs {
  /** Pending steps of the live cluster. */
  readonly plan: readonly string[] | typeof unknownValue;
  /** The cluster's identity. It is an input because `check` does not receive the state. */
  readonly clusterUid: string | undefined;
  /** What `rebootRequest` stands for. Only a `check` that has seen the cluster replaces it. */
  readonly __reboot?: RebootRequest;
  /** See `countAccessChanges`. */
  readonly __accessChanges?: number;
}

/** The user's inputs and the engine's internal properties. */
export function withoutComputed(inputs: Properties): Properties {
  const {
    plan: _plan,
    clusterUid: _uid,
    __restarts: _restarts,
    __accessChanges: _changes,
    ...given
  } = inputs;
  return given;
}

/** Arguments that share their name with an output. Their values are stored under `requested`. */
const shadowed = ["talosVersion", "kubernetesVersion", "nodes"];

export function requestedOf(inputs: Properties): Properties {
  return pick(inputs, shadowed);
}

/** Reconstructs the inputs from the outputs, which are all that `read` and `delete` receive. */
export function inputsOf(outputs: Properties): Properties {
  const names = (argumentNames[""] ?? []).filter((name) => !shadowed.includes(name));
  const requested = outputs["requested"];
  return {
    ...pick(outputs, [...names, "__urn", "__reboot", "__credentialSources"]),
    ...(typeof requested === "object" ? requested : {}),
  };
}

function pick(properties: Properties, names: readonly string[]): Properties {
  return Object.fromEntries(
    names.flatMap((name) => (properties[name] === undefined ? [] : [[name, properties[name]]])),
  );
}
