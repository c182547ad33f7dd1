import { createHash } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { architecturesOf, isFactoryRepository, isPublished } from "./cluster/factory/registry";
import { brokenVersions, factoryVersions } from "./cluster/factory/releases";
import {
  addFactoryHost,
  builtExtensions,
  createSchematic,
  officialExtensions,
  schematicText,
  storedSchematics,
} from "./cluster/factory/schematics";
import { isFactoryUnreachable } from "./cluster/faults/install-faults";
import type { SimulatedCluster } from "./cluster/types";
import { ClusterError } from "./cluster/cluster-error";

/** The simulated image factory and registries, over plain HTTP on loopback. */
interface ImageFactoryServer {
  /** `127.0.0.1:<port>`. Serves as both a factory host and a mirror of the other registries. */
  readonly host: string;
  readonly close: () => Promise<void>;
}

/** Starts the server. While `factory-unreachable` is armed, it drops connections. */
export async function startImageFactory(sim: SimulatedCluster): Promise<ImageFactoryServer> {
  const server = createServer((request, response) => {
    if (isFactoryUnreachable(sim)) request.socket.destroy();
    else void handleRequest(sim, request, response);
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(0, "127.0.0.1", resolve);
  });
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const removeHost = addFactoryHost(sim, host);
  return {
    host,
    close: () =>
      new Promise((resolve) => {
        removeHost();
        server.close(() => {
          resolve();
        });
        server.closeAllConnections();
      }),
  };
}

async function handleRequest(
  sim: SimulatedCluster,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const reply = await replyTo(sim, request);
  const body = Buffer.from(reply.body, "utf8");
  response.writeHead(reply.status, {
    "content-type": reply.type,
    "content-length": body.length,
    ...reply.headers,
  });
  response.end(request.method === "HEAD" ? undefined : body);
}

/** An HTTP response. For HEAD, only the length of the body is sent. */
interface Reply {
  readonly status: number;
  readonly type: string;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const token = "Bearer anonymous";

const indexType = "application/vnd.oci.image.index.v1+json";

interface RouteRequest {
  readonly sim: SimulatedCluster;
  readonly url: URL;
  /** The route's path parameters. */
  readonly parts: Readonly<Record<string, string>>;
  readonly body: string;
  readonly authorization: string | undefined;
}

interface Route {
  readonly method: "GET" | "POST";
  readonly path: RegExp;
  readonly handle: (request: RouteRequest) => Reply;
}

/** image-factory internal/frontend/http/http.go, plus a registry's token endpoint. GET routes also serve HEAD. */
const routes: readonly Route[] = [
  { method: "GET", path: /^\/(?:healthz|readyz|v2\/?)$/, handle: () => plain(200, "") },
  { method: "GET", path: /^\/versions$/, handle: handleVersions },
  {
    method: "GET",
    path: /^\/version\/v?(?<version>[^/]+)\/extensions\/official$/,
    handle: handleExtensions,
  },
  {
    method: "GET",
    path: /^\/version\/v?(?<version>[^/]+)\/overlays\/official$/,
    handle: handleOverlays,
  },
  { method: "POST", path: /^\/schematics$/, handle: handleCreate },
  { method: "GET", path: /^\/schematics\/(?<id>[^/]+)$/, handle: handleSchematic },
  {
    method: "GET",
    path: /^\/v2\/(?<repository>.+)\/manifests\/(?<tag>[^/]+)$/,
    handle: handleManifest,
  },
  {
    method: "GET",
    path: /^\/token$/,
    handle: () => ({ status: 200, type: "application/json", body: '{"token":"anonymous"}' }),
  },
];

/** Go's plain-text errors end with a newline. */
function plain(status: number, text: string): Reply {
  return { status, type: "text/plain; charset=utf-8", body: text === "" ? "" : `${text}\n` };
}

/** `GET /versions[?broken=true]` (image-factory internal/frontend/http/meta.go). */
function handleVersions({ sim, url }: RouteRequest): Reply {
  const isBroken = url.searchParams.get("broken") === "true";
  return json(
    (isBroken ? brokenVersions(sim) : factoryVersions(sim)).map((version) => `v${version}`),
  );
}

function json(value: unknown, status = 200): Reply {
  return { status, type: "application/json", body: `${JSON.stringify(value)}\n` };
}

/** `GET /version/<version>/extensions/official`. */
function handleExtensions({ sim, parts }: RouteRequest): Reply {
  const version = knownRelease(sim, parts.version);
  return json(
    officialExtensions(sim, version).map(({ name, version: tag }) => ({
      name,
      ref: `ghcr.io/${name}:${tag}`,
      digest: `sha256:${createHash("sha256").update(`${name}:${tag}`).digest("hex")}`,
      author: "Simulator",
      description: `Simulated ${name}`,
    })),
  );
}

function knownRelease(sim: SimulatedCluster, version: string | undefined): string {
  if (version !== undefined && factoryVersions(sim).includes(version)) return version;
  throw new ClusterError("not-found", `version ${version ?? ""} not found`);
}

/** `GET /version/<version>/overlays/official`. */
function handleOverlays({ sim, parts }: RouteRequest): Reply {
  knownRelease(sim, parts.version);
  const image = "siderolabs/sbc-raspberrypi";
  const ref = `ghcr.io/${image}:v0.1.5`;
  const digest = `sha256:${createHash("sha256").update(ref).digest("hex")}`;
  return json([{ name: "rpi_generic", image, ref, digest }]);
}

/** `POST /schematics` (image-factory internal/frontend/http/configuration.go). */
function handleCreate({ sim, body }: RouteRequest): Reply {
  const { id, yaml } = createSchematic(sim, body);
  return json({ id, schematic: yaml }, 201);
}

/** `GET /schematics/<id>`. */
function handleSchematic({ sim, parts }: RouteRequest): Reply {
  const body = schematicText(sim, parts.id ?? "");
  if (body === undefined) return plain(404, "schematic not found");
  return { status: 200, type: "application/yaml", body };
}

/** `GET /v2/<repository>/manifests/<tag>`; `?ns=` names the mirrored registry (containerd docs/hosts.md). */
function handleManifest(request: RouteRequest): Reply {
  const { sim, url, parts } = request;
  const { repository = "", tag = "" } = parts;
  const registry = url.searchParams.get("ns") ?? undefined;
  const isFactory = isFactoryRepository(repository);
  if (!isFactory && request.authorization !== token) return challenge(url, repository);
  if (!isPublished(sim, { repository, tag, registry })) {
    return isFactory ? factoryError(request) : unknownManifest();
  }
  return manifest(`${repository}:${tag}`);
}

function challenge(url: URL, repository: string): Reply {
  const realm = `realm="${url.origin}/token",service="${url.host}",scope="repository:${repository}:pull"`;
  return {
    ...registryError(401, "UNAUTHORIZED", "authentication required"),
    headers: { "www-authenticate": `Bearer ${realm}` },
  };
}

function registryError(status: number, code: string, message: string): Reply {
  const body = JSON.stringify({ errors: [{ code, message }] });
  return { status, type: "application/json", body };
}

/** The factory responds with 400 if it cannot build an image, and with 404 for an unknown schematic or version. */
function factoryError({ sim, parts }: RouteRequest): Reply {
  const id = parts.repository?.split("/").at(-1) ?? "";
  const version = (parts.tag ?? "").replace(/^v/, "");
  if (!sim.schematics.has(id)) return plain(404, `schematic ${id} not found`);
  const wanted = storedSchematics(sim).get(id)?.extensions ?? [];
  const isRelease = factoryVersions(sim).includes(version);
  if (isRelease && builtExtensions(sim, wanted, version) === undefined)
    return plain(400, `an official extension is not available for Talos version v${version}`);
  return plain(404, `version v${version} not found`);
}

function unknownManifest(): Reply {
  return registryError(404, "MANIFEST_UNKNOWN", "manifest unknown");
}

function manifest(name: string): Reply {
  const digestOf = (text: string): string =>
    `sha256:${createHash("sha256").update(text).digest("hex")}`;
  const manifests = architecturesOf(name).map((architecture) => ({
    mediaType: "application/vnd.oci.image.manifest.v1+json",
    digest: digestOf(`${name} ${architecture}`),
    size: 1024,
    platform: { architecture, os: "linux" },
  }));
  const body = JSON.stringify({ schemaVersion: 2, mediaType: indexType, manifests });
  return {
    status: 200,
    type: indexType,
    body,
    headers: { "docker-content-digest": digestOf(body) },
  };
}

/** The response of Go's routers to an unknown path. */
const notFound: Reply = plain(404, "404 page not found");

async function replyTo(sim: SimulatedCluster, request: IncomingMessage): Promise<Reply> {
  const url = new URL(request.url ?? "/", `http://${request.headers.host ?? "localhost"}`);
  const method = request.method === "HEAD" ? "GET" : request.method;
  const fitting = routes.filter(({ path }) => path.test(url.pathname));
  const route = fitting.find((candidate) => candidate.method === method);
  if (route === undefined)
    return fitting.length === 0 ? notFound : plain(405, "Method Not Allowed");
  try {
    const body = await bodyOf(request);
    const parts = route.path.exec(url.pathname)?.groups ?? {};
    return route.handle({ sim, url, parts, body, authorization: request.headers.authorization });
  } catch (error) {
    if (!(error instanceof ClusterError)) return plain(500, "internal error");
    return plain(error.code === "not-found" ? 404 : 400, error.message);
  }
}

const maxBodyBytes = 1024 * 1024;

async function bodyOf(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > maxBodyBytes) throw new ClusterError("invalid-argument", "request body too large");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
}
