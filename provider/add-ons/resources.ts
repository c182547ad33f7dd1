import { compileExpression } from "../health-checks/expression";
import type { AddOn, ResourceRule } from "../model/add-on";
import { type Fields, fieldsOf, textIn } from "../model/fields";
import { memoize } from "../model/memoize";
import { nameOf } from "../model/text";
import { type KubernetesApi, PortError } from "../ports";
import { belongsTo, type NamedPod } from "./match";
import { isHealthIgnored } from "../workloads/resource-health";

/** A custom resource with the rule of its add-on. */
export interface AddOnResource {
  readonly addOn: AddOn;
  readonly rule: ResourceRule;
  readonly apiVersion: string;
  readonly kind: string;
  /** Empty if it is cluster-scoped. */
  readonly namespace: string;
  readonly name: string;
  readonly object: Fields;
}

export interface AddOnResources {
  readonly resources: readonly AddOnResource[];
  /** The kinds that could not be listed, each with the reason. */
  readonly unreadable: readonly { readonly kind: string; readonly error: PortError }[];
}

/**
 * The resources that the loss of these pods may affect. Sends one request per kind, and none for an add-on whose pods
 * are not among them. Throws PortError if the API server is unreachable.
 */
export async function readAddOnResources(
  kubernetes: Pick<KubernetesApi, "objects">,
  addOns: readonly AddOn[],
  pods: readonly NamedPod[],
): Promise<AddOnResources> {
  const unreadable: AddOnResources["unreadable"][number][] = [];
  const lists = addOns.flatMap((addOn) => {
    const rules = (addOn.resources ?? []).filter((rule) => rule.safe ?? rule.busy ?? rule.verified);
    const own = rules.length === 0 ? [] : pods.filter((pod) => belongsTo(addOn, pod));
    if (addOn.pods !== undefined && own.length === 0) return [];
    return rules.map(async (rule) => {
      const all = await listResources(kubernetes, addOn, rule).catch((error: unknown) => {
        if (!(error instanceof PortError) || error.kind === "unreachable") throw error;
        unreadable.push({ kind: rule.kind, error });
        return [];
      });
      return all.filter((each) => !addOn.pods || own.some((pod) => dependsOn(each, pod)));
    });
  });
  return { resources: (await Promise.all(lists)).flat(), unreadable };
}

async function listResources(
  kubernetes: Pick<KubernetesApi, "objects">,
  addOn: AddOn,
  rule: ResourceRule,
): Promise<readonly AddOnResource[]> {
  const { kind } = rule;
  for (const apiVersion of rule.apiVersions) {
    const objects = await kubernetes.objects({ apiVersion, kind });
    if (objects === undefined) continue;
    return objects.map((object) => {
      const metadata = fieldsOf(object["metadata"]);
      const [namespace = "", name = ""] = [metadata["namespace"], metadata["name"]].map(textIn);
      return { addOn, rule, apiVersion, kind, namespace, name, object };
    });
  }
  return [];
}

/**
 * Whether the loss of the pod may affect the resource. Without a `nameLabel` that is unknown, so `safe` applies to every
 * pod of the add-on. An operation is assumed to run in the namespace of its resource.
 */
export function dependsOn(
  { addOn, rule, namespace, name }: Pick<AddOnResource, "addOn" | "rule" | "namespace" | "name">,
  pod: NamedPod,
): boolean {
  if (!belongsTo(addOn, pod)) return false;
  const isInNamespace = namespace === "" || namespace === pod.namespace;
  if (addOn.nameLabel === undefined) return isInNamespace || rule.safe !== undefined;
  return isInNamespace && pod.labels[addOn.nameLabel] === name;
}

/** The rule for a kind, in any version of its API group. */
export function findResourceRule(
  addOns: readonly AddOn[],
  { apiVersion = "", kind }: { readonly apiVersion?: string | undefined; readonly kind: string },
): Pick<AddOnResource, "addOn" | "rule"> | undefined {
  const group = `${apiVersion.split("/")[0] ?? ""}/`;
  for (const addOn of addOns)
    for (const rule of addOn.resources ?? [])
      if (rule.kind === kind && rule.apiVersions.some((v) => v.startsWith(group)))
        return { addOn, rule };
  return undefined;
}

const compiled = memoize(1_000, compileExpression);

/** Why the expression is not true for the object, as a predicate; undefined if it is true. */
function evaluate(expression: string, object: Fields): string | undefined {
  const result = compiled(expression);
  if (result.kind === "invalid") return result.reason;
  const problem = result.problemWith(object);
  return problem && `${problem.verdict}${problem.details}`;
}

/** False for an expression that is absent or cannot be evaluated. */
export function isTrue(expression: string | undefined, object: Fields): boolean {
  return expression !== undefined && evaluate(expression, object) === undefined;
}

type RuleAndObject = Pick<AddOnResource, "rule" | "object">;

/** Why the resource cannot lose a node now, as a clause; undefined if it can, or is exempt. */
export function unsafeReason({ rule, object }: RuleAndObject): string | undefined {
  if (rule.safe === undefined || isHealthIgnored(object)) return undefined;
  const problem = evaluate(rule.safe, object);
  return problem && `its safety condition ${problem}`;
}

/** Whether it runs an operation that the loss of a node would interrupt. */
export function isBusy({ rule, object }: RuleAndObject): boolean {
  return !isHealthIgnored(object) && isTrue(rule.busy, object);
}

export function describeResource(resource: AddOnResource): string {
  return `${resource.kind} ${nameOf(resource)}`;
}
