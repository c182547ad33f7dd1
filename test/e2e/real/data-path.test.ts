import assert from "node:assert/strict";
import { fail } from "../../integration/engine/support/engine";
import { badVersion, losesDns, losesOtherPods } from "./bad-releases";
import { kubernetesReleases } from "./defaults";
import { assertVersions, countReboots } from "./live-state";
import { longestMs } from "./real-cluster";
import { underTraffic, useNodesWithServices } from "./under-traffic";
import { readVerdict } from "./verdict";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const wanted = { ...running, talos: badVersion };

describe("a Talos with a fault that only the pods of real nodes see, with the default settings", function () {
  this.timeout(longestMs);
  let repair: (() => Promise<unknown>) | undefined;

  afterEach(() => repair?.());

  for (const [title, badRelease] of [
    ["pods lose DNS", losesDns],
    ["pods lose the pods of other nodes", losesOtherPods],
  ] as const)
    describe(title, () => {
      const real = useNodesWithServices("3+1", running, wanted);

      it("reaches one node, is rolled back, and leaves every service working", async () => {
        const { nodes, upgrades } = real();
        const kubectl = await upgrades.inNamespace("default");
        repair = await badRelease(real());
        upgrades.request(wanted);

        const { result } = await underTraffic(nodes, () => upgrades.up().ended);
        assert.match(fail(result), /Code: ROLLED_BACK/);
        assert.deepEqual((await countReboots(nodes)).toSorted(), [0, 0, 0, 2]);
        await assertVersions(kubectl, running);
        assert.deepEqual((await readVerdict(kubectl)).named, ["Talos"]);
      });
    });
});
