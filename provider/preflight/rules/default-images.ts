import { msg } from "../../errors/message";
import { shellQuote } from "../../errors/shell-quote";
import { defaultRepositories } from "../../model/images";
import type { ControlPlaneComponent, Node } from "../../model/node";
import type { Finding, UpgradeNode } from "../../model/plan";
import type { SupportMatrix } from "../../model/releases";
import { groupBy, listed } from "../../model/text";
import { isInRange, type Version } from "../../model/version";
import { talosMinorOf } from "../../releases/matrix";
import type { Facts } from "../facts";
import { machineConfigCommand } from "../../model/lossy-talosctl";

/**
 * kube-proxy is not among them: Talos never updates a manifest that it has applied (controllers/k8s/manifest_apply.go).
 */
type Component = ControlPlaneComponent["name"] | "kubelet";

interface RunningComponent {
  readonly name: Component;
  readonly version: Version;
}

/** A node whose reboot would change the version of these components. */
interface Drift {
  readonly node: Node;
  readonly talos: Version;
  readonly components: readonly RunningComponent[];
}

/**
 * A component without an image in the machine configuration runs the default version of the running Talos
 * (v1.13.9 pkg/machinery/config/types/v1alpha1/v1alpha1_apiserverconfig.go, siderolabs/talos#4917), so a Talos
 * upgrade would also move Kubernetes.
 */
export function defaultImages(facts: Facts): readonly Finding[] {
  const drifts = facts.snapshot.nodes.flatMap((node) => driftOf(node, facts) ?? []);
  const groups = groupBy(drifts, ({ talos, components }) => JSON.stringify([talos, components]));
  return [...groups.values()].map(([first, ...others]) =>
    driftFinding(first, others, facts.matrix),
  );
}

function driftOf(node: Node, { plan, matrix }: Facts): Drift | undefined {
  const { configuration, kubeletVersion } = node;
  if (configuration === undefined) return undefined;
  const running: readonly RunningComponent[] = [
    { name: "kubelet", version: kubeletVersion },
    ...node.components.map(({ name, version }) => ({ name, version })),
  ];
  let unset = running.filter(({ name }) => configuration.images[name] === undefined);
  for (const change of plan.changes) {
    if (unset.length === 0) return undefined;
    if (change.kind === "upgrade-kubernetes") {
      // upgrade-k8s sets every image that is not at the target version (v1.13.9 pkg/cluster/kubernetes/talos_managed.go).
      unset = unset.filter(({ version }) => version === change.to);
    } else if ("image" in change && change.node === node.name) {
      const components = unset.filter(({ version }) => isMovedBy(change, version, matrix));
      if (components.length > 0) return { node, talos: change.to, components };
    }
  }
  return undefined;
}

/** An unknown default counts as a different one. */
function isMovedBy({ from, to }: UpgradeNode, running: Version, matrix: SupportMatrix): boolean {
  return from !== to && defaultKubernetesOf(matrix, to) !== running;
}

function defaultKubernetesOf(matrix: SupportMatrix, talos: Version): Version | undefined {
  const defaults = Object.entries(talosMinorOf(matrix, talos)?.defaultKubernetes ?? {});
  return defaults.find(([range]) => isInRange(talos, range))?.[1];
}

function driftFinding(first: Drift, others: readonly Drift[], matrix: SupportMatrix): Finding {
  const { talos, components } = first;
  const nodes = [first, ...others].map(({ node }) => node);
  const next = defaultKubernetesOf(matrix, talos);
  const effect =
    next === undefined
      ? "its own default version of Kubernetes, which may differ from the running one"
      : `its default, Kubernetes ${next}`;
  const names = listed(nodes.map(({ name }) => name).toSorted(), 10);
  const versions = nodes.map(({ talosVersion }) => talosVersion);
  const addresses = nodes.map(({ address }) => address).toSorted();
  return {
    code: "kubernetes-image-unset",
    severity: "blocker",
    node: others.length === 0 ? first.node.name : undefined,
    message: `The machine configuration of ${names} sets no image for ${listed(
      components.map(({ name }) => name),
      4,
    )}. Talos ${talos} would start ${effect}, without the checks of talosctl upgrade-k8s.`,
    remedy: msg`Set the images that are running now: ${machineConfigCommand("patch", versions, `-n ${addresses.join(",")} -p ${shellQuote(imagePatch(components))}`)}`,
  };
}

const clusterKeys = {
  "kube-apiserver": "apiServer",
  "kube-controller-manager": "controllerManager",
  "kube-scheduler": "scheduler",
} as const;

/** Always for the main document: a component's own document is invalid without an image. */
function imagePatch(components: readonly RunningComponent[]): string {
  const patch: Record<string, object> = {};
  for (const { name, version } of components) {
    const [section, key] = name === "kubelet" ? ["machine", name] : ["cluster", clusterKeys[name]];
    const image = `${defaultRepositories[name]}:v${version}`;
    patch[section] = { ...patch[section], [key]: { image } };
  }
  return JSON.stringify(patch);
}
