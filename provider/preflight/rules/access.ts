import { shellCommand } from "../../errors/shell-commands";
import { knownAddOns } from "../../add-ons/catalogue";
import { findAddOn, findPodRule } from "../../add-ons/match";
import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import type { Finding } from "../../model/plan";
import type { ApiCall } from "../../ports/inspection";
import { assessNodes } from "../assess-nodes";
import { credentialFindings } from "../credential-findings";
import { type Facts, isSingleNode, drainedNodes } from "../facts";
import { rescheduleCheck } from "../placement";
import { groupBy, nameOf } from "../../model/text";

/** A talosconfig that expires soon, or during the upgrade. */
export function expiringCertificates(facts: Facts): readonly Finding[] {
  return credentialFindings({ ...facts, expiry: { talosconfig: facts.access?.expiresAt } });
}

/**
 * An upgrade needs os:admin (Talos v1.14.0-rc.1 internal/app/machined/pkg/system/services/machined.go: the
 * rules of Upgrade, LifecycleService, ApplyConfiguration, Kubeconfig, Read).
 */
export function weakRole({ access }: Pick<Facts, "access">): readonly Finding[] {
  if (access === undefined || access.roles.includes("os:admin")) return [];
  const roles = access.roles.length === 0 ? "no role" : access.roles.join(", ");
  return [
    {
      code: "role-too-weak",
      severity: "blocker",
      message: `The talosconfig has ${roles}, which is not authorized to upgrade nodes. The upgrade requires os:admin.`,
      remedy: msg`Ask an administrator with os:admin to run: ${shellCommand`talosctl config new ~/.talos/<name> --roles os:admin -n <control-plane node>`}. Other roles cannot run this command.`,
    },
  ];
}

/** Kubernetes API calls that the run needs but RBAC denies. One finding covers all verbs of a resource. */
export function missingPermissions({ denied }: Pick<Facts, "denied">): readonly Finding[] {
  const groups = groupBy(denied, (call) => JSON.stringify([permissionName(call), call.namespace]));
  return [...groups.values()].map((calls) => findingOf(calls[0], calls));
}

function findingOf(first: ApiCall, calls: readonly ApiCall[]): Finding {
  const verbs = calls.map(({ verb }) => verb).join(", ");
  const where = first.namespace === "" ? "" : ` in the namespace ${first.namespace}`;
  const role = first.namespace === "" ? "ClusterRole" : "Role";
  return {
    code: "permission-missing",
    severity: "blocker",
    message: `The kubeconfig's user cannot ${verbs} ${permissionName(first)}${where}.`,
    remedy: `Grant that user a ${role} with ${verbs} on ${permissionName(first)}${where}, or omit kubeconfig to use the admin kubeconfig from Talos.`,
  };
}

/** `leases.coordination.k8s.io`, as in the API server's Forbidden errors. */
function permissionName({ resource, group }: ApiCall): string {
  return group === "" ? resource : `${resource}.${group}`;
}

/**
 * A run inside the cluster that it upgrades is killed when its own node is drained, and any backup in the pod is lost
 * (home-operations/tuppr#310).
 */
export function ownNode(facts: Facts): readonly Finding[] {
  const { ownPod, pods } = facts;
  if (ownPod === undefined) return [];
  const due = new Set(drainedNodes(facts).map((node) => node.name));
  if (due.size === 0) return [];
  const { namespace, name, uid } = ownPod;
  if (pods === undefined)
    return [unconfirmedFinding(`the pod ${name}`, "its pods could not be read")];
  const here = pods.filter((pod) => due.has(pod.node));
  if (uid === undefined) {
    const namesake = here.find(
      (pod) => pod.name === name && (namespace === undefined || pod.namespace === namespace),
    );
    if (namesake === undefined) return [];
    const why = `a pod with that name is on ${namesake.node}, which will be upgraded, and there is no service account token to confirm it`;
    return [unconfirmedFinding(`the pod ${nameOf(namesake)}`, why)];
  }
  return here
    .filter((pod) => pod.uid === uid)
    .map((pod) => ({
      code: "run-on-own-node",
      severity: "blocker",
      node: pod.node,
      message: `This run is in the pod ${nameOf(pod)} on this node. The drain of the node would evict it during the upgrade, with all files in the pod.`,
      remedy: `Run the update from outside this cluster, such as a workstation or a CI runner elsewhere. If you cannot, list only the other nodes in the argument nodes, move the pod to an upgraded node, and upgrade ${pod.node} last.`,
    }));
}

function unconfirmedFinding(pod: string, why: string): Finding {
  return {
    code: "run-maybe-on-own-node",
    severity: "warning",
    message: `This run is in ${pod}, which may be on this cluster: ${why}.`,
    remedy:
      "If it is, run the update from outside this cluster: the drain of its node would end the run.",
  };
}

/**
 * A proxy or router that the run may depend on, and that would stay Pending until the run uncordons its node
 * (tailscale/tailscale#13358). The kubeconfig from Talos bypasses a proxy of the Kubernetes API, but not a router.
 */
export function strandedAccess(facts: Facts): readonly Finding[] {
  if (isSingleNode(facts)) return [];
  const { request, lacksFallback = false } = facts;
  const addOns = knownAddOns(request);
  return assessNodes(facts).flatMap(({ node, outages }) =>
    [...outages].flatMap(([workload, pods]): readonly Finding[] => {
      const [pod] = pods;
      const carries = pod && findPodRule(addOns, pod)?.carries;
      if (pod === undefined || carries === undefined || pod.toleratesCordon) return [];
      if ((carries === "kubernetes-api" && !lacksFallback) || rescheduleCheck(facts)(pod))
        return [];
      const { name = "" } = findAddOn(addOns, pod) ?? {};
      const own = request.addOns ?? [];
      const dismiss = own.some((addOn) => addOn.name === name)
        ? `remove carries from ${name} in addOns.`
        : configSetCommand(`addOns[${own.length}].name`, name);
      return [
        {
          code: "access-has-no-place",
          severity: "blocker",
          node,
          message: `${workload} may carry this run's connection to the cluster, and no other node can run it. After the drain, the run could not uncordon the node.`,
          remedy: msg`Let it run on a second node, for example with a toleration for the control plane. If the connection does not go through it, turn off the rules for that add-on: ${dismiss}`,
        },
      ];
    }),
  );
}

/**
 * The Kubernetes API is reachable with the given kubeconfig but not by `talosctl upgrade-k8s`, which would fail after
 * the backup (home-operations/tuppr#230).
 */
export function talosctlConnectivity({ unreachedByTalosctl }: Facts): readonly Finding[] {
  if (unreachedByTalosctl === undefined) return [];
  return [
    {
      code: "kubernetes-out-of-talosctls-reach",
      severity: "blocker",
      message: `talosctl upgrade-k8s uses the kubeconfig from Talos, whose server is unreachable from this machine: ${unreachedByTalosctl}.`,
      remedy:
        "Set a kubeconfig whose server is the address of an API server itself, or add the name to the hosts file of this machine.",
    },
  ];
}
