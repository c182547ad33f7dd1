import { chain, configSetCommand } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import {
  accepts,
  type ClusterState,
  type SearchSpace,
  type KubernetesPoint,
  type PathRequest,
  type TalosPoint,
} from "./search-space";
import { highestVersion } from "../../model/version";
import type { SupportMatrix, TalosMinor } from "../../model/releases";
import type { Refusal } from "../../model/plan";
import { hasPath } from "./search";
import { refuse } from "../refusal";
import { adviceFor, formatPair } from "./nearest-pair";
import {
  allowDowngradeLine,
  describeNodes,
  downgradeBothAdvice,
  unlessFailed,
  keepKubernetesAdvice,
  keepTalosAdvice,
  nodesAhead,
} from "./downgrade-advice";
import { type Alternative, alternativeForKubernetes, alternativeForTalos } from "./alternatives";

/** A request with its search space and start state. */
export interface RequestContext {
  readonly request: PathRequest;
  readonly matrix: SupportMatrix;
  readonly space: SearchSpace;
  readonly start: ClusterState;
}

/** Refusals that do not depend on the path: the request is a downgrade, or its versions are incompatible. */
export function requestRefusals(context: RequestContext): readonly Refusal[] {
  return [...downgradeRefusals(context), ...incompatibleVersions(context)];
}

/** A commit that has raised both versions is reverted as a whole, so it gets one refusal with one remedy. */
function downgradeRefusals(context: RequestContext): readonly Refusal[] {
  const { request, matrix, start } = context;
  const [talos] = talosDowngrade(context);
  const [kubernetes] = kubernetesDowngrade(context);
  const ahead = describeNodesAhead(request);
  const running = start.kubernetes.at(-1)?.version;
  if (!talos?.hazard || !kubernetes || !ahead || !running)
    return [talos, kubernetes].filter((refusal) => refusal !== undefined);
  const values = {
    ...ahead,
    also: `kubernetesVersion ${request.kubernetes ?? ""} is older than ${running} too.`,
    instead: msg`If the request is out of date, request the running versions or newer ones. ${downgradeBothAdvice(request, running)}`,
  };
  const { nearest } = adviceFor(request, matrix, "");
  return [refuse({ code: "TALOS_DOWNGRADE", values, hazard: kubernetes.hazard, nearest })];
}

/** The nodes without an override that run a newer Talos than requested, for the message. Undefined if there are none. */
export function describeNodesAhead(
  request: PathRequest,
): Readonly<Record<"to" | "running" | "nodes", string>> | undefined {
  const ahead = nodesAhead(request);
  const running = highestVersion(ahead.map(({ talos }) => talos));
  if (running === undefined || request.talos === undefined) return undefined;
  const newest = ahead.filter(({ talos }) => talos === running);
  return { to: request.talos, running, nodes: describeNodes(newest, request) };
}

function talosDowngrade(context: RequestContext): Refusal[] {
  const { request, matrix } = context;
  const ahead = describeNodesAhead(request);
  if (ahead === undefined || request.allow.includes("downgrade")) return [];
  // A Kubernetes downgrade has its own refusal and must not affect the advice for Talos.
  const kubernetes = kubernetesDowngrade(context).length === 0 ? request.kubernetes : undefined;
  const allowed: PathRequest = { ...request, kubernetes, allow: [...request.allow, "downgrade"] };
  const canBeAllowed = hasPath(allowed, matrix);
  const advice = canBeAllowed
    ? msg`To downgrade anyway, set: ${allowDowngradeLine(request)}`
    : "allow cannot permit this downgrade: Talos goes down one minor at a time, on the control plane never across an etcd minor that every member has reached, and only if it supports the running Kubernetes";
  return [
    refuse({
      code: "TALOS_DOWNGRADE",
      values: {
        ...ahead,
        advice,
        keep: keepTalosAdvice({ ...request, kubernetes }, matrix),
        ...unlessFailed(request, ahead.running, advice),
      },
      hazard: canBeAllowed ? "downgrade" : undefined,
      nearest: adviceFor(request, matrix, "").nearest,
    }),
  ];
}

function kubernetesDowngrade({ request, matrix, space, start }: RequestContext): Refusal[] {
  const requested = space.requestedKubernetes;
  const highest = start.kubernetes.at(-1);
  if (requested === undefined || highest === undefined || highest.rank <= requested.rank) return [];
  const ahead = request.nodes.filter(({ kubernetes }) => kubernetes.includes(highest.version));
  const nodes =
    ahead.length === request.nodes.length ? "the cluster" : describeNodes(ahead, request);
  const isPatch = highest.minor === requested.minor;
  if (request.abandonsMinor === true) return [];
  if (isPatch && request.allow.includes("downgrade")) return [];
  const advice = isPatch
    ? msg`To downgrade within the minor anyway, set: ${allowDowngradeLine(request)}`
    : "Kubernetes cannot be downgraded to an earlier minor version, regardless of allow";
  return [
    refuse({
      code: "KUBERNETES_DOWNGRADE",
      values: {
        to: requested.version,
        running: highest.version,
        nodes,
        advice,
        keep: keepKubernetesAdvice(request),
        ...unlessFailed(request, highest.version, advice),
      },
      hazard: isPatch ? "downgrade" : undefined,
      nearest: adviceFor(request, matrix, "").nearest,
    }),
  ];
}

/** Reports at most one incompatibility: the final version pair is the clearest to explain. */
function incompatibleVersions(context: RequestContext): Refusal[] {
  const { space, start } = context;
  const unchanged = start.groups
    .filter(({ isRequested }) => space.requestedTalos === undefined || !isRequested)
    .map(({ talos }) => talos);
  const kubernetes =
    space.requestedKubernetes === undefined ? start.kubernetes : [space.requestedKubernetes];
  for (const version of kubernetes) {
    const refusing = unchanged.find((talos) => !accepts(talos, version));
    if (space.requestedTalos !== undefined && !accepts(space.requestedTalos, version))
      return [refuseTalos(space.requestedTalos, version, context)];
    if (refusing !== undefined && space.requestedKubernetes !== undefined)
      return [refuseKubernetes(refusing, version, context)];
  }
  return [];
}

function refuseTalos(
  to: TalosPoint,
  kubernetes: KubernetesPoint,
  context: RequestContext,
): Refusal {
  const { request, matrix } = context;
  const { text, nearest } = adviceFor(request, matrix, "Set a talosVersion that supports it");
  const advice = withAlternative(
    text,
    alternativeForTalos({ talos: to, kubernetes }, context, nearest),
  );
  const values = { to: to.version, kubernetes: kubernetes.version, ...rangeOf(to.entry), advice };
  return refuse({ code: "TALOS_REFUSES_KUBERNETES", values, nearest });
}

function refuseKubernetes(
  talos: TalosPoint,
  to: KubernetesPoint,
  context: RequestContext,
): Refusal {
  const { request, matrix } = context;
  const { text, nearest } = adviceFor(request, matrix, "Set a kubernetesVersion in that range");
  const advice = withAlternative(
    text,
    alternativeForKubernetes({ talos, kubernetes: to }, context),
  );
  const stays =
    request.talos === undefined
      ? 'upgradeType "k8s" does not change Talos'
      : "Nodes that are locked, or that nodes or nodeSelector excludes, keep their Talos version";
  const values = { talos: talos.version, to: to.version, ...rangeOf(talos.entry), stays, advice };
  return refuse({ code: "KUBERNETES_UNSUPPORTED", values, nearest });
}

function withAlternative(advice: Message, alternative: Alternative | undefined): Message {
  if (alternative === undefined) return advice;
  if (alternative.kind === "upgrade-both") {
    const { added, pair } = alternative;
    const setting = formatPair(pair, {
      talos: undefined,
      kubernetes: undefined,
      [added]: pair[added],
    });
    const commands = [
      configSetCommand("upgradeType", "both"),
      configSetCommand(`${added}Version`, pair[added]),
    ];
    return msg`${advice}. Or set upgradeType: "both" and ${setting} with ${chain(commands)}`;
  }
  const { kubernetesMinor, talosMinor, stable } = alternative;
  const needs = msg`${advice}. Kubernetes ${kubernetesMinor} needs Talos ${talosMinor}`;
  if (stable === undefined) return msg`${needs}, which has no stable release`;
  return stable.hasPath
    ? msg`${needs}: ${configSetCommand("talosVersion", stable.version)}`
    : needs;
}

export function rangeOf({ kubernetes: { from, to } }: TalosMinor) {
  return { lowest: `1.${String(from)}`, highest: `1.${String(to)}` };
}
