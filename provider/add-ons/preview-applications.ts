import { msg } from "../errors/message";
import type { Finding, Plan } from "../model/plan";
import type { Request } from "../model/request";
import { describeDuration, listed, groupBy } from "../model/text";
import { type KubernetesApi, PortError } from "../ports";
import { knownAddOns } from "./catalogue";
import { applicationName, findAddOn, findAdvice } from "./match";
import {
  type AddOnResource,
  describeResource,
  isBusy,
  readAddOnResources,
  unsafeReason,
} from "./resources";
import { findUncheckedApplications, uncheckedAdvice } from "./unchecked";
import { hasFinished, type PodFacts } from "../workloads/pod";
import { exemptCommand } from "../workloads/resource-health";

interface PreviewInput {
  readonly plan: Pick<Plan, "changes">;
  readonly request: Request;
  readonly kubernetes: Pick<KubernetesApi, "objects">;
  /** The nodes that are drained for a kubelet. */
  readonly drained?: readonly string[];
  /** Every hop that drains has begun, or is a revert or a repair. */
  readonly isWayOut?: boolean;
  /** Lists all pods. */
  readonly pods: () => Promise<readonly PodFacts[]>;
}

/** Findings for the applications of known add-ons that have pods on a node with a pending reboot or drain. */
export async function previewApplications(input: PreviewInput): Promise<readonly Finding[]> {
  const { plan, request, kubernetes, drained = [], isWayOut = false } = input;
  const nodes = new Set([
    ...plan.changes.flatMap((change) => ("image" in change ? change.node : [])),
    ...drained,
  ]);
  if (nodes.size === 0) return [];
  const addOns = knownAddOns(request);
  try {
    const all = (await input.pods()).filter((pod) => !hasFinished(pod));
    const pods = all.filter(({ node }) => nodes.has(node));
    const { resources, unreadable } = await readAddOnResources(kubernetes, addOns, pods);
    const nodesOf = new Map<unknown, string>(all.map((pod) => [pod, pod.node]));
    const unchecked = findUncheckedApplications(addOns, all, resources).filter((application) => {
      // Replicas on a single node go down together, however long the run waits.
      const hosts = new Set(application.pods.map((pod) => nodesOf.get(pod) ?? ""));
      return hosts.size > 1 && [...hosts].some((host) => nodes.has(host));
    });
    return [
      ...resources.flatMap((resource) => resourceFindings(resource, request)),
      ...restartNotes(pods, request),
      ...unchecked.map((application) => ({
        code: "application-unchecked",
        message: `${application.title} may lose a replica while another is still resynchronizing: ${application.reason}.`,
        summary:
          "An application whose replication cannot be checked may lose a replica while another is still resynchronizing.",
        objects: [{ name: application.title, reason: application.reason }],
        ...uncheckedAdvice(application, request, { onlyWarns: isWayOut }),
      })),
      ...unreadable.map(({ kind, error }) => ({
        code: "application-unchecked",
        severity: "warning" as const,
        message: `The run does not wait for ${kind} resources, which cannot be read: ${error.message}.`,
        remedy: "Allow the kubeconfig's user to list them, or omit kubeconfig.",
      })),
    ];
  } catch (error) {
    // The other preflight checks report an API server that does not respond.
    if (error instanceof PortError) return [];
    throw error;
  }
}

function resourceFindings(resource: AddOnResource, { drain }: Request): readonly Finding[] {
  const title = describeResource(resource);
  const waits = `pulumi up waits up to ${describeDuration(drain.waitMs)}`;
  const reason = unsafeReason(resource);
  if (reason !== undefined) {
    const remedy =
      resource.rule.toleratedAtStart === true
        ? "Repair it first. The run does not wait for it unless it recovers in the meantime."
        : msg`${waits} for it, then stops before any change. To ignore it: ${exemptCommand(resource)}.`;
    const message = `${title} cannot safely lose a node: ${reason}.`;
    const objects = [{ name: title, reason }];
    const summary = "An application cannot safely lose a node now.";
    return [
      { code: "application-not-safe", severity: "warning", message, summary, remedy, objects },
    ];
  }
  if (!isBusy(resource)) return [];
  const message = `${title} is in progress.`;
  const remedy = `No action is needed. ${waits} for it to finish before a node that it needs is drained.`;
  return [
    { code: "application-busy", severity: "note", message, remedy, objects: [{ name: title }] },
  ];
}

function restartNotes(pods: readonly PodFacts[], request: Request): readonly Finding[] {
  const addOns = knownAddOns(request);
  const advised = pods.flatMap((pod) => {
    const advice = findAdvice(addOns, pod, "unready");
    return advice === undefined ? [] : { ...pod, advice };
  });
  const applications = groupBy(
    advised,
    (pod) => `${pod.namespace}/${applicationName(addOns, pod)}`,
  );
  return [...applications].map(([title, own]) => ({
    code: "application-needs-action",
    severity: "note",
    message: `${title} may need your action after the restart of ${listed(own.map(({ name }) => name))}. The run waits up to ${describeDuration(request.drain.waitMs)} for each pod.`,
    summary: `${findAddOn(addOns, own[0])?.name ?? title} may need your action after each of its pods restarts, and the run waits up to ${describeDuration(request.drain.waitMs)} for that.`,
    remedy: own[0].advice,
    objects: [{ name: title, reason: `it has the pods ${own.map(({ name }) => name).join(", ")}` }],
  }));
}
