import { withoutPublisher } from "../../model/images";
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
import type { PreflightRequest } from "../dependencies";

type Input = Pick<PreflightRequest, "cluster" | "snapshot" | "plan" | "matrix"> &
  Partial<Pick<PreflightRequest, "request">>;

/** The advisories that apply to a plan on a live cluster. Uses the machine configurations that the observation read. */
export async function clusterAdvisories({
  cluster: { talos },
  snapshot,
  plan,
  matrix,
  request,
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
  const advisories = withAllowedHazards(matrix.advisories, request?.allow ?? []);
  return matchAdvisories(advisories, plan.hops, await Promise.all(nodes));
}
