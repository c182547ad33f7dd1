import assert from "node:assert/strict";
import { installOperator } from "../../bench/requests/install-services";
import { succeed } from "../../integration/engine/support/engine";
import type { Versions } from "../accept/evaluate";
import { type Kubectl, useRealNodes } from "./checked-upgrades";
import { kubernetesReleases, shellImage } from "./defaults";
import { assertVersions } from "./live-state";
import { longestMs } from "./real-cluster";

const { running, nextPatch } = kubernetesReleases;
const [talos, nextTalos] = ["1.13.0", "1.13.4"];

describe("a single real Talos node with CoreDNS and Flannel", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "1+0", "--traffic", "--talos", `${talos},${nextTalos}`],
    ...["--kubernetes", `${running},${nextPatch}`],
  );
  let kubectl: Kubectl;

  before(async () => {
    const { nodes, upgrades } = real();
    const flags = [
      "--mode=no-reboot",
      '--patch={"cluster":{"allowSchedulingOnControlPlanes":true}}',
    ];
    await upgrades.talosctl(nodes.controlPlanes, "patch", "machineconfig", ...flags);
    await installOperator(real());
    kubectl = await upgrades.inNamespace("default");
  });

  async function upgrade(wanted: Versions): Promise<void> {
    const { upgrades } = real();
    upgrades.request(wanted, {
      allow: ["control-plane-downtime", `downgrade@${wanted.talos}`],
    });
    succeed(await upgrades.up().ended);
    await assertVersions(kubectl, wanted);
  }

  it("takes three Kubernetes patches in a row, although its operator exits in each", async () => {
    for (const kubernetes of [nextPatch, running, nextPatch]) await upgrade({ talos, kubernetes });
    const restarts = await kubectl(
      "get pods --selector app=operator --output jsonpath={..restartCount}",
    );
    assert.ok(Number(restarts) >= 3, restarts);
  });

  it("removes the pods that its reboot has terminated, except those of Jobs", async () => {
    await kubectl("create deployment web --replicas 2 --image registry.k8s.io/web:1");
    await kubectl(`create job finished --image ${shellImage} -- true`);
    await kubectl("rollout status deployment/web");
    await kubectl("wait job/finished --for condition=Complete --timeout 2m");
    await upgrade({ talos: nextTalos, kubernetes: nextPatch });
    const owners = await kubectl(
      "get pods --all-namespaces --field-selector status.phase!=Running --output jsonpath={..ownerReferences[*].name}",
    );
    assert.equal(owners, "finished");
  });
});
