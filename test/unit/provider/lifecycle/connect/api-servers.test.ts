import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { mock } from "node:test";
import type * as httpModule from "../../../../../provider/adapters/kubernetes/http-exchange";
import { parseKubeconfig } from "../../../../../provider/adapters/kubernetes/kubeconfig";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import {
  listApiServers,
  nodeClientOf,
} from "../../../../../provider/lifecycle/connect/api-servers";
import { openCluster } from "../../../../../provider/lifecycle/connect/open-cluster";
import type { OpenCluster } from "../../../../../provider/lifecycle/connect/dependencies";
import { checkCredentials } from "../../../../../provider/lifecycle/engine/check-credentials";
import { type Simulator, startSimulator } from "../../../../../simulator/start-simulator";
import { buildRequest } from "../../../../support/request-builder";
import { tempDirectory } from "../../../../support/temp-directory";
import { lenientClock } from "../support/lenient-clock";

// With tsx, `import * as` is a copy, on which a mock has no effect.
const http = createRequire(__filename)(
  "../../../../../provider/adapters/kubernetes/http-exchange",
) as typeof httpModule;

describe("listApiServers", () => {
  for (const [endpoint, talos, addresses, expected] of [
    ["10.0.0.1:6443", ["10.0.0.1"], ["10.0.0.1", "10.0.0.2"], ["10.0.0.2:6443"]],
    ["10.0.0.1", [], ["10.0.0.1", "10.0.0.2"], ["10.0.0.2:443"]],
    ["lb.example", ["cp.example"], ["fd00::2"], ["cp.example:6443", "[fd00::2]:6443"]],
    ["10.0.0.1:6443", ["10.0.0.1", "10.0.0.2"], [], ["10.0.0.2:6443"]],
    ["10.0.0.1:6443", ["10.0.0.1"], ["10.0.0.1"], []],
    ["127.0.0.1:7443", ["127.0.0.1"], ["10.0.0.1"], []],
  ] as const)
    it(`${endpoint}, Talos at [${talos.join()}], nodes at [${addresses.join()}]`, () => {
      assert.deepEqual(
        listApiServers(`https://${endpoint}`, talos, addresses),
        expected.map((host) => `https://${host}`),
      );
    });
});

describe("nodeClientOf", () => {
  for (const [endpoint, talos, isPinned, expected] of [
    ["10.0.0.1", "10.0.0.1", false, [undefined]],
    ["lb.example", "10.0.0.1", true, ["https://10.0.0.1:6443"]],
    ["lb.example", "10.0.0.1", false, []],
    ["127.0.0.1", "127.0.0.1", true, []],
  ] as const)
    it(`${endpoint}, Talos at ${talos}, ${isPinned ? "with" : "without"} a pinned authority`, async () => {
      const cluster = {
        server: `https://${endpoint}:6443`,
        "certificate-authority-data": "eA==",
        "insecure-skip-tls-verify": !isPinned,
      };
      const kubeconfig = JSON.stringify({
        "current-context": "a",
        contexts: [{ name: "a", context: { cluster: "a", user: "a" } }],
        clusters: [{ name: "a", cluster }],
        users: [{ name: "a", user: { token: "a-token-for-this-spec" } }],
      });
      const servers: unknown[] = [];
      const connect = (server: unknown) => Promise.resolve(servers.push(server) as never);
      const known = { talosEndpoints: [talos], controlPlane: ["10.0.0.1"] };
      await nodeClientOf({ connect }, kubeconfig, known)?.("10.0.0.1");
      assert.deepEqual(servers, expected);
    });
});

describe("a cluster whose Kubernetes endpoint is its first node", () => {
  type State = "up" | "refuses" | "hangs" | "late" | "impostor" | 500 | 403;
  const [first, second, third] = ["10.5.0.2", "10.5.0.3", "10.5.0.4"] as const;
  const namedEndpoint = `https://${first}:6443`;
  const ports = { clock: lenientClock, files: systemFiles };
  let own: Simulator;
  let impostor: Simulator;
  let cluster: OpenCluster | undefined;
  let states: Record<string, State>;
  let writes: string[];

  before(async () => {
    const sim = { workers: 0, workloads: [], namedEndpoint };
    own = await startSimulator({ sim, directory: tempDirectory() });
    // The same cluster UID, but another certificate authority.
    impostor = await startSimulator({ sim, directory: tempDirectory() });
  });

  const lateRequests: (() => void)[] = [];

  beforeEach(() => {
    states = { [first]: "up", [second]: "impostor", [third]: "up" };
    writes = [];
    const { exchange } = http;
    mock.method(http, "exchange", async (request: httpModule.HttpRequest) => {
      const { hostname, origin } = new URL(request.url);
      const state = states[hostname] ?? "refuses";
      if (request.method !== "GET") writes.push(hostname);
      if (state === "refuses") throw new Error("connect ECONNREFUSED");
      // The first node responds only once another one has.
      if (state === "late") await new Promise<void>((resolve) => lateRequests.push(resolve));
      else for (const resume of lateRequests.splice(0)) resume();
      if (state === "hangs") return new Promise<string>(() => undefined);
      if (typeof state === "number") throw new http.HttpFailure(state, "", {});
      const { kubernetes } = state === "impostor" ? impostor : own;
      return exchange({ ...request, url: request.url.replace(origin, kubernetes) });
    });
  });

  afterEach(() => cluster?.close());
  afterEach(() => mock.restoreAll());
  after(() => [own, impostor].forEach((each) => each.stop()));

  const usersKubeconfig = () => own.kubeconfig.replace(own.kubernetes, namedEndpoint);
  const requestWith = (content?: string) =>
    buildRequest({
      talosconfig: { kind: "path", path: own.talosconfigPath },
      kubeconfig: content === undefined ? undefined : { kind: "content", content },
    });

  for (const state of ["refuses", "hangs", 500] as const)
    it(`is read through another node, with a warning: ${state}`, async () => {
      states[first] = state;
      const request = requestWith();
      cluster = await openCluster(request, ports);
      const snapshot = await cluster.observe();
      assert.equal(snapshot.nodes.length, 3);
      assert.equal(await cluster.endpointForTalosctl?.(), `${third}:6443`);
      assert.deepEqual(await cluster.endpointAddresses?.(), [first, first]);
      const [warning] = await checkCredentials({ request, cluster, snapshot }, ports);
      assert.equal(warning?.code, "kubernetes-endpoint-down");
    }).timeout(30_000);

  it("causes no warning if its first response is only late, as on a busy runner", async () => {
    states[first] = "late";
    const request = requestWith();
    cluster = await openCluster(request, ports);
    const snapshot = await cluster.observe();
    assert.deepEqual(await checkCredentials({ request, cluster, snapshot }, ports), []);
  }).timeout(30_000);

  it("keeps the user's credentials, sends each write once, and changes back", async () => {
    cluster = await openCluster(requestWith(usersKubeconfig()), ports);
    const { kubernetes, leases } = cluster;
    const write = () => kubernetes.annotateNode("demo-control-plane-1", { any: null });
    await cluster.observe();
    states[first] = 500;
    await assert.rejects(write());
    await write();
    const access = parseKubeconfig((await cluster.readAccess?.())?.kubeconfig ?? "");
    assert.equal(access.server, `https://${third}:6443`);
    assert.equal(access.plain?.tls.cert, parseKubeconfig(own.kubeconfig).plain?.tls.cert);
    states = { [first]: "up" };
    assert.equal(await leases.read({ namespace: "kube-system", name: "any" }), undefined);
    await write();
    assert.deepEqual(writes, [first, third, first]);
  });

  it("does not use a server with a foreign certificate", async () => {
    states = { [second]: "impostor" };
    await assert.rejects(openCluster(requestWith(), ports), { code: "CLUSTER_UNREACHABLE" });
  });

  it("does not take credentials elsewhere if the kubeconfig verifies no certificate", async () => {
    states[first] = "refuses";
    const content = usersKubeconfig().replace(
      /certificate-authority-data: \S+/,
      "insecure-skip-tls-verify: true",
    );
    await assert.rejects(openCluster(requestWith(content), ports), { code: "CLUSTER_UNREACHABLE" });
  });

  it("accepts a denial", async () => {
    states[first] = 403;
    await assert.rejects(openCluster(requestWith(), ports), { code: "ACCESS_REJECTED" });
  });
});
