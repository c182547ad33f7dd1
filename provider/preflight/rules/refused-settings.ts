import type { Finding } from "../../model/plan";
import type { ComponentSettings, Node } from "../../model/node";
import type { KubernetesMinor } from "../../model/releases";
import { minorNumber } from "../../releases/matrix";
import { type Facts, reachesKubernetesMinor } from "../facts";
import { listed } from "../../model/text";

/**
 * Flags, feature gates and admission plugins in a machine configuration that a Kubernetes of the plan no
 * longer knows. A component that is given one does not start, and `upgrade-k8s` knows only some of them.
 */
export function refusedSettings({ plan, snapshot, matrix }: Facts): readonly Finding[] {
  const reached = matrix.kubernetes.filter((entry) =>
    reachesKubernetesMinor(plan, minorNumber(entry)),
  );
  if (reached.length === 0) return [];
  return snapshot.nodes.flatMap((node) => {
    const refused = settingsOf(node).flatMap((given) =>
      reached.flatMap((removed) => refusedOf(given, removed)),
    );
    return refused.length === 0 ? [] : [finding(node.name, refused)];
  });
}

/** A worker has no static pods, and kube-proxy is as the control plane's configurations say. */
export function settingsOf({ role, configuration }: Node): readonly ComponentSettings[] {
  const settings = configuration?.settings ?? [];
  return role === "worker" ? settings.filter(({ component }) => component === "kubelet") : settings;
}

function refusedOf(given: ComponentSettings, removed: KubernetesMinor): string[] {
  const { component } = given;
  const told = (kind: string, name: string): string =>
    `${kind}${name} of ${component} (gone in ${removed.minor})`;
  const flags = removed.removedFlags?.[component] ?? [];
  return [
    ...given.flags.filter((name) => flags.includes(name)).map((name) => told("--", name)),
    ...given.featureGates
      .filter((name) => removed.removedFeatureGates?.includes(name))
      .map((name) => told("the feature gate ", name)),
    ...given.admissionPlugins
      .filter((name) => removed.removedAdmissionPlugins?.includes(name))
      .map((name) => told("the admission plugin ", name)),
  ];
}

function finding(node: string, refused: readonly string[]): Finding {
  return {
    code: "setting-removed",
    severity: "blocker",
    node,
    message: `The machine configuration has settings that the new Kubernetes no longer knows. With them its components do not start: ${listed(refused.toSorted())}.`,
    remedy:
      "Remove them from extraArgs, and from the kubelet's extraConfig, in the machine configuration.",
  };
}
