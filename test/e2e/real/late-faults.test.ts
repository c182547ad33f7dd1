import assert from "node:assert/strict";
import { fail } from "../../integration/engine/support/engine";
import { badVersion, lateExitOn, nodesOnBadVersion } from "./bad-releases";
import { kubernetesReleases } from "./defaults";
import { longestMs } from "./real-cluster";
import { underTraffic, useNodesWithServices } from "./under-traffic";
import { readVerdict } from "./verdict";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const wanted = { ...running, talos: badVersion };
const lastNode = "worker-1";

describe("a pinned application that exits a minute after each start on the last real node's new Talos", function () {
  this.timeout(longestMs);
  const real = useNodesWithServices("3+1", running, wanted);

  it("rolls that node back, and no later job succeeds", async () => {
    const { nodes, upgrades } = real();
    const kubectl = await upgrades.inNamespace("kube-system");
    await lateExitOn(lastNode)(real());
    upgrades.request(wanted);

    const { result } = await underTraffic(nodes, () => upgrades.up().ended);
    assert.match(fail(result), /Code: ROLLED_BACK/);
    assert.ok(!(await nodesOnBadVersion(nodes.directory)).includes(lastNode));

    await upgrades.assertHeldAfterSecondTry();
    assert.deepEqual((await readVerdict(kubectl)).held, ["Talos"]);
    assert.ok(!(await nodesOnBadVersion(nodes.directory)).includes(lastNode));
    await kubectl("rollout status deployment/files --timeout 10s");
  });
});
