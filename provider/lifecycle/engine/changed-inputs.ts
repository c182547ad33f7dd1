import { isDeepStrictEqual } from "node:util";
import type { ChangedInputs } from "../../adapters/system/detailed-diff";
import type { Properties } from "./properties";

/**
 * What a preview shows of an update. The stored `plan` input is the plan of the last upgrade, which is finished, so
 * the new plan is shown as an addition and not compared with it.
 */
export function changedInputs(olds: Properties, news: Properties): ChangedInputs {
  const changed = new Map<string, "ADD" | "DELETE" | "UPDATE">();
  for (const name of Object.keys({ ...olds, ...news })) {
    const [before, after] = [olds[name] ?? undefined, news[name] ?? undefined];
    if (name.startsWith("__") || name === "plan" || isDeepStrictEqual(before, after)) continue;
    if (before === undefined) changed.set(name, "ADD");
    else changed.set(name, after === undefined ? "DELETE" : "UPDATE");
  }
  if (!isDeepStrictEqual(news["plan"] ?? [], [])) changed.set("plan", "ADD");
  return changed;
}
