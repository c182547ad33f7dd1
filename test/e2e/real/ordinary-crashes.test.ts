import assert from "node:assert/strict";
import { installServices } from "../../bench/requests/install-services";
import { readNodeNames } from "./node-addresses";
import { succeed } from "../../integration/engine/support/engine";
import { readKubelets } from "./bad-kubelets";
import { type Kubectl, useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";
import { underTraffic } from "./under-traffic";
import { kubernetesReleases, shellImage } from "./defaults";

const talos = "1.13.4";

const listen = "socat TCP-LISTEN:5432,fork,reuseaddr /dev/null";
const connect = "timeout 5 socat /dev/null TCP:$DATABASE_SERVICE_HOST:5432";
const client = `${connect} || exit 1; ${listen} & while ${connect}; do sleep 3; done; exit 1`;

/** The database needs 45 s to start, and its clients exit while it is down. The controller exits when its API server restarts. */
const workloads = [
  { kind: "StatefulSet", name: "database", script: `sleep 45; exec ${listen}` },
  { kind: "Deployment", name: "wiki", script: client },
  { kind: "Deployment", name: "photos", script: client },
  {
    kind: "Deployment",
    name: "controller",
    script: `${listen} & kubectl get configmaps --watch; exit 1`,
  },
];

async function installWorkloads(kubectl: Kubectl): Promise<void> {
  await kubectl("create service clusterip database --tcp 5432");
  await kubectl("create rolebinding view --clusterrole view --serviceaccount default:default");
  for (const { kind, name, script } of workloads) {
    const labels = { app: name };
    const container = {
      name,
      image: shellImage,
      command: ["bash", "-c", script],
      readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 3, timeoutSeconds: 5 },
    };
    const pod = { terminationGracePeriodSeconds: 1, containers: [container] };
    const template = { metadata: { labels }, spec: pod };
    const spec = { replicas: 1, selector: { matchLabels: labels }, template };
    await kubectl("apply -f -", [{ apiVersion: "apps/v1", kind, metadata: { name }, spec }]);
    await kubectl(`rollout status ${kind}/${name} --timeout 4m`);
  }
}

describe("workloads that crash during any upgrade of real Talos nodes, and recover by themselves", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    "--nodes",
    "3+1",
    "--talos",
    `1.13.0,${talos}`,
    "--kubernetes",
    kubernetesReleases.running,
    "--traffic",
  );

  it("neither stop a healthy release nor roll it back", async () => {
    const { nodes, upgrades } = real();
    const kubectl = await upgrades.inNamespace("default");
    await installServices(real());
    await installWorkloads(kubectl);
    const [kubernetes = ""] = (await readKubelets(kubectl)).values();

    upgrades.request({ talos, kubernetes });
    await underTraffic(nodes, async () => succeed(await upgrades.up().ended));

    const rows = (await kubectl("get nodes --no-headers --output wide")).trim().split("\n");
    assert.equal(rows.length, readNodeNames(real().nodes.directory).length);
    for (const row of rows) assert.ok(/ Ready /.test(row) && row.includes(`v${talos}`), row);
    assert.match(await kubectl("get pods --selector app=wiki --no-headers"), / 1\/1 /);
  });
});
