import { withoutPublisher } from "../../model/images";
import { apiServerVersionsOf } from "../../model/snapshot";
import { highestVersion, isInRange, isOlder, type Version } from "../../model/version";
import { cachedDocuments } from "../../observe/configuration-reader";
import { imageExtensions } from "../../plan/images/lost-extensions";
import { unlessPortError } from "../../ports";
import { nodeMoves } from "../../preflight/facts";
import {
  type AdvisoryMatch,
  type AdvisoryNode,
  matchAdvisories,
  withAllowedHazards,
} from "../../releases/advisories";
import { talosMinorOf } from "../../releases/matrix";
import type { PreflightRequest } from "../connect/dependencies";
import { allowedHazards } from "../../model/allow";
import { isOnWayOut } from "../../preflight/way-out";
import type { Hop } from "../../model/plan";
import { blockIfAvoidable } from "../../releases/avoidable-advisories";

type Input = Pick<PreflightRequest, "cluster" | "snapshot" | "plan" | "matrix"> &
  Partial<Pick<PreflightRequest, "request" | "unresolved" | "repair">>;

/** The advisories that apply to a plan on a live cluster. Uses the machine configurations that the observation read. */
export async function clusterAdvisories({
  cluster: { talos },
  snapshot,
  plan,
  matrix,
  request,
  unresolved,
  repair,
}: Input): Promise<readonly AdvisoryMatch[]> {
  const finalImages = new Map(nodeMoves(plan).map(({ node, image }) => [node, image]));
  const nodes = snapshot.nodes.map(async (node): Promise<AdvisoryNode> => {
    const { name, role, address, talosVersion } = node;
    const documents = await unlessPortError(cachedDocuments(talos, address));
    const planned = imageExtensions(
      node,
      finalImages.get(name) ?? "",
      request ?? { schematic: undefined },
    );
    const extensions = planned?.map(withoutPublisher) ?? node.extensions.map((each) => each.name);
    return { name, role, address, talosVersion, extensions, documents };
  });
  const advisories = withAllowedHazards(matrix.advisories, request ? allowedHazards(request) : []);
  const begun = begunKubernetes({ snapshot, unresolved });
  const upgrade = {
    hops: plan.hops,
    nodes: await Promise.all(nodes),
    matrix,
    isWayOut: (hop: Hop) =>
      isOnWayOut({ repair, unresolved }, hop) || (hop.kind === "kubernetes" && hop.to === begun),
  };
  return matchAdvisories(advisories, plan.hops, upgrade.nodes, begun)
    .map((match) => blockIfAvoidable(match, upgrade))
    .map((match) => withFixedTalos(match, { snapshot, matrix, request }));
}

/** The version of an unfinished Kubernetes hop. Without a record, as after talosctl, the newest API server has it. */
function begunKubernetes({
  snapshot,
  unresolved,
}: Pick<Input, "snapshot" | "unresolved">): Version | undefined {
  const hop = unresolved?.hopAtStart;
  return hop?.kind === "kubernetes" ? hop.to : highestVersion(apiServerVersionsOf(snapshot));
}

/** Names the newest patch of the cluster's Talos, if that avoids the advisory and `talosVersion` decides on all nodes. */
function withFixedTalos(
  match: AdvisoryMatch,
  { snapshot, matrix, request }: Pick<Input, "snapshot" | "matrix" | "request">,
): AdvisoryMatch {
  const {
    component,
    to,
    talos = match.isAvoidable && component === "talos" ? to : undefined,
  } = match.advisory;
  if (talos === undefined || request === undefined) return match;
  if ((request.overrides ?? request.profile ?? request.nodes ?? request.nodeSelector) !== undefined)
    return match;
  const running = snapshot.nodes.map(({ talosVersion }) => talosVersion);
  const newest = highestVersion([
    ...running,
    ...(request.talosVersion ? [request.talosVersion] : []),
  ]);
  const latest = newest && talosMinorOf(matrix, newest)?.latest;
  const isFix = newest && latest && isOlder(newest, latest) && !isInRange(latest, talos);
  return isFix ? { ...match, fixedTalos: latest } : match;
}
