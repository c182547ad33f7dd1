import { configSetCommand } from "../../errors/config-command";
import type { Finding } from "../../model/plan";
import { talosVersionsOf } from "../../model/snapshot";
import { highestVersion, isAtLeastMinor, type Version } from "../../model/version";
import type { DeprecatedCalls } from "../../ports/inspection";
import { minorNumber } from "../../releases/matrix";
import { drainedNodes, type Facts, kubernetesMoves, reachesKubernetesMinor } from "../facts";
import { listed, nameOf } from "../../model/text";
import { desiredVersions } from "../../model/desired-system";

/**
 * API versions that are in use and that a Kubernetes version in the plan no longer serves. The API server has counted
 * these requests since it started (Kubernetes Metrics Reference: apiserver_requested_deprecated_apis).
 */
export function removedApis({ deprecatedCalls, plan, matrix }: Facts): readonly Finding[] {
  const target = highestVersion(kubernetesMoves(plan).map(({ to }) => to));
  if (deprecatedCalls === undefined || target === undefined) return [];
  return deprecatedCalls.flatMap((calls) => {
    const refused = matrix.kubernetes.find(
      (entry) =>
        entry.refusedResources?.includes(`${calls.apiVersion} ${calls.resource}`) &&
        reachesKubernetesMinor(plan, minorNumber(entry)),
    );
    if (refused !== undefined) return [refusedFinding(calls, refused.minor)];
    return isRemovedIn(target, calls) ? [removedFinding(calls)] : [];
  });
}

/** False if the API server reports no removal release. */
function isRemovedIn(target: Version, { removedIn }: DeprecatedCalls): boolean {
  const minor = /^1\.(\d+)$/.exec(removedIn)?.[1];
  return minor !== undefined && isAtLeastMinor(target, Number(minor));
}

function refusedFinding({ apiVersion, resource }: DeprecatedCalls, minor: string): Finding {
  return {
    code: "removed-api-in-use",
    severity: "blocker",
    node: undefined,
    message: `The cluster has ${resource} of ${apiVersion}. talosctl upgrade-k8s refuses Kubernetes ${minor} while one exists.`,
    remedy: `Delete them all (list them with: kubectl get ${resource} -A). The request metric resets when kube-apiserver restarts.`,
  };
}

function removedFinding({ apiVersion, resource, removedIn }: DeprecatedCalls): Finding {
  return {
    code: "removed-api-in-use",
    severity: "warning",
    node: undefined,
    message: `A client uses ${resource} of ${apiVersion}, which Kubernetes ${removedIn} no longer serves.`,
    remedy: "Find the client in the audit log, and move it to a newer API version first.",
  };
}

/**
 * Objects that Talos once installed and no longer ships. Since talosctl 1.13, `upgrade-k8s` prunes them by default; we
 * disable that unless `prune-manifests` is allowed (v1.13.0 hack/release.toml,
 * pkg/cluster/kubernetes/talos_managed.go).
 */
export function staleObjects(facts: Facts): readonly Finding[] {
  const isPruned = prunes(facts);
  return (facts.staleObjects ?? []).map((object) => ({
    code: "manifest-pruned",
    severity: isPruned ? "warning" : "note",
    node: undefined,
    message: `Talos no longer ships ${object.kind} ${nameOf(object)}; upgrade-k8s ${isPruned ? "will delete it" : "will leave it"}.`,
    remedy: isPruned
      ? "If something still needs it, remove prune-manifests from allow."
      : "If nothing needs it, delete it yourself or add prune-manifests to allow.",
  }));
}

/** The talosctl that is used is at least as new as every node and the target. */
export function prunes({ plan, request, snapshot }: Facts): boolean {
  const client = highestVersion([
    ...talosVersionsOf(snapshot),
    ...desiredVersions(snapshot.nodes, request),
  ]);
  if (client === undefined || !isAtLeastMinor(client, 13)) return false;
  return kubernetesMoves(plan).some(({ prune }) => prune);
}

/**
 * Pods that the drain settings forbid to evict: those that no controller would create again, and those whose emptyDir
 * volumes would be lost (kubectl drain asks for --force and --delete-emptydir-data alike). The upgrade of the node
 * would end with DRAIN_REFUSED. Pods that run to completion are waited for instead.
 */
export function refusedPods(facts: Facts): readonly Finding[] {
  const { barePods, localData } = facts.request.drain;
  return drainedNodes(facts).flatMap(({ node, pods }) => {
    const refused = pods.filter(
      ({ controller, hasLocalData }) =>
        (barePods === "refuse" && controller === undefined) ||
        (localData === "refuse" && hasLocalData),
    );
    const finishing = refused.filter(({ runsToCompletion }) => runsToCompletion === true);
    const longRunning = refused.filter((pod) => !finishing.includes(pod));
    const bare = longRunning.filter(({ controller }) => controller === undefined);
    const local = longRunning.filter(({ hasLocalData }) => hasLocalData);
    return [
      ...(finishing.length > 0 ? [finishingFinding(node, finishing.map(nameOf))] : []),
      ...(barePods === "refuse" && bare.length > 0 ? [bareFinding(node, bare.map(nameOf))] : []),
      ...(localData === "refuse" && local.length > 0
        ? [localFinding(node, local.map(nameOf))]
        : []),
    ];
  });
}

function finishingFinding(node: string, pods: readonly string[]): Finding {
  return {
    code: "pod-awaited",
    severity: "note",
    node,
    message: `The drain settings forbid evicting ${listed(pods)}. These pods run to completion.`,
    remedy: "pulumi up waits until they have finished, for at most drain.waitSeconds.",
  };
}

function bareFinding(node: string, pods: readonly string[]): Finding {
  return {
    code: "bare-pod",
    severity: "blocker",
    node,
    message: `The drain would evict pods that no controller recreates: ${listed(pods)}.`,
    remedy: `Delete these pods, give them a controller, or allow their eviction: ${configSetCommand("drain.barePods", "evict")}.`,
  };
}

function localFinding(node: string, pods: readonly string[]): Finding {
  return {
    code: "local-data",
    severity: "blocker",
    node,
    message: `The drain would delete the data in emptyDir volumes of ${listed(pods)}.`,
    remedy: `Move the data to a persistent volume, or allow their eviction: ${configSetCommand("drain.localData", "evict")}.`,
  };
}

/**
 * Machine configurations that the target version's talosctl rejects. The target would reject them at its first boot too
 * (v1.14.0-rc.1 internal/app/machined/pkg/controllers/config/acquire.go; siderolabs/terraform-provider-talos#168,
 * #304).
 */
export function rejectedConfigurations({ rejected }: Facts): readonly Finding[] {
  return rejected.map(({ nodes, reason }) => ({
    code: "configuration-rejected",
    severity: "blocker",
    node: nodes.length === 1 ? nodes[0] : undefined,
    message: `The target's talosctl rejects the machine configuration of ${listed(nodes)}: ${reason}.`,
    remedy: "Correct it with talosctl edit machineconfig before the upgrade.",
  }));
}
