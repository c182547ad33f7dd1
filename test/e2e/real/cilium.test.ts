import assert from "node:assert/strict";
import { installServices } from "../../bench/requests/install-services";
import { succeed } from "../../integration/engine/support/engine";
import { useRealNodes } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import { assertVersions } from "./live-state";
import { longestMs } from "./real-cluster";
import { underTraffic } from "./under-traffic";

const wanted = { talos: "1.13.4", kubernetes: kubernetesReleases.nextPatch };

const app = (name: string) => ({ matchLabels: { app: name } });
const dns = {
  matchLabels: { "k8s-app": "kube-dns", "io.kubernetes.pod.namespace": "kube-system" },
};

const policies = [
  {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: "default-deny" },
    spec: { podSelector: {}, policyTypes: ["Ingress", "Egress"] },
  },
  {
    apiVersion: "cilium.io/v2",
    kind: "CiliumNetworkPolicy",
    metadata: { name: "services" },
    specs: [
      { endpointSelector: {}, ingress: [{ fromEntities: ["world"] }] },
      { endpointSelector: app("trio"), ingress: [{ fromEndpoints: [app("front")] }] },
      { endpointSelector: app("front"), egress: [{ toEndpoints: [app("trio"), dns] }] },
      { endpointSelector: app("operator"), egress: [{ toEntities: ["kube-apiserver"] }] },
    ],
  },
];

describe("real Talos nodes with Cilium, no kube-proxy, and a default-deny policy", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "3+1", "--cilium", "--talos", `1.13.0,${wanted.talos}`],
    ...["--kubernetes", `${kubernetesReleases.running},${wanted.kubernetes}`],
  );

  it("take both versions with the surge, and lose requests only in handovers and kubelet restarts", async () => {
    const { nodes, upgrades } = real();
    const kubectl = await upgrades.inNamespace("default");
    await kubectl("apply -f -", policies);
    await installServices(real());
    // The policy is enforced: the API server cannot reach a pod on the worker.
    const pod = await kubectl(
      "get pods --selector app=daemon --field-selector spec.nodeName=worker-1 --output jsonpath={.items[0].metadata.name}",
    );
    await assert.rejects(
      kubectl(`get --request-timeout 5s --raw /api/v1/namespaces/default/pods/${pod}:8080/proxy/`),
      /Timeout|deadline/,
    );

    upgrades.request(wanted);
    const run = await underTraffic(nodes, () => upgrades.up().ended);
    succeed(run.result);
    await assertVersions(kubectl, wanted);
    assert.equal(run.failedRequests, run.lostInHandovers + run.lostInKubeletRestarts);
  });
});
