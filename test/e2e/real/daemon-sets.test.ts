import assert from "node:assert/strict";
import { succeed } from "../../integration/engine/support/engine";
import { type Kubectl, until, useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";

const worker = "worker-1";

describe("a DaemonSet whose controller is in backoff on a real Talos node", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "1+1", "--talos", "1.13.0,1.13.4");

  it("does not cause a rollback", async () => {
    const { upgrades } = real();
    const kubectl = await upgrades.inNamespace("kube-system");
    // The delay starts at 1 s and doubles, so it ends at 256 s.
    for (let failures = 0; failures < 9; failures += 1) await replaceProxy(kubectl);
    upgrades.request(
      { talos: "1.13.4", kubernetes: "1.35.0" },
      { nodes: [worker], timeouts: { verifySeconds: 120 } },
    );
    assert.match(succeed(await upgrades.up().ended).output, /removing the failed pod kube-proxy/);
    assert.match(await kubectl(`get node ${worker} --output wide`), / Ready .*v1\.13\.4/);
  });
});

/** Fails the worker's kube-proxy pod, as a shutdown does, and waits for its replacement. */
async function replaceProxy(kubectl: Kubectl): Promise<void> {
  const fields = `spec.nodeName=${worker},status.phase=Running`;
  const query = `get pods --selector k8s-app=kube-proxy --field-selector ${fields} --output name`;
  const runningPod = async () => (await kubectl(query)).trim();
  const pod = await runningPod();
  await until(`a replacement of ${pod}`, async () => {
    const running = await runningPod();
    if (running !== pod) return running !== "";
    // The kubelet restores the status, so the patch is repeated until the controller's delay has ended.
    await kubectl(`patch ${pod} --subresource status --patch {"status":{"phase":"Failed"}}`);
    return false;
  });
}
