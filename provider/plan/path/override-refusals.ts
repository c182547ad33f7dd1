import { msg } from "../../errors/message";
import type { Refusal } from "../../model/plan";
import { isInRange } from "../../model/version";
import { forOverride, refuse } from "../refusal";
import { etcdChanges, keepsEtcdCompatible } from "./etcd-moves";
import { hasPath } from "./search";
import { rangeOf, type RequestContext } from "./request-refusals";
import { accepts, type PathRequest, type TalosPoint, versionOverrides } from "./search-space";
import { allowDowngradeLine, describeNodes, nodesAhead } from "./downgrade-advice";

/** `requestRefusals` for the versions of overrides: a downgrade that is not allowed, or an unsupported pair. */
export function overrideRefusals(context: RequestContext): readonly Refusal[] {
  return versionOverrides(context.request).flatMap(({ version, index }) => {
    const to = context.space.talos.get(version);
    const refusals =
      to === undefined ? [] : [...downgrade(to, context), ...unsupported(to, context)];
    return refusals.map((refusal) => forOverride(refusal, index));
  });
}

function downgrade(to: TalosPoint, { request, matrix, start }: RequestContext): Refusal[] {
  const above = start.groups.filter(
    ({ override, talos }) => override === to && talos.rank > to.rank,
  );
  const [newest] = above.map(({ talos }) => talos).toSorted((a, b) => b.rank - a.rank);
  if (newest === undefined) return [];
  const allowed: PathRequest = { ...request, allow: [...request.allow, "downgrade"] };
  const crossesEtcd = !keepsEtcdCompatible(etcdChanges(above, to), start);
  if (request.allow.includes("downgrade") && !crossesEtcd) return [];
  const ahead = nodesAhead(request, to.version);
  const canBeAllowed = hasPath(allowed, matrix);
  const values = {
    to: to.version,
    running: newest.version,
    nodes: describeNodes(
      ahead.filter(({ talos }) => talos === newest.version),
      request,
    ),
    advice: canBeAllowed
      ? msg`To roll back, set: ${allowDowngradeLine(request)}`
      : "Talos goes down only to a version that supports the running Kubernetes, and on a control-plane node never across an etcd minor that every member has reached",
  };
  return [
    refuse({ code: "TALOS_DOWNGRADE", values, ...(canBeAllowed && { hazard: "downgrade" }) }),
  ];
}

function unsupported(to: TalosPoint, { space, start }: RequestContext): Refusal[] {
  const requested = space.requestedKubernetes;
  const kubernetes = (requested ? [requested] : start.kubernetes).find(
    (each) => !accepts(to, each),
  );
  if (kubernetes === undefined) return [];
  const advice =
    "Give the override a talosVersion that supports it, or keep Kubernetes within that range";
  const values = { to: to.version, kubernetes: kubernetes.version, ...rangeOf(to.entry), advice };
  return [refuse({ code: "TALOS_REFUSES_KUBERNETES", values })];
}

/** The refusal for a request that has no path with its overrides, but has one without them. */
export function blockingOverrides(context: RequestContext): Refusal | undefined {
  const { request, matrix } = context;
  const overrides = versionOverrides(request);
  const without = (versions: readonly string[]): PathRequest => ({
    ...request,
    // The nodes of a canary must be able to return to talosVersion.
    allow: [...request.allow, "downgrade"],
    nodes: request.nodes.map((node) =>
      versions.includes(node.override?.version ?? "") ? { ...node, override: undefined } : node,
    ),
  });
  const blocking =
    overrides.find(({ version }) => hasPath(without([version]), matrix)) ??
    (hasPath(without(overrides.map(({ version }) => version)), matrix) ? overrides[0] : undefined);
  if (blocking === undefined) return undefined;
  const { version: to, index } = blocking;
  const edge = matrix.badReleases.find(
    (each) => each.effect === "forbid" && isInRange(to, each.to),
  );
  const harmless = matrix.badReleases.filter((each) => each !== edge);
  const isBad = edge && hasPath(request, { ...matrix, badReleases: harmless });
  const refusal = isBad
    ? refuse({
        code: "TALOS_RELEASE_BAD",
        values: { to, means: edge.problem, remedy: edge.remedy },
      })
    : refuse({ code: "OVERRIDE_UNREACHABLE", values: { to } });
  return forOverride(refusal, index);
}
