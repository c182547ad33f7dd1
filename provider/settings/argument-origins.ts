import { isDeepStrictEqual } from "node:util";
import * as pulumi from "@pulumi/pulumi";
import { argumentTraits } from "../inputs/argument-traits";
import { readSetting } from "./read-setting";

/**
 * The hidden input `__origins`: for each argument that is set, the keys of the settings with its name and value. The
 * program has set an argument without a key itself, so the command line takes it from the state.
 */
export function argumentOrigins(args: object): Record<string, pulumi.Input<readonly string[]>> {
  const given = Object.entries(args).filter(
    ([name, value]) => Object.hasOwn(argumentTraits, name) && value !== undefined,
  );
  return Object.fromEntries(given.map(([name, value]) => [name, matchingKeys(name, value)]));
}

function matchingKeys(name: string, argument: unknown): pulumi.Input<readonly string[]> {
  const settings = Object.entries(pulumi.runtime.allConfig());
  const candidates = settings.filter(([key]) => key.endsWith(`:${name}`));
  if (candidates.length === 0) return [];
  const keys = pulumi.output({ value: argument }).apply(({ value }) => {
    const matching = candidates.filter(([, text]) => isSame(value, readSetting(name, text)));
    return matching.map(([key]) => key);
  });
  // The keys of secret settings are in the stack's file in clear text.
  return pulumi.unsecret(keys);
}

/** A setting is text, which the program may have read as a number or a boolean, or as a version with or without `v`. */
function isSame(argument: unknown, setting: unknown): boolean {
  if (typeof argument === "number" || typeof argument === "boolean")
    return String(argument) === setting;
  if (typeof argument !== "string" || typeof setting !== "string")
    return isDeepStrictEqual(argument, setting);
  return argument.replace(/^v(?=\d)/, "") === setting.replace(/^v(?=\d)/, "");
}
