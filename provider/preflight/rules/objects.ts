import type { Finding } from "../../model/plan";
import { talosVersionsOf } from "../../model/snapshot";
import { highestVersion, isAtLeastMinor, type Version } from "../../model/version";
import type { DeprecatedCalls } from "../../ports/inspection";
import { minorNumber } from "../../releases/matrix";
import { type Facts, type StaleObject, kubernetesMoves, reachesKubernetesMinor } from "../facts";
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
    message: `The cluster has ${resource} of ${apiVersion}. talosctl upgrade-k8s refuses Kubernetes ${minor} while one exists.`,
    remedy: `Delete them all (list them with: kubectl get ${resource} -A). The request metric resets when kube-apiserver restarts.`,
  };
}

function removedFinding({ apiVersion, resource, removedIn }: DeprecatedCalls): Finding {
  return {
    code: "removed-api-in-use",
    severity: "warning",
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
  const stale = facts.staleObjects ?? [];
  const adopted = stale.filter(({ adoptedBy }) => adoptedBy !== undefined);
  if (adopted.length > 0) return [adoptedFinding(adopted, isPruned)];
  return stale.map((object) => ({
    code: "manifest-pruned",
    severity: isPruned ? "warning" : "note",
    message: `Talos no longer ships ${object.kind} ${nameOf(object)}; upgrade-k8s ${isPruned ? "will delete it" : "will leave it"}.`,
    remedy: isPruned
      ? "If something still needs it, remove prune-manifests from allow."
      : "If nothing needs it, delete it yourself or add prune-manifests to allow.",
  }));
}

/** talosctl prunes all stale objects or none. */
function adoptedFinding(adopted: readonly StaleObject[], isAllowed: boolean): Finding {
  const names = adopted.map(
    (object) => `${object.kind} ${nameOf(object)} (${object.adoptedBy ?? ""})`,
  );
  return {
    code: "manifest-pruned",
    severity: isAllowed ? "warning" : "note",
    message: `Nothing is pruned, because other managers have adopted objects that Talos no longer ships: ${listed(names)}.`,
    remedy:
      "Delete those that nothing needs, and remove the others from Talos' inventory: kubectl edit configmap talos-bootstrap-manifests-inventory -n kube-system",
  };
}

/** The talosctl that is used is at least as new as every node and the target. */
function clientVersion({
  request,
  snapshot,
}: Pick<Facts, "request" | "snapshot">): Version | undefined {
  return highestVersion([
    ...talosVersionsOf(snapshot),
    ...desiredVersions(snapshot.nodes, request),
  ]);
}

/** Whether every hop uses talosctl 1.13 or later. Nodes before Talos 1.12 may get an older client than the others. */
export function appliesServerSide(facts: Pick<Facts, "request" | "snapshot">): boolean {
  const client = clientVersion(facts);
  if (client === undefined || !isAtLeastMinor(client, 13)) return false;
  return talosVersionsOf(facts.snapshot).every((version) => isAtLeastMinor(version, 12));
}

export function prunes(facts: Facts): boolean {
  const client = clientVersion(facts);
  if (client === undefined || !isAtLeastMinor(client, 13)) return false;
  return kubernetesMoves(facts.plan).some(({ prune }) => prune);
}

/**
 * Machine configurations that the target version's talosctl rejects. The target would reject them at its first boot too
 * (v1.14.0-rc.1 internal/app/machined/pkg/controllers/config/acquire.go; siderolabs/terraform-provider-talos#168,
 * #304).
 */
export function rejectedConfigurations({ rejected }: Facts): readonly Finding[] {
  return rejected.map(({ nodes, reason, isStaged }) => ({
    code: "configuration-rejected",
    severity: "blocker",
    node: nodes.length === 1 ? nodes[0] : undefined,
    message: `The target's talosctl rejects the ${isStaged ? "staged " : ""}machine configuration of ${listed(nodes)}: ${reason}.`,
    remedy: isStaged
      ? "Stage a corrected one with talosctl apply-config --mode=staged."
      : "Correct it with talosctl edit machineconfig before the upgrade.",
  }));
}
