import * as pulumi from "@pulumi/pulumi";
import {
  type FallbackState,
  type Gate,
  type LastUpgrade,
  type NodeState,
  programError,
  TalosClusterVersion,
  type TalosClusterVersionArgs,
  type TalosctlState,
  type UpgradeReport,
  type VersionHistory,
} from "../provider";
import { outputAt, parseOutputPath } from "../provider/model/output-path";

/** The arguments of TalosClusterVersion, and optionally the stack that provisioned the cluster. */
export interface ClusterUpgradeArgs extends TalosClusterVersionArgs {
  /**
   * Name of the stack that provisioned the cluster: `organization/project/stack`. Its outputs provide the talosconfig
   * and kubeconfig, unless they are set as arguments. If the cluster rejects that kubeconfig, the one from Talos is used
   * with a warning. Default: none.
   */
  clusterStack?: pulumi.Input<string>;
  /** Names of the outputs of `clusterStack`, if they differ from the defaults. Each may be a path into a nested output, such as `talos.client.config`. */
  clusterStackOutputs?: ClusterStackOutputs;
}

/**
 * Upgrades one cluster to the requested versions. Credentials come from the arguments, or from the stack that
 * provisioned the cluster. The preview of an upgrade warns if that stack declares older versions.
 */
export class ClusterUpgrade extends pulumi.ComponentResource {
  /**
   * The plugin's component has a type of its own.
   *
   * @internal
   */
  static readonly componentType: string = "talos:index:ClusterUpgrade";

  /** The resource that performs the upgrade. */
  public readonly cluster: TalosClusterVersion;
  /** Lowest Talos version that a node runs. */
  public readonly talosVersion: pulumi.Output<string>;
  /** Lowest Kubernetes version that a component or kubelet runs. */
  public readonly kubernetesVersion: pulumi.Output<string>;
  /** Every node as last observed; unknown in the preview of a change. */
  public readonly nodes: pulumi.Output<NodeState[]>;
  /** Pending steps; empty when nothing is pending. */
  public readonly plan: pulumi.Output<string[]>;
  /** The last run that changed the cluster; null before the first. */
  public readonly lastUpgrade: pulumi.Output<LastUpgrade | null>;
  /** Nodes that did not come back with their new image and are not retried. */
  public readonly fallbacks: pulumi.Output<FallbackState[]>;
  /** Whether `after`, a pause or a maintenance window made the last `pulumi up` wait, and why. Its `state` is `open` if not. */
  public readonly gate: pulumi.Output<Gate>;
  /** Step-by-step report of the last upgrade; undefined before the first. */
  public readonly report: pulumi.Output<UpgradeReport | undefined>;
  /** Since when the cluster has run its versions, its outages and rejected versions, and how its last run ended. */
  public readonly versionHistory: pulumi.Output<VersionHistory | undefined>;
  /** The talosctl in use; null if none has been needed yet. */
  public readonly talosctl: pulumi.Output<TalosctlState | null>;
  /** UID of the kube-system namespace, which identifies the cluster. */
  public readonly clusterUid: pulumi.Output<string>;

  constructor(name: string, args: ClusterUpgradeArgs, opts?: pulumi.ComponentResourceOptions) {
    super(new.target.componentType, name, {}, opts);
    const { clusterStack, clusterStackOutputs, ...request } = args;
    const reference =
      clusterStack === undefined
        ? undefined
        : new pulumi.StackReference(`${name}-cluster`, { name: clusterStack }, { parent: this });
    const provisioned = reference && readClusterStack(reference, clusterStackOutputs ?? {});
    const access =
      provisioned === undefined
        ? {}
        : { ...accessFrom(provisioned, request), __clusterStack: provisioned.declared };
    this.cluster = new TalosClusterVersion(name, { ...request, ...access }, { parent: this });
    this.talosVersion = this.cluster.talosVersion;
    this.kubernetesVersion = this.cluster.kubernetesVersion;
    this.nodes = this.cluster.nodes;
    this.plan = this.cluster.plan;
    this.lastUpgrade = this.cluster.lastUpgrade;
    this.fallbacks = this.cluster.fallbacks;
    this.gate = gateOf(this.cluster);
    this.report = this.cluster.report;
    this.versionHistory = this.cluster.versionHistory;
    this.talosctl = this.cluster.talosctl;
    this.clusterUid = this.cluster.clusterUid;
    // Not registered as outputs: after an upgrade they would differ from a saved plan (`pulumi up --plan`).
    this.registerOutputs({});
  }
}

/**
 * An absent output is unknown in a preview, which would show as a change each time. With nothing pending it therefore
 * counts as open. A stored one is known: a pause closes the gate even then.
 */
function gateOf({ plan, gate }: TalosClusterVersion): pulumi.Output<Gate> {
  const open: Gate = { state: "open", opensAt: null, waitingFor: [] };
  // Not in the SDK's declarations (pulumi v3.259.0 sdk/nodejs/output.ts).
  const { isKnown } = gate as unknown as { readonly isKnown: Promise<boolean> };
  return pulumi
    .all([plan, isKnown])
    .apply(([lines, isStored]) =>
      lines.length === 0 && !isStored
        ? pulumi.output(open)
        : gate.apply((stored) => stored ?? open),
    );
}

type CredentialName = "talosconfig" | "kubeconfig";

interface Access {
  talosconfig?: pulumi.Output<string>;
  kubeconfig?: pulumi.Output<string | undefined>;
  /** Lets the provider name the stack in its advice, and replace a kubeconfig that the user never chose. */
  readonly __credentialSources: Partial<Record<CredentialName, object>>;
}

/** The credentials that the arguments lack, from the provisioning stack. */
function accessFrom(
  { talosconfig, kubeconfig, source }: ProvisionedCluster,
  request: TalosClusterVersionArgs,
): Access {
  const needsTalosconfig =
    request.talosconfig === undefined &&
    request.talosconfigPath === undefined &&
    request.clientConfiguration === undefined;
  const needsKubeconfig = request.kubeconfig === undefined && request.kubeconfigPath === undefined;
  const access: Access = { __credentialSources: {} };
  if (needsTalosconfig) {
    access.talosconfig = talosconfig();
    access.__credentialSources.talosconfig = source("talosconfig");
  }
  if (needsKubeconfig) {
    access.kubeconfig = kubeconfig();
    access.__credentialSources.kubeconfig = source("kubeconfig");
  }
  return access;
}

/** Names of the outputs of the stack that provisioned the cluster. */
export interface ClusterStackOutputs {
  /** Content of the talosconfig. Default `talosconfig`. */
  talosconfig?: string;
  /** Content of a kubeconfig; optional. Default `kubeconfig`. */
  kubeconfig?: string;
  /** Talos version that the stack declares; optional. Default `talosVersion`. */
  talosVersion?: string;
  /** Kubernetes version that the stack declares; optional. Default `kubernetesVersion`. */
  kubernetesVersion?: string;
}

/** The versions that a stack declares; undefined if it has no such output. */
interface DeclaredVersions {
  readonly stack: string;
  readonly talosVersion: string | undefined;
  readonly kubernetesVersion: string | undefined;
}

interface ProvisionedCluster {
  /** Secret. Fails the program when the stack has no such output. */
  readonly talosconfig: () => pulumi.Output<string>;
  /** Secret. Resolves to undefined when the stack has no such output. */
  readonly kubeconfig: () => pulumi.Output<string | undefined>;
  /** The provider's `CredentialSource`. */
  readonly source: (name: CredentialName) => object;
  readonly declared: pulumi.Output<DeclaredVersions>;
}

export function readClusterStack(
  stack: pulumi.StackReference,
  names: ClusterStackOutputs,
): ProvisionedCluster {
  // The plugin may receive the names as outputs.
  const pathOf = (name: keyof ClusterStackOutputs) =>
    pulumi.output(names).apply((paths) => paths[name] ?? name);
  const read = (name: keyof ClusterStackOutputs) =>
    pathOf(name).apply((path) => readText(stack, path));
  return {
    talosconfig: () => requireTalosconfig(stack, read("talosconfig"), pathOf("talosconfig")),
    kubeconfig: () => pulumi.secret(read("kubeconfig")),
    source: (name) => ({ kind: "stack", stack: stack.name, output: pathOf(name) }),
    declared: pulumi.output({
      stack: stack.name,
      talosVersion: read("talosVersion"),
      kubernetesVersion: read("kubernetesVersion"),
    }),
  };
}

function requireTalosconfig(
  stack: pulumi.StackReference,
  content: pulumi.Output<string | undefined>,
  path: pulumi.Output<string>,
): pulumi.Output<string> {
  return pulumi.all([pulumi.secret(content), stack.name, path]).apply(([text, name, output]) => {
    if (text !== undefined) return text;
    throw programError(
      `The stack ${name} has no output "${output}" with a talosconfig. Export it there as a secret, or name the right output in clusterStackOutputs.talosconfig.`,
    );
  });
}

/** Reads only the output that the path starts with, so that the result is secret only if that one is. */
function readText(stack: pulumi.StackReference, path: string): pulumi.Output<string | undefined> {
  const [first = path] = parseOutputPath(path);
  const outputs = pulumi.all({ [path]: stack.getOutput(path), [first]: stack.getOutput(first) });
  return outputs.apply((values) => {
    const value = outputAt(values, path);
    return typeof value === "string" ? value : undefined;
  });
}
