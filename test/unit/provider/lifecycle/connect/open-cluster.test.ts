import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { mock } from "node:test";
import type * as kubernetesModule from "../../../../../provider/adapters/kubernetes/http-exchange";
import { cordonAnnotation } from "../../../../../provider/model/node";
import { openCluster } from "../../../../../provider/lifecycle/connect/open-cluster";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { type Simulator, startSimulator } from "../../../../../simulator/start-simulator";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { isUnreachable } from "../../../../../provider/lifecycle/engine/failures";
import type * as talosConnectionsModule from "../../../../../provider/adapters/talos/connections";
import type * as talosModule from "../../../../../provider/adapters/talos/talos-api";
import { createCertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import { loseEtcd } from "../../../../../simulator/cluster/operations/etcd";
import { withForeignClient } from "../../../../support/credentials";
import { refusingPort } from "../../../../support/refusing-port";
import { buildRequest } from "../../../../support/request-builder";
import { tempDirectory } from "../../../../support/temp-directory";
import { lenientClock } from "../support/lenient-clock";
import { talosconfigText } from "../support/talosconfig-text";

// With tsx, `import * as` is a copy, on which a mock has no effect.
const load = createRequire(__filename);
const kubernetes = load(
  "../../../../../provider/adapters/kubernetes/http-exchange",
) as typeof kubernetesModule;
const talosConnections = load(
  "../../../../../provider/adapters/talos/connections",
) as typeof talosConnectionsModule;
const talos = load("../../../../../provider/adapters/talos/talos-api") as typeof talosModule;

const ports = { clock: lenientClock, files: systemFiles };
const small = { controlPlanes: 1, workers: 0, workloads: [] };

describe("openCluster", () => {
  let directory: string;
  let own: Simulator;
  let other: Simulator;

  before(async () => {
    directory = tempDirectory();
    own = await startSimulator({ sim: small, directory: join(directory, "own") });
    other = await startSimulator({
      sim: { ...small, seed: 2 },
      directory: join(directory, "other"),
    });
  });

  afterEach(() => {
    mock.restoreAll();
  });

  after(() => {
    own.stop();
    other.stop();
  });

  const open = (settings: object = {}) =>
    openCluster(
      buildRequest({ talosconfig: { kind: "path", path: own.talosconfigPath }, ...settings }),
      ports,
    );
  const observe = async (settings: object = {}) => {
    const cluster = await open(settings);
    try {
      return await cluster.observe();
    } finally {
      cluster.close();
    }
  };

  it("reads the cluster with the kubeconfig from Talos", async () => {
    const { nodes } = await observe();
    assert.deepEqual(
      nodes.map(({ name }) => name),
      ["demo-control-plane-1"],
    );
  });

  it("reads the cluster with the user's kubeconfig", async () => {
    const kubeconfig = { kind: "path", path: own.kubeconfigPath };
    assert.equal((await observe({ kubeconfig })).nodes.length, 1);
  });

  it("fails with ETCD_WITHOUT_LEADER, which counts as unreachable, if etcd is lost", async () => {
    const lost = await startSimulator({ sim: small, directory: join(directory, "lost") });
    try {
      for (const node of lost.sim.nodes.values()) loseEtcd(lost.sim, node);
      await assert.rejects(
        open({ talosconfig: { kind: "path", path: lost.talosconfigPath } }),
        (error: UpgradeError) => error.code === "ETCD_WITHOUT_LEADER" && isUnreachable(error),
      );
    } finally {
      lost.stop();
    }
  });

  it("fails with CLUSTER_WITHOUT_KUBERNETES if Talos runs no Kubernetes", async () => {
    const [node] = own.sim.nodes.values();
    assert.ok(node);
    const { machineConfig } = node;
    node.machineConfig = "version: v1alpha1\nmachine: { type: controlplane }\n";
    try {
      await assert.rejects(open(), { code: "CLUSTER_WITHOUT_KUBERNETES" });
    } finally {
      node.machineConfig = machineConfig;
    }
  });

  it("names the Kubernetes API, its address and its setting if only that one is silent", async () => {
    let timeOut = (): void => undefined;
    const timeout = new Promise<void>((resolve) => (timeOut = resolve));
    const clock = {
      ...lenientClock,
      sleep: (ms: number) => (ms < 9_000 ? lenientClock.sleep(ms) : timeout),
    };
    mock.method(kubernetes, "exchange", () => new Promise(() => timeOut()));
    const request = buildRequest({ talosconfig: { kind: "path", path: own.talosconfigPath } });
    const [, host = ""] = /server: https:\/\/(\S+)/.exec(own.kubeconfig) ?? [];
    await assert.rejects(openCluster(request, { ...ports, clock }), (error: UpgradeError) => {
      assert.equal(error.values["api"], "Kubernetes API");
      return error.message.includes(host) && error.message.includes("kubeconfigPath");
    });
  });

  it("rejects a kubeconfig of another cluster", async () => {
    const kubeconfig = { kind: "content", content: other.kubeconfig };
    await assert.rejects(observe({ kubeconfig }), /CLUSTER_MISMATCH/);
  });

  it("replaces a rejected kubeconfig only if it comes from another stack", async () => {
    const content = await withForeignClient(own.kubeconfig);
    const source = { kind: "stack", stack: "machines", output: "kubeconfig" };
    const kubeconfig = { kind: "content", content };
    await assert.rejects(open({ kubeconfig }), { code: "ACCESS_REJECTED" });
    const cluster = await open({ kubeconfig: { ...kubeconfig, source } });
    assert.equal(cluster.isKubeconfigRejected, true);
    assert.equal((await cluster.observe()).nodes.length, 1);
    cluster.close();
    const ofOther = { ...kubeconfig, content: other.kubeconfig, source };
    await assert.rejects(observe({ kubeconfig: ofOther }), { code: "CLUSTER_MISMATCH" });
  });

  it("reports an unreachable cluster and invalid credentials", async () => {
    const { port, stop } = await refusingPort();
    const nobody = { kind: "content", content: await talosconfigText(`127.0.0.1:${port}`) };
    await assert.rejects(open({ talosconfig: nobody }), /CLUSTER_UNREACHABLE/).finally(stop);
    const empty = { kind: "content", content: "contexts: {}" };
    await assert.rejects(open({ talosconfig: empty }), /TALOSCONFIG_UNUSABLE/);
    const absent = { kind: "path", path: join(directory, "absent") };
    await assert.rejects(open({ kubeconfig: absent }), /KUBECONFIG_UNREADABLE/);
  });

  /** The user's kubeconfig goes through a proxy. Either route to the API server can be cut. */
  function routes() {
    const { port } = new URL(own.kubernetes.replace(/^(?:https:\/\/)?/, "https://"));
    const content = own.kubeconfig.replace(`:${port}`, `:${port}/proxy`);
    const isCut = { proxy: false, direct: false };
    const { exchange } = kubernetes;
    mock.method(kubernetes, "exchange", (request: Parameters<typeof exchange>[0]) => {
      const url = request.url.replace(`:${port}/proxy`, `:${port}`);
      const isRefused = isCut[url === request.url ? "direct" : "proxy"];
      return isRefused
        ? Promise.reject(new Error("connect ECONNREFUSED"))
        : exchange({ ...request, url });
    });
    const request = buildRequest({
      talosconfig: { kind: "path", path: own.talosconfigPath },
      kubeconfig: { kind: "content", content },
    });
    return {
      isCut,
      open: (warn?: (line: string) => void) => openCluster(request, { ...ports, warn }),
    };
  }

  it("warns and continues with the kubeconfig from Talos when the user's becomes unreachable", async () => {
    const { isCut, open } = routes();
    let onWarning = (): void => undefined;
    const warned = new Promise<void>((resolve) => (onWarning = resolve));
    const cluster = await open(onWarning);
    await cluster.observe();
    assert.equal(cluster.lacksFallback?.(), false);
    isCut.proxy = true;
    await assert.rejects(cluster.kubernetes.nodes(), { kind: "unreachable" });
    await warned;
    assert.equal((await cluster.kubernetes.nodes()).length, 1);
    assert.equal(await cluster.leases.read({ namespace: "kube-system", name: "any" }), undefined);
    assert.equal((await cluster.readAccess?.())?.kubeconfig.includes("/proxy"), false);
    cluster.close();
  });

  it("knows when the kubeconfig from Talos is no fallback", async () => {
    const { isCut, open } = routes();
    isCut.direct = true;
    const cluster = await open();
    await cluster.observe();
    assert.equal(cluster.lacksFallback?.(), true);
    cluster.close();
  });

  it("starts with the kubeconfig from Talos only if a run has left a node cordoned", async () => {
    const { isCut, open } = routes();
    const earlier = await open();
    const annotate = (value: string | null) =>
      earlier.kubernetes.annotateNode("demo-control-plane-1", { [cordonAnnotation]: value });
    isCut.proxy = true;
    await assert.rejects(open(), { code: "CLUSTER_UNREACHABLE" });
    isCut.proxy = false;
    await annotate("false");
    isCut.proxy = true;
    const warnings: string[] = [];
    const cluster = await open((line) => warnings.push(line));
    assert.deepEqual([(await cluster.observe()).nodes.length, warnings.length], [1, 1]);
    isCut.proxy = false;
    await annotate(null);
    for (const each of [earlier, cluster]) each.close();
  });

  /** After `end`, both APIs reject the connections that were opened earlier. */
  function credentials(): { readonly end: () => void; readonly openings: () => number } {
    let hasEnded = false;
    let openings = 0;
    const { openConnections } = talosConnections;
    mock.method(
      talosConnections,
      "openConnections",
      (...given: Parameters<typeof openConnections>) => {
        const connections = openConnections(...given);
        const isLate = hasEnded;
        openings += 1;
        const refusal = Object.assign(new Error("certificate has expired"), { code: 16 });
        const onAny: typeof connections.onAny = (call) =>
          hasEnded && !isLate ? Promise.reject(refusal) : connections.onAny(call);
        return { ...connections, onAny };
      },
    );
    const { exchange } = kubernetes;
    const old = new Set<unknown>();
    mock.method(kubernetes, "exchange", (request: Parameters<typeof exchange>[0]) => {
      const { agent } = request.authentication;
      if (!hasEnded) old.add(agent);
      if (!hasEnded || !old.has(agent)) return exchange(request);
      return Promise.reject(new kubernetes.HttpFailure(401, "Unauthorized", {}));
    });
    return { end: () => (hasEnded = true), openings: () => openings };
  }

  it("rereads expired credentials and continues", async () => {
    const { end, openings } = credentials();
    const talosconfig = { kind: "path", path: own.talosconfigPath } as const;
    const cluster = await openCluster(buildRequest({ talosconfig }), ports);
    assert.equal((await cluster.observe()).nodes.length, 1);
    end();
    assert.equal((await cluster.observe()).nodes.length, 1);
    const key = { namespace: "kube-system", name: "somebody" };
    assert.equal(await cluster.leases.read(key), undefined);
    cluster.close();
    assert.equal(openings(), 2);
  });

  it("rejects a reread kubeconfig that points to another cluster", async () => {
    const path = join(directory, "kubeconfig");
    writeFileSync(path, own.kubeconfig, { mode: 0o600 });
    const { end } = credentials();
    const request = buildRequest({
      talosconfig: { kind: "path", path: own.talosconfigPath },
      kubeconfig: { kind: "path", path },
    });
    const cluster = await openCluster(request, ports);
    assert.equal((await cluster.observe()).nodes.length, 1);
    end();
    writeFileSync(path, other.kubeconfig, { mode: 0o600 });
    await assert.rejects(cluster.observe(), /read again[^]*Code: CLUSTER_MISMATCH$/);
    cluster.close();
  });
});

const validity = {
  notBefore: new Date("2026-01-01T00:00:00Z"),
  notAfter: new Date("2126-01-01T00:00:00Z"),
};

// For example, a load balancer that terminates TLS at the endpoint in the machine configuration.
describe("openCluster with an untrusted certificate at the cluster endpoint", () => {
  let directory: string;
  let simulator: Simulator;

  before(async () => {
    directory = tempDirectory();
    simulator = await startSimulator({ sim: small, directory });
  });

  after(() => {
    mock.restoreAll();
    simulator.stop();
  });

  it("reports rejected access, not an unreachable cluster", async () => {
    const stranger = await createCertificateAuthority("kubernetes", validity);
    const data = Buffer.from(stranger.certificate).toString("base64");
    const distrustful = simulator.kubeconfig.replace(
      /(certificate-authority-data: )\S+/,
      (_all, name: string) => name + data,
    );
    const { talosApi } = talos;
    mock.method(talos, "talosApi", (...given: Parameters<typeof talosApi>) => ({
      ...talosApi(...given),
      kubeconfig: () => Promise.resolve(distrustful),
    }));
    const request = buildRequest({
      talosconfig: { kind: "path", path: simulator.talosconfigPath },
      kubeconfig: { kind: "path", path: simulator.kubeconfigPath },
    });
    const cluster = await openCluster(request, { clock: lenientClock, files: systemFiles });
    await assert.rejects(cluster.observe(), (error: unknown) => {
      assert.ok(error instanceof UpgradeError, String(error));
      assert.match(error.message, /certificate.*Code: ACCESS_REJECTED/s);
      assert.equal(isUnreachable(error), false);
      return true;
    });
    cluster.close();
  });
});
