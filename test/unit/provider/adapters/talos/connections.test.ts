import assert from "node:assert/strict";
import { once } from "node:events";
import { createSecureServer, type ServerHttp2Session, type Settings } from "node:http2";
import {
  type AddressInfo,
  connect as connectTcp,
  createServer,
  type Server,
  type Socket,
} from "node:net";
import * as grpc from "@grpc/grpc-js";
import type { ServerUnaryCall } from "@grpc/grpc-js";
import { create } from "@bufbuild/protobuf";
import {
  MachineService,
  type VersionResponse,
  VersionResponseSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import { callsOf } from "../../../../../simulator/proto/grpc";
import { PortError, timeOfDay } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  type Connection,
  type ConnectionOptions,
  openConnections,
} from "../../../../../provider/adapters/talos/connections";
import {
  type Endpoint,
  parseEndpoint,
  type TalosAccess,
} from "../../../../../provider/adapters/talos/talosconfig";
import { startLoopbackProxy, startLoopbackSocks } from "../../../../support/loopback-proxy";
import { refusingPort } from "../../../../support/refusing-port";
import type { CertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import {
  accessTo,
  currentValidity,
  type FakeApid,
  failure,
  startApid,
  talosAuthority,
} from "./fake-apid";

/** Long enough for a busy machine. */
const options: ConnectionOptions = {
  clock: systemClock,
  connectTimeoutMs: 20_000,
  keepAliveMs: 20_000,
};

type Done = (error: grpc.ServiceError | null, reply?: VersionResponse) => void;

type Machine = NonNullable<Parameters<typeof startApid>[0]["machine"]>;

/** Returns the endpoint's name as the version tag. */
const named = (tag: string): Machine => ({
  version: (_call: ServerUnaryCall<unknown, VersionResponse>, done: Done) => {
    done(null, create(VersionResponseSchema, { messages: [{ version: { tag } }] }));
  },
});

/** Reports that the node is unreachable. */
const unavailable = (details: string): Machine => ({
  version: (_call, done) => {
    done(failure(grpc.status.UNAVAILABLE, details));
  },
});

async function getName({ client }: Connection): Promise<string> {
  const deadline = { deadline: timeOfDay(systemClock) + 10_000 };
  const reply = await callsOf(client, MachineService).version({}, new grpc.Metadata(), deadline);
  return reply.messages[0]?.version?.tag ?? "";
}

interface Wire {
  readonly endpoint: Endpoint;
  readonly passTo: (port: number) => void;
  readonly mute: () => void;
  readonly stop: () => void;
}

/** A listener that accepts connections and stays silent, until `passTo` makes it forward them to a port. */
function wire(): Promise<Wire> {
  const sockets = new Set<Socket>();
  let target: number | undefined;
  let isMute = false;
  const server: Server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    if (target === undefined) return;
    const upstream = connectTcp(target, "127.0.0.1");
    sockets.add(upstream);
    upstream.on("error", () => undefined);
    socket.on("data", (data) => isMute || upstream.write(data));
    upstream.on("data", (data) => isMute || socket.write(data));
  });
  return new Promise((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const address = server.address();
      const port = typeof address === "object" && address !== null ? address.port : 0;
      const endpoint = parseEndpoint(`127.0.0.1:${String(port)}`);
      assert.ok(endpoint);
      resolve({
        endpoint,
        passTo: (to) => (target = to),
        mute: () => (isMute = true),
        stop: () => {
          for (const socket of sockets) socket.destroy();
          server.close();
        },
      });
    });
  });
}

describe("openConnections", () => {
  let authority: CertificateAuthority;
  const stops: (() => void)[] = [];

  before(async () => {
    authority = await talosAuthority();
  });
  afterEach(() => {
    for (const stop of stops.splice(0)) stop();
  });

  /** Stops the server after the test. */
  const stopping = <T extends { stop(): void }>(started: T): T => {
    stops.push(() => {
      started.stop();
    });
    return started;
  };
  const start = async (machine: Machine | string): Promise<FakeApid> =>
    stopping(
      await startApid({
        authority,
        machine: typeof machine === "string" ? named(machine) : machine,
      }),
    );
  const open = async (
    endpoints: readonly Endpoint[],
    { proxy, ...change }: Partial<ConnectionOptions & Pick<TalosAccess, "proxy">> = {},
  ) => {
    const access = await accessTo(authority, endpoints);
    const connections = openConnections(proxy === undefined ? access : { ...access, proxy }, {
      ...options,
      ...change,
    });
    stops.push(() => {
      connections.close();
    });
    return connections;
  };

  const refusing = async (): Promise<Endpoint> => {
    const { port } = stopping(await refusingPort());
    return { text: `127.0.0.1:${port}`, host: "127.0.0.1", port };
  };
  const openProxy = async (apid: FakeApid) =>
    stopping(await startLoopbackProxy(apid.endpoint.port));
  /** Reachable only through a proxy. */
  const hidden = { text: "api.localhost", host: "api.localhost", port: 50_000 };

  it("keeps using the endpoint that responded, and fails over when it goes down", async () => {
    const [first, second] = [await start("first"), await start("second")];
    const connections = await open([first.endpoint, second.endpoint]);
    const name = await connections.onAny(getName);
    assert.equal(await connections.onAny(getName), name);
    (name === "first" ? first : second).stop();
    const other = name === "first" ? "second" : "first";
    assert.equal(await connections.onAny(getName), other);
    assert.equal(await connections.onAny(getName), other);
  });

  it("connects after a suspension that the monotonic clock did not count", async () => {
    const first = await start("first");
    const clock = { ...systemClock, now: () => systemClock.now() - 3_600_000 };
    const connections = await open([first.endpoint], { clock });
    assert.equal(await connections.onAny(getName), "first");
  });

  it("tries the next endpoint after Unavailable", async () => {
    const second = await start("second");
    const first = await start(unavailable("node is down"));
    const connections = await open([first.endpoint, second.endpoint]);
    assert.equal(await connections.on(second.endpoint, getName), "second");
    for (let round = 0; round < 3; round++) {
      assert.equal(await connections.onAny(getName), "second");
    }
  });

  it("distinguishes an unreachable node from an unreachable endpoint", async () => {
    const gone = await refusing();
    const details =
      'connection error: desc = "transport: Error while dialing: dial tcp 10.5.0.3:50000: connect: no route to host"';
    const apid = await start(unavailable(details));
    const connections = await open([gone, apid.endpoint]);
    await assert.rejects(connections.onAny(getName), {
      kind: "unreachable",
      message: /endpoint is reachable.*: dial tcp 10\.5\.0\.3:50000: connect: no route to host$/,
    });
  });

  it("uses HTTPS_PROXY, as talosctl does", async () => {
    const proxy = await openProxy(await start("behind"));
    const HTTPS_PROXY = proxy.url.replace("://", "://me:a%20secret@");
    const connections = await open([hidden], { variables: { HTTPS_PROXY } });
    assert.equal(await connections.onAny(getName), "behind");
    assert.deepEqual(proxy.requests, ["api.localhost:50000 me:a secret"]);
  });

  it("prefers the talosconfig's proxy setting, including direct", async () => {
    const apid = await start("behind");
    const [proxy, other] = [await openProxy(apid), await openProxy(apid)];
    const variables = { HTTPS_PROXY: other.url };
    const through = await open([hidden], { variables, proxy: proxy.url });
    assert.equal(await through.onAny(getName), "behind");
    const direct = await open([apid.endpoint], { variables, proxy: "direct" });
    assert.equal(await direct.onAny(getName), "behind");
    assert.deepEqual([proxy.requests.length, other.requests.length], [1, 0]);
  });

  it("uses a SOCKS proxy and lets it resolve names", async () => {
    const proxy = stopping(await startLoopbackSocks((await start("behind")).endpoint.port));
    for (const change of [{ variables: { https_proxy: proxy.url } }, { proxy: proxy.url }]) {
      const connections = await open([hidden], change);
      assert.equal(await connections.onAny(getName), "behind");
    }
    assert.deepEqual(proxy.requests, ["api.localhost:50000", "api.localhost:50000"]);
  });

  it("reports a failing proxy without its password", async () => {
    const socks = stopping(await startLoopbackSocks(1));
    const { host } = new URL(socks.url);
    const connections = await open([hidden], { proxy: `http://me:secret@${host}` });
    await assert.rejects(connections.onAny(getName), ({ message }: Error) => {
      assert.match(message, /api\.localhost: the proxy http:\/\/127\.0\.0\.1:\d+ closed the/);
      return !message.includes("secret");
    });
  });

  it("does not fail over after other errors", async () => {
    const second = await start("second");
    const first = await start({});
    const connections = await open([first.endpoint]);
    await assert.rejects(connections.onAny(getName), { code: grpc.status.UNIMPLEMENTED });
    assert.deepEqual(second.calls, []);
  });

  it("does not wait for a silent endpoint if another responds", async () => {
    const silent = stopping(await wire());
    const second = await start("second");
    // With a ten-minute timeout, the test would time out if the silent endpoint were awaited.
    const connections = await open([silent.endpoint, second.endpoint], {
      connectTimeoutMs: 600_000,
    });
    assert.equal(await connections.onAny(getName), "second");
  });

  it("reports why each endpoint is unreachable", async () => {
    const gone = await refusing();
    const silent = stopping(await wire());
    // Long enough for the refusal to arrive on a busy machine.
    const connections = await open([gone, silent.endpoint], { connectTimeoutMs: 5_000 });
    await assert.rejects(connections.onAny(getName), (error) => {
      assert.ok(error instanceof PortError);
      assert.equal(error.kind, "unreachable");
      assert.match(error.message, new RegExp(`${gone.text}: .*ECONNREFUSED`));
      assert.match(error.message, new RegExp(`${silent.endpoint.text}: connection timed out`));
      return true;
    });
  });

  it("reports a certificate mismatch as not-permitted", async () => {
    const apid = await start("first");
    const untrusted = await accessTo(await talosAuthority(), [apid.endpoint]);
    const connections = openConnections(untrusted, options);
    stops.push(() => {
      connections.close();
    });
    await assert.rejects(connections.onAny(getName), { kind: "not-permitted" });
    assert.deepEqual(apid.calls, []);
  });

  it("detects a rejected certificate even if the connection is reset first", async () => {
    const apid = await start("first");
    let isFirst = true;
    const server = createServer((socket) => {
      socket.on("error", () => undefined);
      if (isFirst) socket.once("data", () => socket.resetAndDestroy());
      else socket.pipe(connectTcp(apid.endpoint.port, "127.0.0.1")).pipe(socket);
      isFirst = false;
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    stops.push(() => server.close());
    const endpoint = { ...apid.endpoint, port: (server.address() as AddressInfo).port };
    const untrusted = await accessTo(await talosAuthority(), [endpoint]);
    const connections = openConnections({ ...untrusted, ca: authority.certificate }, options);
    stops.push(() => {
      connections.close();
    });
    await assert.rejects(connections.onAny(getName), {
      kind: "not-permitted",
      message: /rejects the client certificate/,
    });
  });

  it("checks the server's certificate against the endpoint's own host", async () => {
    const serverNames = { dnsNames: ["talos"], addresses: ["10.5.0.2"] };
    const apid = stopping(await startApid({ authority, serverNames }));
    const connections = await open([apid.endpoint]);
    await assert.rejects(connections.onAny(getName), {
      kind: "not-permitted",
      message: /127\.0\.0\.1 is not in the cert's list/,
    });
  });

  it("enlarges the stream and connection flow control windows", async () => {
    const names = { dnsNames: ["localhost"], addresses: ["127.0.0.1"] };
    const { certificate, privateKey } = await authority.issueServer(names, currentValidity);
    const server = createSecureServer({ cert: certificate, key: privateKey });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    assert.ok(typeof address === "object" && address !== null);
    const endpoint = parseEndpoint(`127.0.0.1:${String(address.port)}`);
    assert.ok(endpoint);
    const connections = await open([endpoint]);
    const pending = connections.onAny(getName).catch(() => undefined);
    const [session] = (await once(server, "session")) as [ServerHttp2Session];
    stops.push(() => {
      session.destroy();
      server.close();
    });
    const [settings] = (await once(session, "remoteSettings")) as [Settings];
    assert.ok((settings.initialWindowSize ?? 0) >= 1_000_000);
    // The first call arrives after the client's window update.
    await once(session, "stream");
    assert.ok((session.state.remoteWindowSize ?? 0) >= 1_000_000);
    session.destroy();
    await pending;
  });

  it("detects a dead connection during a pending call", async function () {
    // With these short timeouts, a busy machine can look like a dead connection.
    this.retries(5);
    const apid = await start("first");
    const relay = stopping(await wire());
    relay.passTo(apid.endpoint.port);
    const connections = await open([relay.endpoint], {
      connectTimeoutMs: 2_000,
      keepAliveMs: 1_000,
    });
    assert.equal(await connections.onAny(getName), "first");
    relay.mute();
    // The call's own deadline is ten seconds, so Unavailable can only come from a missed ping.
    await assert.rejects(connections.onAny(getName), { kind: "unreachable" });
  });
});
