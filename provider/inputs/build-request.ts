import { type Fields, textIn } from "../model/fields";
import { expandHome } from "../model/home-directory";
import type { Credential, ImageChoice, NodeOverride, Parallelism, Request } from "../model/request";
import { parseVersion, type Version } from "../model/version";
import type { Arguments } from "./arguments-schema";
import {
  defaultBackupVerification,
  defaultDrain,
  defaultLease,
  defaultTimeouts,
  defaultUpgradeType,
} from "./defaults";
import { isNeeded } from "./requested-versions";

/** The fields that depend on where the program runs. */
type Located = "programDirectory" | "backupDirectory" | "backupStorage";

/** Applies the defaults to valid arguments. Loads no schema, so that the command `path` starts quickly. */
export function buildRequest(data: Arguments): Omit<Request, Located> {
  const upgradeType = data.upgradeType ?? defaultUpgradeType;
  const ignoredVersion = version(
    { both: undefined, os: data.kubernetesVersion, k8s: data.talosVersion }[upgradeType],
  );
  const { beforeRun = [], beforeNode = [], afterNode = [], afterRun = [] } = data.hooks ?? {};
  return {
    upgradeType,
    ...(ignoredVersion && { ignoredVersion }),
    talosVersion: isNeeded("talosVersion", upgradeType) ? version(data.talosVersion) : undefined,
    kubernetesVersion: isNeeded("kubernetesVersion", upgradeType)
      ? version(data.kubernetesVersion)
      : undefined,
    ...credentialsOf(data),
    ...imageChoice(data),
    factory: data.factory,
    nodes: data.nodes === undefined ? undefined : [...new Set(data.nodes)],
    ...(data.nodeSelector && { nodeSelector: data.nodeSelector }),
    ...(data.overrides && { overrides: data.overrides.map(buildOverride) }),
    // Not expanded: the plan includes this path, and must be the same on every machine.
    profile: data.profile,
    profileCommit: data.profileCommit ?? false,
    supportMatrix: data.supportMatrix && expandHome(data.supportMatrix),
    backupVerification: data.backup?.proof ?? defaultBackupVerification,
    ...nodePace(data),
    workerGroups: data.workers?.groups ?? [],
    rebootMode: data.rebootMode ?? "default",
    canaryRebootMode: data.canaryRebootMode ?? data.rebootMode ?? "default",
    ...(data.rebootRequest && { rebootRequest: data.rebootRequest }),
    ...(data.rebootIfStaged && { rebootIfStaged: true }),
    rollbackOnFailure: data.rollbackOnFailure ?? true,
    drain: {
      timeoutMs: data.drain?.timeoutSeconds ?? defaultDrain.timeoutMs,
      waitMs: data.drain?.waitSeconds ?? defaultDrain.waitMs,
      barePods: data.drain?.barePods ?? defaultDrain.barePods,
      localData: data.drain?.localData,
      ...(data.drain?.interrupt && { interrupt: data.drain.interrupt }),
      surge: data.drain?.surge === false ? undefined : (data.drain?.surge ?? defaultDrain.surge),
    },
    unevictedPods: data.drain?.leave,
    kubeletDrains: data.drain?.kubelets ?? "minor",
    taintWaitingNodes: data.drain?.taintWaitingNodes ?? true,
    brokenPods: data.brokenPods,
    varyingResources: data.varyingResources ?? [],
    timeouts: {
      healthMs: data.timeouts?.healthSeconds ?? defaultTimeouts.healthMs,
      backupMs: data.timeouts?.backupSeconds ?? defaultTimeouts.backupMs,
      kubernetesMs: data.timeouts?.kubernetesSeconds ?? defaultTimeouts.kubernetesMs,
      nodeMs: data.timeouts?.nodeSeconds ?? defaultTimeouts.nodeMs,
      verifyMs: data.timeouts?.verifySeconds ?? defaultTimeouts.verifyMs,
      recoveryMs:
        data.timeouts?.recoverySeconds ??
        data.timeouts?.verifySeconds ??
        defaultTimeouts.recoveryMs,
      runMs: data.timeouts?.runSeconds ?? defaultTimeouts.runMs,
    },
    maintenanceWindows: data.maintenanceWindows ?? [],
    finishInWindow: data.finishInWindow ?? false,
    onClosedWindow: data.onClosedWindow ?? "fail",
    lease: {
      namespace: data.lease?.namespace ?? defaultLease.namespace,
      name: data.lease?.name ?? defaultLease.name,
      durationMs: data.lease?.durationSeconds ?? defaultLease.durationMs,
      waitMs: data.lease?.waitSeconds ?? defaultLease.waitMs,
    },
    ...(data.addOns && { addOns: data.addOns }),
    healthChecks: data.healthChecks ?? [],
    hooks: { beforeRun, beforeNode, afterNode, afterRun },
    silences: data.silences,
    storage: data.storage ?? "wait",
    soakMs: data.workers?.soakSeconds ?? 0,
    allow: [...new Map(data.allow?.map((entry) => [entry.text, entry])).values()],
    onUnreachable: data.onUnreachable ?? "fail",
    urn: undefined,
  };
}

/** A pause after each node implies one node at a time. */
function nodePace(data: Arguments): Pick<Request, "workersParallel" | "nodePauseMs"> {
  const { pauseSeconds: nodePauseMs = 0 } = data.drain ?? {};
  return nodePauseMs > 0
    ? { workersParallel: oneAtATime, nodePauseMs }
    : { workersParallel: data.workers?.parallel ?? defaultParallelism(data) };
}

const oneAtATime: Parallelism = { kind: "count", count: 1 };

/** A node hook's command may rely on being the only one. With `storage: off`, no volume's replicas are checked. */
function defaultParallelism({ hooks, storage }: Arguments): Parallelism {
  const nodeHooks = [...(hooks?.beforeNode ?? []), ...(hooks?.afterNode ?? [])];
  if (storage === "off" || nodeHooks.some(({ kind }) => kind === "command")) return oneAtATime;
  return { kind: "percent", percent: 25, isDefault: true };
}

function imageChoice(data: Partial<ImageChoice>): ImageChoice {
  return {
    schematic: data.schematic,
    schematicId: data.schematic?.id ?? data.schematicId,
    installerImage: data.installerImage?.trim(),
  };
}

function buildOverride(data: NonNullable<Arguments["overrides"]>[number]): NodeOverride {
  const { nodes, nodeSelector, talosVersion, rebootMode } = data;
  return {
    nodes,
    nodeSelector,
    talosVersion: version(talosVersion),
    ...imageChoice(data),
    rebootMode,
  };
}

function version(value: unknown): Version | undefined {
  return typeof value === "string" ? parseVersion(value) : undefined;
}

/** The arguments that say how to reach the cluster. */
export function credentialsOf(
  data: Fields,
): Pick<Request, "talosconfig" | "context" | "kubeconfig"> {
  const text = (name: string): string | undefined => textIn(data[name]);
  return {
    talosconfig: credential(text("talosconfig"), text("talosconfigPath") ?? ""),
    context: text("context"),
    kubeconfig: optionalCredential(text("kubeconfig"), text("kubeconfigPath")),
  };
}

function credential(content: string | undefined, path: string): Credential {
  return content === undefined
    ? { kind: "path", path: expandHome(path) }
    : { kind: "content", content };
}

function optionalCredential(
  content: string | undefined,
  path: string | undefined,
): Credential | undefined {
  return content === undefined && path === undefined ? undefined : credential(content, path ?? "");
}
