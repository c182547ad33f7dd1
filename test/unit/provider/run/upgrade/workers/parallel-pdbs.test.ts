import assert from "node:assert/strict";
import type { PdbFacts } from "../../../../../../provider/ports";
import { parallelPdbObstacle } from "../../../../../../provider/run/upgrade/workers/parallel-pdbs";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { buildPdbFacts, buildPodFacts } from "../../pods";

describe("parallelPdbObstacle", () => {
  function check(
    pods: readonly PodFacts[],
    pdbs: readonly PdbFacts[],
  ): Promise<string | undefined> {
    const kubernetes = {
      podsOnNode: (node: string) => Promise.resolve(pods.filter((pod) => pod.node === node)),
      pdbs: () => Promise.resolve(pdbs),
    };
    return parallelPdbObstacle(kubernetes, "w-1", ["w-2"]);
  }

  const here = buildPodFacts({ node: "w-1" });
  const there = buildPodFacts({ node: "w-2", name: "web-2" });
  const generous = buildPdbFacts({ disruptionsAllowed: 1 });

  it("is undefined if no PDB covers the node's pods", async () => {
    assert.equal(await check([], [buildPdbFacts()]), undefined);
    assert.equal(await check([here], []), undefined);
    assert.equal(await check([{ ...here, name: "free" }], [buildPdbFacts()]), undefined);
  });

  it("is undefined if the PDB allows a disruption and no running drain needs it", async () => {
    assert.equal(await check([here], [generous]), undefined);
    assert.equal(await check([here, { ...there, node: "w-3" }], [generous]), undefined);
  });

  it("names a PDB that allows no disruption", async () => {
    assert.match(
      (await check([here], [buildPdbFacts()])) ?? "",
      /PodDisruptionBudget default\/web allows no disruption/,
    );
  });

  it("names a running drain that needs the same PDB", async () => {
    assert.match(
      (await check([here, there], [generous])) ?? "",
      /PodDisruptionBudget default\/web are still leaving w-2/,
    );
  });
});
