import type { Message } from "../errors/message";
import { clusterCommand } from "../errors/shell-commands";
import { shellQuote } from "../errors/shell-quote";
import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import { isSelected, type LabelSelector } from "../model/kubernetes-objects";
import type { KubernetesApi } from "../ports";
import type { PodFacts } from "../workloads/pod";

type Labels = Readonly<Record<string, string>>;

/** A kind of API request made by the run, or by a controller that it depends on. */
export type Intercepted = "nodes" | "leases" | "evictions" | "pods";

/** An admission webhook with `failurePolicy: Fail` that is served by pods of the cluster. */
export interface FailClosedWebhook {
  readonly name: string;
  readonly configuration: { readonly kind: string; readonly name: string };
  /** The namespace and the selector of its Service. */
  readonly namespace: string;
  readonly selector: Labels;
  /** Never empty. `pods` and `evictions` are listed whichever pods they apply to. */
  readonly intercepts: readonly Intercepted[];
  /** Whether it is called to admit a pod with these labels in its own namespace. */
  readonly admitsOwnPod: (labels: Labels) => boolean;
  /** Whether it is called for a Node with these labels. */
  readonly admitsNode: (labels: Labels) => boolean;
  /** It has `matchConditions`, which are not evaluated here and may exempt the requests. */
  readonly isConditional: boolean;
}

type Reads = Pick<KubernetesApi, "objects">;

const kinds = ["ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"];

/** The webhooks that make a request of the run fail while they have no ready pod. Throws PortError. */
export async function readFailClosedWebhooks(
  kubernetes: Reads,
  leaseNamespace: string,
): Promise<readonly FailClosedWebhook[]> {
  const apiVersion = "admissionregistration.k8s.io/v1";
  const lists = await Promise.all(
    kinds.map(async (kind) => {
      const configurations = await kubernetes.objects({ apiVersion, kind });
      return (configurations ?? []).flatMap((each) => candidatesIn(each, kind));
    }),
  );
  const webhooks = await Promise.all(
    lists.flat().map((candidate) => resolve(kubernetes, candidate, leaseNamespace)),
  );
  return webhooks.flat();
}

interface Candidate extends Pick<FailClosedWebhook, "configuration" | "intercepts"> {
  readonly webhook: Fields;
}

function candidatesIn({ metadata, webhooks }: Fields, kind: string): readonly Candidate[] {
  const configuration = { kind, name: String(fieldsOf(metadata)["name"]) };
  return listOf(webhooks).flatMap((webhook) => {
    if (webhook["failurePolicy"] === "Ignore") return [];
    const rules = listOf(webhook["rules"]);
    const intercepts = requests
      .filter((request) => rules.some((rule) => matches(rule, request)))
      .map(({ id }) => id);
    return intercepts.length === 0 ? [] : [{ configuration, webhook, intercepts }];
  });
}

const requests = [
  { id: "nodes", group: "", resource: "nodes", operation: "UPDATE" },
  { id: "leases", group: "coordination.k8s.io", resource: "leases", operation: "UPDATE" },
  { id: "evictions", group: "", resource: "pods/eviction", operation: "CREATE" },
  { id: "pods", group: "", resource: "pods", operation: "CREATE" },
] as const;

/** As in Kubernetes: staging/src/k8s.io/apiserver/pkg/admission/plugin/webhook/predicates/rules/rules.go. */
function matches(rule: Fields, request: (typeof requests)[number]): boolean {
  const values = (key: string): readonly string[] =>
    Array.isArray(rule[key]) ? rule[key].map(String) : [];
  const has = (key: string, value: string): boolean =>
    values(key).some((each) => each === "*" || each === value);
  const [resource, subresource = ""] = request.resource.split("/");
  const hasResource = values("resources").some((pattern) => {
    const [main, sub = ""] = pattern.split("/");
    return (main === "*" || main === resource) && (sub === "*" || sub === subresource);
  });
  return (
    hasResource &&
    has("apiGroups", request.group) &&
    has("operations", request.operation) &&
    rule["scope"] !== (request.id === "nodes" ? "Namespaced" : "Cluster")
  );
}

/** Empty for a webhook that is called by URL, or whose Service selects no pods: no drain affects it. */
async function resolve(
  kubernetes: Reads,
  { configuration, webhook, intercepts }: Candidate,
  leaseNamespace: string,
): Promise<readonly FailClosedWebhook[]> {
  const service = fieldsOf(fieldsOf(webhook["clientConfig"])["service"]);
  const [namespace, name] = [textIn(service["namespace"]), textIn(service["name"])];
  if (namespace === undefined || name === undefined) return [];
  const [found] =
    (await kubernetes.objects({ apiVersion: "v1", kind: "Service", namespace, name })) ?? [];
  const selector = fieldsOf(fieldsOf(found?.["spec"])["selector"]) as Labels;
  if (Object.keys(selector).length === 0) return [];
  const selects = (key: string, labels: Labels): boolean =>
    isSelected(fieldsOf(webhook[key]) as LabelSelector, labels);
  const appliesIn = async (id: Intercepted, where: string): Promise<boolean> =>
    intercepts.includes(id) && selects("namespaceSelector", await labelsOf(kubernetes, where));
  const admitsLease = (await appliesIn("leases", leaseNamespace)) && selects("objectSelector", {});
  const admitsOwnNamespace = await appliesIn("pods", namespace);
  const remaining = intercepts.filter((id) => id !== "leases" || admitsLease);
  if (remaining.length === 0) return [];
  return [
    {
      name: String(webhook["name"]),
      configuration,
      namespace,
      selector,
      intercepts: remaining,
      admitsOwnPod: (labels) => admitsOwnNamespace && selects("objectSelector", labels),
      admitsNode: (labels) => intercepts.includes("nodes") && selects("objectSelector", labels),
      isConditional: listOf(webhook["matchConditions"]).length > 0,
    },
  ];
}

async function labelsOf(kubernetes: Reads, name: string): Promise<Labels> {
  const selection = { apiVersion: "v1", kind: "Namespace", name };
  const [found] = (await kubernetes.objects(selection)) ?? [];
  const labels = fieldsOf(fieldsOf(found?.["metadata"])["labels"]) as Labels;
  return { "kubernetes.io/metadata.name": name, ...labels };
}

/** Whether the pod is one of those that serve the webhook. */
export function servesWebhook(pod: PodFacts, { namespace, selector }: FailClosedWebhook): boolean {
  return pod.namespace === namespace && isSelected({ matchLabels: selector }, pod.labels);
}

/** The command that makes the API server ignore the webhook while it is down. */
export function failOpenCommand({ configuration, name }: FailClosedWebhook): Message {
  const patch = JSON.stringify({ webhooks: [{ name, failurePolicy: "Ignore" }] });
  return clusterCommand`kubectl patch ${configuration.kind.toLowerCase()} ${shellQuote(configuration.name)} -p ${shellQuote(patch)}`;
}
