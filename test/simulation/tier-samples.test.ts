// The first seeds of each series that otherwise only `npm run test:all` runs.
import assert from "node:assert/strict";
import { scoreSeeds } from "./bad-changes/promises/report";
import { type Aim, aims, runAimed, upgrades } from "./connection/aimed";
import { upgradeWithDroppedCalls } from "./connection/dropped-calls";
import { runKubeletSeed } from "./kubelets/run-seed";
import { tallySeeds } from "./reference-clusters/tally";
import { scoreUntidySeeds } from "./reference-clusters/untidy/score";

describe("a sample of the long simulations", () => {
  for (const option of ["condition", "lag", "even-guilt"] as const)
    it(`npm run simulate -- --promises 3 --with ${option}`, async () => {
      const lines: string[] = [];
      const areKept = await scoreSeeds([1, 2, 3], (line) => lines.push(line), {
        options: [option],
      });
      assert.ok(areKept, lines.join("\n"));
    });

  for (const options of [[], ["condition"], ["lag"]] as const)
    it(["npm run simulate -- --untidy 3", ...options].join(" --with "), async () => {
      const lines: string[] = [];
      const failing = await scoreUntidySeeds(1, 3, (line) => lines.push(line), { options });
      assert.deepEqual(failing, [], lines.join("\n"));
    });

  it("npm run simulate -- --reference 2", async () => {
    const { stoppedHalfWay, otherFailures } = await tallySeeds(1, 2);
    assert.deepEqual([...stoppedHalfWay, ...otherFailures], []);
  });

  for (const seed of [1, 2, 3]) {
    it(`a guilty or an innocent kubelet, seed ${seed}`, () => runKubeletSeed(seed));
    it(`dropped calls, seed ${seed}`, async () => {
      assert.equal((await upgradeWithDroppedCalls(seed)).code, "done");
    });
  }

  const [upgrade = ""] = Object.keys(upgrades);
  const [aim] = Object.keys(aims) as [Aim];
  it(`a connection that fails at every moment: ${upgrade}, ${aim}`, async () => {
    assert.deepEqual(await runAimed(upgrade, aim), await runAimed(upgrade, undefined));
  });
});
