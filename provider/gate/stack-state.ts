import { type Fields, fieldsOf, isFields, listOf, parseJson, textIn } from "../model/fields";
import type { TargetVersions, VersionHistory } from "../model/gate";
import type { StackExport } from "../ports/stacks";
import { lowestIn, readHistory, withRestarts } from "../state/read-history";

/** A cluster as the state of its stack records it. */
export interface StoredCluster {
  readonly urn: string;
  /** The name of the resource. */
  readonly name: string;
  /** Secret values are encrypted, here and in the outputs. */
  readonly inputs: Fields;
  readonly outputs: Fields;
  /** The inputs of an update that is running, or was killed. */
  readonly pendingInputs?: Fields;
  /** The lowest running versions; empty while the resource is being created. */
  readonly running: TargetVersions;
  readonly history: VersionHistory | undefined;
  readonly fallbacks: readonly { readonly node: string; readonly image: string }[];
  /** A `pulumi up` is working on it, or was killed while it did. */
  readonly isUpdating: boolean;
  /** The last `pulumi up` ended with an error, which may be a mere stop. */
  readonly hasErrors: boolean;
}

export type StackState =
  | { readonly kind: "clusters"; readonly clusters: readonly StoredCluster[] }
  | Extract<StackExport, { kind: "unreadable" }>;

/** Finds the clusters in the output of `pulumi stack export` (pulumi v3.259.0 sdk/go/common/apitype/core.go). */
export function readStackState(exported: StackExport): StackState {
  if (exported.kind === "unreadable") return exported;
  const root = parseJson(exported.text);
  if (!isFields(root)) return { kind: "unreadable", reason: "pulumi stack export printed no JSON" };
  const deployment = fieldsOf(root["deployment"]);
  const stored = listOf(deployment["resources"]).filter(isCluster);
  const urns = new Set(stored.map(({ urn }) => urn));
  // Pulumi keeps a killed creation listed even after a later one has succeeded.
  const pending = listOf(deployment["pending_operations"])
    .map(({ type, resource }) => ({ type, resource: fieldsOf(resource) }))
    .filter(({ type, resource }) => (type === "creating") !== urns.has(resource["urn"]))
    .map(({ resource }) => resource)
    .filter(isCluster);
  const updating = new Map(pending.map(({ urn, inputs }) => [urn, fieldsOf(inputs)]));
  const byUrn = new Map([...pending, ...stored].map((resource) => [resource["urn"], resource]));
  const clusters = [...byUrn.values()].map((each) => clusterOf(each, updating.get(each["urn"])));
  if (clusters.some(({ outputs }) => Number(outputs["schemaVersion"]) > 1))
    return { kind: "unreadable", reason: "a newer pulumi-talos-upgrade wrote its state" };
  return { kind: "clusters", clusters };
}

function isCluster({ type, delete: isReplaced }: Fields): boolean {
  const pattern = /^pulumi-nodejs:dynamic\/talos:Talos(?:ClusterVersion)?$/;
  return isReplaced !== true && pattern.test(textIn(type) ?? "");
}

function clusterOf(resource: Fields, pendingInputs: Fields | undefined): StoredCluster {
  const urn = textIn(resource["urn"]) ?? "";
  const outputs = fieldsOf(resource["outputs"]);
  const hasErrors = listOf(resource["initErrors"]).length > 0;
  // Earlier releases did not record whether an error was a mere stop.
  const isUnknown = hasErrors && outputs["versionHistory"] === undefined;
  const history = isUnknown ? undefined : readHistory(outputs, resource["modified"]);
  const inputs = fieldsOf(resource["inputs"]);
  return {
    urn,
    name: urn.split("::").slice(3).join("::"),
    inputs,
    outputs,
    running: lowestIn(outputs),
    history: history && withRestarts(history, inputs["__restarts"]),
    fallbacks: listOf(outputs["fallbacks"]).map(({ node, image }) => ({
      node: textIn(node) ?? "a node",
      image: textIn(image) ?? "",
    })),
    ...(pendingInputs && { pendingInputs }),
    isUpdating: pendingInputs !== undefined,
    hasErrors,
  };
}

const maxConcurrentReads = 4;

/** Applies `read` to each stack, a few at a time: each read starts a process. */
export async function readStacks<Result>(
  stacks: readonly string[],
  read: (stack: string) => Promise<Result>,
): Promise<ReadonlyMap<string, Result>> {
  const results = new Map<string, Result>();
  const queue = new Set(stacks).values();
  const work = async (): Promise<void> => {
    for (const stack of queue) results.set(stack, await read(stack));
  };
  await Promise.all(Array.from({ length: maxConcurrentReads }, work));
  return results;
}
