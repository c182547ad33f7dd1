import { seenDocuments } from "../../observe/configuration-reader";
import { PortError } from "../../ports";
import { type AdvisoryMatch, type AdvisoryNode, matchAdvisories } from "../../releases/advisories";
import type { Rehearsal } from "../joints";

/** The advisories that apply to a plan on a live cluster. Uses the machine configurations that the observation read. */
export async function clusterAdvisories({
  cluster: { talos },
  snapshot,
  plan,
  matrix,
}: Pick<Rehearsal, "cluster" | "snapshot" | "plan" | "matrix">): Promise<readonly AdvisoryMatch[]> {
  const nodes = snapshot.nodes.map(
    async ({ name, role, address, extensions }): Promise<AdvisoryNode> => {
      const documents = await seenDocuments(talos, address).catch((error: unknown) => {
        if (error instanceof PortError) return undefined;
        throw error;
      });
      return { name, role, extensions: extensions.map((each) => each.name), documents };
    },
  );
  return matchAdvisories(matrix.advisories, plan.hops, await Promise.all(nodes));
}
