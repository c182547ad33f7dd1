import { isDeepStrictEqual } from "node:util";
import type { Files } from "../../ports";
import type { Credentials } from "../../preflight/credential-findings";
import { isShortLived } from "../connect/credential-expiry";
import type { ComputedInputs, Properties } from "./properties";

/** Not `kubeconfig`: programs often generate one in every job. `clientConfiguration` arrives as `talosconfig`. */
const accessArguments = ["talosconfig", "talosconfigPath", "context", "kubeconfigPath"];

/** From this many changes in a row, the credentials count as new in every job. */
const everyJob = 2;

function differInAccess(olds: Properties, news: Properties): boolean {
  return accessArguments.some(
    (name) => !isDeepStrictEqual(olds[name] ?? undefined, news[name] ?? undefined),
  );
}

/** Counts the jobs in a row that had other credentials than the one before. Pulumi stores the inputs of every job. */
export function countAccessChanges(
  oldInputs: Properties,
  inputs: Properties,
): Pick<ComputedInputs, "__accessChanges"> {
  if (oldInputs["clusterUid"] === undefined || !differInAccess(oldInputs, inputs)) return {};
  return { __accessChanges: Math.min(everyJob, Number(oldInputs["__accessChanges"] ?? 0) + 1) };
}

/**
 * Whether an update must store new credentials, because a refresh gets only the outputs. Credentials that the next job
 * replaces are not worth one.
 */
export async function needsAccessUpdate(
  { outputs, inputs }: { readonly outputs: Properties; readonly inputs: Properties },
  request: Credentials,
  files: Pick<Files, "readText">,
): Promise<boolean> {
  if (!differInAccess(outputs, inputs) || inputs["__accessChanges"] === everyJob) return false;
  return !(await isShortLived("talosconfig", request, files));
}
