import assert from "node:assert/strict";
import { KubeConfig } from "@kubernetes/client-node";
import { parse } from "yaml";
import { renderKubeconfig, renderTalosconfig } from "../../../../simulator/pki/access";

describe("renderKubeconfig", () => {
  it("is readable by a Kubernetes client, with inline credentials", () => {
    const client = { certificate: "certificate", privateKey: "key", talosPrivateKey: "other" };
    const text = renderKubeconfig({
      clusterName: "demo",
      server: "https://127.0.0.1:6443",
      authority: "authority",
      client,
    });
    const config = new KubeConfig();
    config.loadFromString(text);
    assert.equal(config.getCurrentContext(), "admin@demo");
    assert.equal(config.getCurrentCluster()?.server, "https://127.0.0.1:6443");
    const decode = (data: string | undefined): string =>
      Buffer.from(data ?? "", "base64").toString();
    assert.equal(decode(config.getCurrentCluster()?.caData), "authority");
    assert.equal(decode(config.getCurrentUser()?.certData), "certificate");
    assert.equal(decode(config.getCurrentUser()?.keyData), "key");
  });
});

describe("renderTalosconfig", () => {
  it("has a single, current context and no nodes", () => {
    const client = { certificate: "certificate", privateKey: "key", talosPrivateKey: "talos key" };
    const text = renderTalosconfig({
      context: "demo",
      endpoints: ["127.0.0.1:1", "127.0.0.1:2"],
      authority: "authority",
      client,
    });
    const decoded = parse(text) as {
      context: string;
      contexts: Record<string, { endpoints: string[]; ca: string; crt: string; key: string }>;
    };
    assert.equal(decoded.context, "demo");
    const { demo, ...others } = decoded.contexts;
    assert.deepEqual(others, {});
    assert.deepEqual(Object.keys(demo ?? {}), ["endpoints", "ca", "crt", "key"]);
    assert.equal(Buffer.from(demo?.key ?? "", "base64").toString(), "talos key");
  });
});
