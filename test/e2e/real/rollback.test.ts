import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { fail, succeed } from "../../integration/engine/support/engine";
import { useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";

const running = { talos: "1.13.0", kubernetes: "1.35.0" };
const secret = "a-value-that-is-never-printed";

const labels = { app: "plugin" };
const script =
  "if grep -q v1.13.4 /release; then echo unsupported kernel; exit 1; fi; exec sleep infinity";
/** It crashes only on the new Talos. The image of kube-proxy has a shell. */
const plugin = {
  apiVersion: "apps/v1",
  kind: "DaemonSet",
  metadata: { name: "plugin" },
  spec: {
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        terminationGracePeriodSeconds: 1,
        tolerations: [{ operator: "Exists" }],
        volumes: [{ name: "release", hostPath: { path: "/etc/os-release" } }],
        containers: [
          {
            name: "plugin",
            image: `registry.k8s.io/kube-proxy:v${running.kubernetes}`,
            command: ["sh", "-c", script],
            volumeMounts: [{ name: "release", mountPath: "/release", readOnly: true }],
          },
        ],
      },
    },
  },
};

describe("rollbackOnFailure on real Talos nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "3+1", "--talos", "1.13.0,1.13.4");
  const messages: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      messages.push(body);
      response.end();
    });
  });
  before(() => once(server.listen(0, "127.0.0.1"), "listening"));
  after(() => void server.close());

  const settings = () => ({
    timeouts: { verifySeconds: 120, recoverySeconds: 60 },
    hooks: {
      afterRun: [{ webhook: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }],
    },
  });

  /** Runs `pulumi up`, requires a healthy cluster and a message, and returns the output and the saved evidence. */
  const rollBack = async () => {
    const { nodes, upgrades } = real();
    messages.length = 0;
    const started = upgrades.up();
    await started.waitForOutput(/: Verifying/);
    const bootedAt = Date.now();
    const output = fail(await started.ended);
    console.error(
      `from the failed boot to the end of the run: ${Math.round((Date.now() - bootedAt) / 1_000)} s`,
    );
    assert.match(output, /Code: ROLLED_BACK$/m);
    assert.ok(messages.some((body) => body.includes("ROLLED_BACK")));
    assert.ok(![output, ...messages].join().includes(secret));
    await upgrades.talosctl(nodes.controlPlanes.slice(0, 1), "health");
    const kubectl = await upgrades.inNamespace("kube-system");
    assert.doesNotMatch(await kubectl("get nodes --output=wide"), /1\.13\.4|Disabled|NotReady/);
    const [, file = ""] = /read-backup .*?(\S+\.evidence\.txt\.age)/.exec(output) ?? [];
    return { output, evidence: await upgrades.runCli("read-backup", file) };
  };

  it("restores the configuration of the Kubernetes endpoint's node, on which a staged one broke etcd", async () => {
    const { nodes, upgrades } = real();
    upgrades.request(running);
    succeed(await upgrades.up().ended);
    const patch = JSON.stringify({ cluster: { etcd: { extraArgs: { "no-such-flag": secret } } } });
    const endpoint = nodes.controlPlanes.slice(0, 1);
    await upgrades.talosctl(endpoint, "patch", "machineconfig", "--mode=staged", "--patch", patch);
    upgrades.request(running, { ...settings(), rebootIfStaged: true });
    const { output, evidence } = await rollBack();
    assert.match(output, /cluster\.etcd/);
    assert.match(evidence, /no-such-flag/);
    succeed(await upgrades.up().ended);
  });

  it("restores the Talos of a node on which a DaemonSet crashes, and installs the version nowhere else", async () => {
    const { upgrades } = real();
    const kubectl = await upgrades.inNamespace("kube-system");
    await kubectl("apply -f -", [plugin]);
    await kubectl("rollout status daemonset/plugin");
    upgrades.request({ ...running, talos: "1.13.4" }, settings());
    assert.match((await rollBack()).evidence, /unsupported kernel/);
    await kubectl("rollout status daemonset/plugin --timeout=5s");
    await upgrades.assertHeldAfterSecondTry();
  });
});
