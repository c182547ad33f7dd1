import { msg } from "../../errors/message";
import { clusterCommand } from "../../errors/shell-commands";
import type { Finding } from "../../model/plan";
import { talosVersionsOf } from "../../model/snapshot";
import { highestVersion, isAtLeastMinor, type Version } from "../../model/version";
import type { DeprecatedCalls } from "../../ports/inspection";
import { minorNumber } from "../../releases/matrix";
import { type Facts, type StaleObject, kubernetesMoves, reachesKubernetesMinor } from "../facts";
import { listed, nameOf } from "../../model/text";
import { prunes } from "../manifest-sync";
import { machineConfigCommand } from "../../model/lossy-talosctl";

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
    remedy: msg`Save them: ${clusterCommand`kubectl get ${resource} -A -o yaml`}. Move what uses them to a newer API before you remove them. The request metric resets when kube-apiserver restarts.`,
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
 * Objects that Talos once installed and no longer ships. Since Talos 1.13, `upgrade-k8s` prunes them by default; we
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
    message: `Talos no longer ships ${object.kind} ${nameOf(object)}; upgrade-k8s ${isPruned ? `will delete it${dependents.get(object.kind) ?? ""}` : "will leave it"}.`,
    remedy: isPruned
      ? "If something still needs it, remove prune-manifests from allow."
      : "No action is needed. If its manifest has a URL, check that the nodes can still download it.",
    objects: [
      {
        kind: object.kind,
        name: nameOf(object),
        reason: isPruned ? `it is deleted${dependents.get(object.kind) ?? ""}` : "it stays",
      },
    ],
  }));
}

const dependents: ReadonlyMap<string, string> = new Map([
  ["CustomResourceDefinition", ", and with it every object of its kind"],
  ["Namespace", ", and everything in it"],
  ["PersistentVolumeClaim", ", and possibly its data"],
]);

/** talosctl prunes all stale objects or none. */
function adoptedFinding(adopted: readonly StaleObject[], isAllowed: boolean): Finding {
  const names = adopted.map(
    (object) => `${object.kind} ${nameOf(object)} (${object.adoptedBy ?? ""})`,
  );
  return {
    code: "manifest-pruned",
    severity: isAllowed ? "warning" : "note",
    message: `Nothing is pruned, because other managers have adopted objects that Talos no longer ships: ${listed(names)}.`,
    remedy: msg`To prune only the others, remove these from Talos' inventory: ${clusterCommand`kubectl edit configmap talos-bootstrap-manifests-inventory -n kube-system`}`,
  };
}

/**
 * Machine configurations that the target version's talosctl rejects. The target would reject them at its first boot too
 * (v1.14.0-rc.1 internal/app/machined/pkg/controllers/config/acquire.go; siderolabs/terraform-provider-talos#168,
 * #304).
 */
export function rejectedConfigurations({ rejected, snapshot }: Facts): readonly Finding[] {
  return rejected.map(({ nodes, reason, isStaged }) => ({
    code: "configuration-rejected",
    severity: "blocker",
    node: nodes.length === 1 ? nodes[0] : undefined,
    message: `The target's talosctl rejects the ${isStaged ? "staged " : ""}machine configuration of ${listed(nodes)}: ${reason}.`,
    remedy: isStaged
      ? "Stage a corrected one with talosctl apply-config --mode=staged."
      : msg`Correct it before the upgrade: ${machineConfigCommand("edit", talosVersionsOf(snapshot), "-n <address>")}.`,
  }));
}
