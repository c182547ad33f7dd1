import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { request } from "node:https";
import type { AddressInfo } from "node:net";
import { parse, stringify } from "yaml";
import { findEtcd, findKubeApiserver, findTalosctl } from "../../../scripts/find-tools";
import { armFault } from "../../../simulator/cluster/faults";
import { openWireRoll } from "./wire-roll";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
const [first, second, last] = ["demo-worker-1", "demo-worker-2", "demo-worker-3"];

interface Kubeconfig {
  readonly clusters: [{ cluster: Record<string, string> }];
  readonly users: [{ user: Record<string, string> }];
}

/** A proxy for the kubeconfig's API server on loopback. While it is deaf, it drops the events of watches. */
async function startProxy(kubeconfig: string) {
  const parsed = parse(kubeconfig) as Kubeconfig;
  const [[{ cluster }], [{ user }]] = [parsed.clusters, parsed.users];
  const [ca, cert, key] = [
    cluster["certificate-authority-data"],
    user["client-certificate-data"],
    user["client-key-data"],
  ].map((text) => Buffer.from(text ?? "", "base64"));
  const upstream = cluster["server"] ?? "";
  const state = { isDeaf: false, delivered: "" };
  const server = createServer((incoming, outgoing) => {
    const { url = "", method } = incoming;
    const headers = { ...incoming.headers, host: "localhost", "accept-encoding": "identity" };
    const forwarded = request(upstream + url, { method, headers, ca, cert, key }, (response) => {
      outgoing.writeHead(response.statusCode ?? 502, response.headers).flushHeaders();
      if (!url.includes("watch=true")) return void response.pipe(outgoing);
      response.on("data", (chunk: Buffer) => {
        if (state.isDeaf) return;
        state.delivered += String(chunk);
        outgoing.write(chunk);
      });
      response.on("close", () => outgoing.end());
    });
    forwarded.on("error", () => outgoing.destroy());
    outgoing.on("close", () => forwarded.destroy());
    incoming.pipe(forwarded);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clusters = [
    { ...parsed.clusters[0], cluster: { server: address, "insecure-skip-tls-verify": true } },
  ];
  const stop = (): void => {
    server.close().closeAllConnections();
  };
  return { kubeconfig: stringify({ ...parsed, clusters }), state, stop };
}

describe("watches of the real kube-apiserver", () => {
  it("stops the next reboot for a node whose failure they do not report", async () => {
    const roll = await openWireRoll({
      sim: { ...versions, controlPlanes: 1, workers: 3 },
      real: { etcd: await findEtcd(), kubeApiserver: await findKubeApiserver() },
      talosctl: await findTalosctl("1.13.0"),
      request: {
        ...versions,
        rebootRequest: "test",
        // The real kube-apiserver has no pod network to probe.
        allow: [`overrule:pod-network@${versions.talosVersion}`],
        nodeSelector: "!node-role.kubernetes.io/control-plane",
        timeouts: { verifySeconds: 300 },
      },
    });
    const { sim, kubeconfig } = roll.simulator;
    const proxy = await startProxy(kubeconfig);
    try {
      sim.listeners.add((change) => {
        const isDrain =
          change.kind === "log" && change.entry.action === "cordon" && change.entry.node === second;
        if (!isDrain || proxy.state.isDeaf) return;
        proxy.state.isDeaf = true;
        setImmediate(() => armFault(sim, { kind: "kubelet-not-ready", node: last }));
      });
      const end = await roll.up({ kubeconfig: proxy.kubeconfig });
      const rebooted = sim.log.filter(({ action }) => action === "down").map(({ node }) => node);
      const code = end.kind === "failed" && end.code;
      assert.deepEqual([code, rebooted], ["CHECKS_FAILED", [first]], JSON.stringify(end));
      assert.match(end.kind === "failed" ? end.message : "", new RegExp(`${last} is not Ready`));
      assert.match(proxy.state.delivered, new RegExp(`"name":"${first}"`));
    } finally {
      proxy.stop();
      await roll.close();
    }
  });
});
