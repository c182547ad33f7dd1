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

/** Longer than a busy machine needs for an answer. */
const options: ConnectionOptions = {
  clock: systemClock,
  connectTimeoutMs: 20_000,
  keepAliveMs: 20_000,
};

type Done = (error: grpc.ServiceError | null, reply?: VersionResponse) => void;

type Machine = NonNullable<Parameters<typeof startApid>[0]["machine"]>;

/** Tells the name of its endpoint as version. */
const progress = (tag: string): Machine => ({
  version: (_call: ServerUnaryCall<unknown, VersionResponse>, done: Done) => {
    done(null, create(VersionResponseSchema, { messages: [{ version: { tag } }] }));
  },
});

/** Answers that the node cannot be reached. */
const unavailable = (details: string): Machine => ({
  version: (_call, done) => {
    done(failure(grpc.status.UNAVAILABLE, details));
  },
});

async function askName({ client }: Connection): Promise<string> {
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

/** A listener that takes connections and says nothing, until told to pass everything on to a port. */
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

  /** It is stopped after the test. */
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
        machine: typeof machine === "string" ? progress(machine) : machine,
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
  /** Only a proxy finds it. */
  const hidden = { text: "api.localhost", host: "api.localhost", port: 50_000 };

  it("stays with the endpoint that answered, and goes on with another when it is gone", async () => {
    const [first, second] = [await start("first"), await start("second")];
    const connections = await open([first.endpoint, second.endpoint]);
    const name = await connections.onAny(askName);
    assert.equal(await connections.onAny(askName), name);
    (name === "first" ? first : second).stop();
    const other = name === "first" ? "second" : "first";
    assert.equal(await connections.onAny(askName), other);
    assert.equal(await connections.onAny(askName), other);
  });

  it("finds its endpoint also after this machine was suspended, which its own clock does not count", async () => {
    const first = await start("first");
    const clock = { ...systemClock, now: () => systemClock.now() - 3_600_000 };
    const connections = await open([first.endpoint], { clock });
    assert.equal(await connections.onAny(askName), "first");
  });

  it("asks the next endpoint while a call is answered Unavailable", async () => {
    const second = await start("second");
    const first = await start(unavailable("node is down"));
    const connections = await open([first.endpoint, second.endpoint]);
    assert.equal(await connections.on(second.endpoint, askName), "second");
    for (let round = 0; round < 3; round++) {
      assert.equal(await connections.onAny(askName), "second");
    }
  });

  it("says that the node is away, and not the endpoint, where the endpoint says so", async () => {
    const gone = await refusing();
    const details =
      'connection error: desc = "transport: Error while dialing: dial tcp 10.5.0.3:50000: connect: no route to host"';
    const apid = await start(unavailable(details));
    const connections = await open([gone, apid.endpoint]);
    await assert.rejects(connections.onAny(askName), {
      kind: "unreachable",
      message:
        "the Talos endpoint answers, the node does not: dial tcp 10.5.0.3:50000: connect: no route to host",
    });
  });

  it("goes through the proxy of the environment, as talosctl does", async () => {
    const proxy = await openProxy(await start("behind"));
    const HTTPS_PROXY = proxy.url.replace("://", "://me:a%20secret@");
    const connections = await open([hidden], { variables: { HTTPS_PROXY } });
    assert.equal(await connections.onAny(askName), "behind");
    assert.deepEqual(proxy.asked, ["api.localhost:50000 me:a secret"]);
  });

  it("prefers the proxy that the talosconfig names, also where that is none", async () => {
    const apid = await start("behind");
    const [proxy, other] = [await openProxy(apid), await openProxy(apid)];
    const variables = { HTTPS_PROXY: other.url };
    const through = await open([hidden], { variables, proxy: proxy.url });
    assert.equal(await through.onAny(askName), "behind");
    const direct = await open([apid.endpoint], { variables, proxy: "direct" });
    assert.equal(await direct.onAny(askName), "behind");
    assert.deepEqual([proxy.asked.length, other.asked.length], [1, 0]);
  });

  it("goes through a SOCKS proxy, which looks names up itself", async () => {
    const proxy = stopping(await startLoopbackSocks((await start("behind")).endpoint.port));
    for (const change of [{ variables: { https_proxy: proxy.url } }, { proxy: proxy.url }]) {
      const connections = await open([hidden], change);
      assert.equal(await connections.onAny(askName), "behind");
    }
    assert.deepEqual(proxy.asked, ["api.localhost:50000", "api.localhost:50000"]);
  });

  it("tells of a proxy that does not help, without its password", async () => {
    const socks = stopping(await startLoopbackSocks(1));
    const { host } = new URL(socks.url);
    const connections = await open([hidden], { proxy: `http://me:secret@${host}` });
    await assert.rejects(connections.onAny(askName), ({ message }: Error) => {
      assert.match(message, /api\.localhost: the proxy http:\/\/127\.0\.0\.1:\d+ closes the/);
      return !message.includes("secret");
    });
  });

  it("does not ask elsewhere after any other answer", async () => {
    const second = await start("second");
    const first = await start({});
    const connections = await open([first.endpoint]);
    await assert.rejects(connections.onAny(askName), { code: grpc.status.UNIMPLEMENTED });
    assert.deepEqual(second.calls, []);
  });

  it("does not wait for an endpoint that says nothing while another answers", async () => {
    const silent = stopping(await wire());
    const second = await start("second");
    // With a budget of ten minutes the test would time out if the silent endpoint was waited for.
    const connections = await open([silent.endpoint, second.endpoint], {
      connectTimeoutMs: 600_000,
    });
    assert.equal(await connections.onAny(askName), "second");
  });

  it("tells of each endpoint why it was not reached", async () => {
    const gone = await refusing();
    const silent = stopping(await wire());
    // Long enough for the one that refuses to do so also on a busy machine.
    const connections = await open([gone, silent.endpoint], { connectTimeoutMs: 5_000 });
    await assert.rejects(connections.onAny(askName), (error) => {
      assert.ok(error instanceof PortError);
      assert.equal(error.kind, "unreachable");
      assert.match(error.message, new RegExp(`${gone.text}: .*ECONNREFUSED`));
      assert.match(error.message, new RegExp(`${silent.endpoint.text}: nothing answers`));
      return true;
    });
  });

  it("says that certificates do not fit, which no waiting heals", async () => {
    const apid = await start("first");
    const stranger = await accessTo(await talosAuthority(), [apid.endpoint]);
    const connections = openConnections(stranger, options);
    stops.push(() => {
      connections.close();
    });
    await assert.rejects(connections.onAny(askName), { kind: "not-permitted" });
    assert.deepEqual(apid.calls, []);
  });

  it("says so too where the connection breaks before the refusal is read", async () => {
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
    const stranger = await accessTo(await talosAuthority(), [endpoint]);
    const connections = openConnections({ ...stranger, ca: authority.certificate }, options);
    stops.push(() => {
      connections.close();
    });
    await assert.rejects(connections.onAny(askName), {
      kind: "not-permitted",
      message: /rejects the client certificate/,
    });
  });

  it("checks the server's certificate against the endpoint's own host", async () => {
    const serverNames = { dnsNames: ["talos"], addresses: ["10.5.0.2"] };
    const apid = stopping(await startApid({ authority, serverNames }));
    const connections = await open([apid.endpoint]);
    await assert.rejects(connections.onAny(askName), {
      kind: "not-permitted",
      message: /127\.0\.0\.1 is not in the cert's list/,
    });
  });

  it("lets many answers come at once, each stream and all of them together", async () => {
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
    const asked = connections.onAny(askName).catch(() => undefined);
    const [session] = (await once(server, "session")) as [ServerHttp2Session];
    stops.push(() => {
      session.destroy();
      server.close();
    });
    const [settings] = (await once(session, "remoteSettings")) as [Settings];
    assert.ok((settings.initialWindowSize ?? 0) >= 1_000_000);
    // The first call comes behind what the client told of its window.
    await once(session, "stream");
    assert.ok((session.state.remoteWindowSize ?? 0) >= 1_000_000);
    session.destroy();
    await asked;
  });

  it("notices a connection that went dead under a waiting call", async function () {
    // The client must be impatient, which a busy machine may take for a dead connection.
    this.retries(5);
    const apid = await start("first");
    const relay = stopping(await wire());
    relay.passTo(apid.endpoint.port);
    const connections = await open([relay.endpoint], {
      connectTimeoutMs: 2_000,
      keepAliveMs: 1_000,
    });
    assert.equal(await connections.onAny(askName), "first");
    relay.mute();
    // The call's own deadline is ten seconds; only an unanswered ping tells Unavailable.
    await assert.rejects(connections.onAny(askName), { kind: "unreachable" });
  });
});
