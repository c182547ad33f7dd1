import { msg } from "../../errors/message";
import { clusterCommand } from "../../errors/shell-commands";
import { shellQuote } from "../../errors/shell-quote";
import { isSelected } from "../../model/kubernetes-objects";
import type { Finding } from "../../model/plan";
import { counted, listed, nameOf } from "../../model/text";
import type { Facts, UpgradePlan } from "../facts";

/**
 * Plans of system-upgrade-controller that upgrade Talos or Kubernetes. The controller skips a node whose Plan label is
 * `disabled` or the Plan's current hash (rancher/system-upgrade-controller pkg/upgrade/plan/plan.go).
 */
export function upgradePlans({ upgraders, capacities = [], pods }: Facts): readonly Finding[] {
  const isRunning = pods?.some(({ images }) =>
    images.some((image) => /(?:^|\/)system-upgrade-controller(?:[:@]|$)/.test(image)),
  );
  return (upgraders?.plans ?? []).flatMap((plan) => {
    const states = capacities
      .filter(({ labels }) => isSelected(plan.selector, labels))
      .map(({ labels }) => labels[planLabel(plan)] ?? "")
      .filter((state) => state !== "disabled");
    if (states.length === 0) return [];
    const pending = states.filter((state) => state !== plan.hash).length;
    return isRunning === true && pending > 0 ? activePlan(plan, pending) : idlePlan(plan);
  });
}

function planLabel({ name }: UpgradePlan): string {
  return `plan.upgrade.cattle.io/${name}`;
}

function activePlan(plan: UpgradePlan, nodes: number): Finding {
  return {
    code: "managed-by-upgrade-plan",
    severity: "blocker",
    message: `Plan ${nameOf(plan)} of system-upgrade-controller can install its own version on ${counted(nodes, "node")}, during or after this upgrade.`,
    remedy: msg`Disable the Plan until you remove the label again: ${clusterCommand`kubectl label nodes --all --overwrite ${shellQuote(`${planLabel(plan)}=disabled`)}`}. Or scale its controller to 0.`,
  };
}

function idlePlan(plan: UpgradePlan): Finding {
  return {
    code: "managed-by-upgrade-plan",
    severity: "warning",
    message: `Plan ${nameOf(plan)} of system-upgrade-controller also upgrades these nodes, but is idle.`,
    remedy: "Do not change the Plan or start its controller during the upgrade.",
  };
}

/** Talos API credentials that may upgrade nodes, except this run's and those of an upgrader with its own finding. */
export function adminAccounts({ upgraders, ownPod }: Facts): readonly Finding[] {
  const { plans = [], adminAccounts: accounts = [] } = upgraders ?? {};
  const known = [ownPod?.namespace, ...plans.map(({ namespace }) => namespace)];
  const others = accounts.filter(
    ({ namespace, name }) => !known.includes(namespace) && !name.includes("tuppr"),
  );
  if (others.length === 0) return [];
  return [
    {
      code: "talos-admin-in-cluster",
      severity: "note",
      message: `Workloads can upgrade nodes with the role os:admin of these Talos ServiceAccounts: ${listed(others.map(nameOf).toSorted())}.`,
      remedy: "If one of them upgrades nodes or applies machine configurations, suspend it first.",
    },
  ];
}
