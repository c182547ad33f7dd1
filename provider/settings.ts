// Compares the stack's settings with the arguments of the clusters, while the program runs.
import { setImmediate } from "node:timers/promises";
import * as pulumi from "@pulumi/pulumi";
import { argumentTraits } from "./inputs/argument-traits";
import type { Fields } from "./model/fields";
import { settingsCallOf } from "./settings/settings-call";
import type { SettingsUse } from "./settings/settings-use";
import {
  describeIgnoredSettings,
  describeUnreadSettings,
  findUnreadSettings,
} from "./settings/unread-settings";

/** The arguments of the clusters that the program is creating. A setting may be meant for any of them. */
let clusters: Fields[] = [];

/** The keys of safety settings that no cluster receives; undefined if there are none. Warns of all unread settings. */
export async function unreadSafetySettings(given: object): Promise<readonly string[] | undefined> {
  const batch = clusters;
  batch.push(given as Fields);
  await setImmediate();
  if (clusters === batch) clusters = [];
  const uses = batch.map(settingsUse);
  const program = {
    project: pulumi.getProject(),
    namespaces: uses.flatMap(({ namespaces }) => namespaces),
    own: uses.flatMap(({ own }) => own),
    clusters: batch,
  };
  const settings = new Map(Object.entries(pulumi.runtime.allConfig()));
  const { refused, ignored } = findUnreadSettings(settings, program);
  // Not logged to the cluster's row, which does not exist if validation fails, perhaps because of such a setting.
  if (batch[0] === given) {
    if (refused.length > 0) void pulumi.log.warn(describeUnreadSettings(refused));
    if (ignored.length > 0) void pulumi.log.warn(describeIgnoredSettings(ignored, program));
  }
  return refused.length === 0 ? undefined : refused;
}

export function settingsUse(given: object): SettingsUse {
  const call = settingsCallOf(given);
  const unused = Object.keys(pulumi.runtime.allConfig()).filter((key) => {
    const name = key.replace(/^.*:/, "");
    return Object.hasOwn(argumentTraits, name) && (given as Fields)[name] === undefined;
  });
  return { namespaces: call ? [call.namespace] : [], own: call?.own ?? [], unused };
}
