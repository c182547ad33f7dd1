import { fieldsOf, listOf, parseJson, textIn } from "../../model/fields";
import { parseVersion, type Version } from "../../model/version";
import { PortError } from "../../ports";
import type { FactoryExtension, ImageFactory, ImageRegistry } from "../../ports/images";
import { parseImageReference } from "../../model/images";
import {
  addressOf,
  type WebResponse,
  sendRequest,
  mirrorOf,
  type WebRequest,
  resolveAddress,
  statusError,
  type WebOptions,
} from "../system/http";

/**
 * Image Factory client (image-factory docs/api.md). Throws PortError: `unreachable`, `not-permitted`, `unsupported`
 * if the host is not a factory, else `other`.
 */
export function imageFactory(options: WebOptions): ImageFactory {
  const send = (
    factory: string,
    path: string,
    request: Omit<WebRequest, "url"> = { method: "GET" },
  ): Promise<WebResponse> =>
    sendRequest({ ...request, url: new URL(path, addressOf(factory, options)) }, options);
  return {
    schematic: async (factory, id) => {
      const response = await send(factory, `/schematics/${id}`);
      if (response.status === 200) return response.text;
      if (response.status !== 404) throw statusError(response);
      if (!isFactory(response)) throw notFactory(factory);
      return undefined;
    },
    createSchematic: async (factory, canonicalYaml) =>
      createdId(
        factory,
        await send(factory, "/schematics", {
          method: "POST",
          headers: { "content-type": "application/yaml" },
          body: canonicalYaml,
        }),
      ),
    versions: async (factory) => readVersions(factory, await send(factory, "/versions")),
    brokenVersions: async (factory) =>
      readVersions(factory, await send(factory, "/versions?broken=true")),
    extensions: async (factory, talosVersion) => {
      const response = await send(factory, `/version/v${talosVersion}/extensions/official`);
      return readList(factory, response).flatMap(readExtension);
    },
  };
}

/**
 * A factory's 404 mentions the schematic (internal/frontend/http/configuration.go). A 404 from any other server does
 * not mean that the schematic is missing.
 */
function isFactory({ text }: WebResponse): boolean {
  return /schematic/i.test(text);
}

function createdId(factory: string, response: WebResponse): string {
  if (response.status === 404 || response.status === 405) throw notFactory(factory);
  if (response.status !== 201 && response.status !== 200) throw statusError(response);
  const id = fieldsOf(parseJson(response.text))["id"];
  if (typeof id !== "string") throw notFactory(factory);
  return id;
}

function readList(factory: string, response: WebResponse): readonly unknown[] {
  if (response.status === 404 && response.text.includes("page not found"))
    throw notFactory(factory);
  if (response.status !== 200) throw statusError(response);
  const list = parseJson(response.text);
  if (list === null) return [];
  if (!Array.isArray(list)) throw notFactory(factory);
  return list;
}

function readVersions(factory: string, response: WebResponse): readonly Version[] {
  return readList(factory, response).flatMap((tag) =>
    typeof tag === "string" ? (parseVersion(tag) ?? []) : [],
  );
}

function readExtension(entry: unknown): FactoryExtension[] {
  const name = fieldsOf(entry)["name"];
  return typeof name === "string" ? [{ name }] : [];
}

function notFactory(factory: string): PortError {
  return new PortError({
    kind: "unsupported",
    message: `${factory} is reachable but is not an Image Factory`,
  });
}

/**
 * Checks anonymously whether an image exists in a container registry. Throws PortError: `unreachable` (also for an
 * untrusted certificate), `not-permitted` if anonymous access is denied, else `other`.
 */
export function imageRegistry(options: WebOptions): ImageRegistry {
  const requestFor = (reference: string): WebRequest => {
    const request = manifestRequest(reference, options);
    if (request !== undefined) return request;
    throw new PortError({ kind: "other", message: `${reference} is not an image reference` });
  };
  return {
    exists: async (reference) =>
      manifestExists(await sendAnonymously(requestFor(reference), options)),
    architectures: async (reference) =>
      readArchitectures({ ...requestFor(reference), method: "GET" }, options),
  };
}

/** An index lists its platforms. An image for one platform names it in its configuration (OCI image specification). */
async function readArchitectures(
  request: WebRequest,
  options: WebOptions,
): Promise<readonly string[] | undefined> {
  const response = await sendWithToken(request, options);
  if (!manifestExists(response)) return undefined;
  const { manifests, config } = fieldsOf(parseJson(response.text));
  const platforms = listOf(manifests).map(({ platform }) => fieldsOf(platform));
  const digest = textIn(fieldsOf(config)["digest"]) ?? "";
  if (/^\w+:\w+$/.test(digest)) {
    const url = new URL(`../blobs/${digest}${request.url.search}`, request.url);
    const blob = await sendWithToken({ method: "GET", url }, options);
    if (blob.status !== 200) throw statusError(blob);
    platforms.push(fieldsOf(parseJson(blob.text)));
  }
  const found = platforms
    .filter(({ os }) => os === "linux")
    .flatMap(({ architecture }) => textIn(architecture) ?? []);
  if (found.length > 0) return found;
  throw new PortError({
    kind: "other",
    message: `${request.url.host} names no Linux platform for it`,
  });
}

/** Some registries and proxies do not support HEAD. */
async function sendAnonymously(request: WebRequest, options: WebOptions): Promise<WebResponse> {
  const response = await sendWithToken(request, options);
  return response.status === 405 ? sendWithToken({ ...request, method: "GET" }, options) : response;
}

async function sendWithToken(request: WebRequest, options: WebOptions): Promise<WebResponse> {
  const response = await sendRequest(request, options);
  if (response.status !== 401) return response;
  const token = await bearerToken(response, options);
  if (token === undefined) return response;
  const headers = { ...request.headers, authorization: `Bearer ${token}` };
  return sendRequest({ ...request, url: response.url, headers }, options);
}

/**
 * 400 over HTTPS means that a factory cannot build the image (internal/frontend/http/http.go, MatchError), so it counts
 * as missing. Over plain HTTP, 400 may only mean that the server requires HTTPS.
 */
function manifestExists(response: WebResponse): boolean {
  const isRefused = response.status === 400 && response.url.protocol === "https:";
  if (response.status === 404 || isRefused) return false;
  if (response.status >= 200 && response.status < 300) return true;
  throw statusError(response);
}

/** OCI and Docker media types. Without Docker's, registries return 404 for older images. */
const accept = [
  "application/vnd.oci.image.index.v1+json",
  "application/vnd.oci.image.manifest.v1+json",
  "application/vnd.docker.distribution.manifest.list.v2+json",
  "application/vnd.docker.distribution.manifest.v2+json",
].join(", ");

/**
 * The request for an image's manifest (OCI distribution specification, "Pulling manifests"), or undefined for an
 * invalid reference. As in containerd, the tag defaults to `latest` and the registry to Docker Hub.
 */
export function manifestRequest(reference: string, options: WebOptions): WebRequest | undefined {
  const image = parseImageReference(reference);
  if (image === undefined) return undefined;
  const host = image.registry ?? "docker.io";
  // For example `127.0.0.0.0.0.1:5000`, which is a valid reference but not a valid host.
  if (!URL.canParse(`https://${host}`)) return undefined;
  const isHub = host === "docker.io" || host === "index.docker.io";
  const repository =
    isHub && !image.repository.includes("/") ? `library/${image.repository}` : image.repository;
  const url = addressOf(
    isHub && mirrorOf(host, options) === undefined ? "registry-1.docker.io" : host,
    options,
  );
  url.pathname = `/v2/${repository}/manifests/${image.digest ?? image.tag ?? "latest"}`;
  // `ns` names the upstream registry for the mirror (containerd docs/hosts.md).
  if (mirrorOf(host, options) !== undefined) url.searchParams.set("ns", host);
  return { method: "HEAD", url, headers: { accept } };
}

/** A Bearer challenge (distribution specification, token authentication). */
interface Challenge {
  readonly realm: string;
  readonly parameters: readonly (readonly [string, string])[];
}

/**
 * Fetches a token for anonymous pulls. Returns undefined if the 401 response names no realm. Throws PortError,
 * `not-permitted` if anonymous access is denied.
 */
export async function bearerToken(
  refused: WebResponse,
  options: WebOptions,
): Promise<string | undefined> {
  const challenge = readChallenge(refused.headers["www-authenticate"] ?? "");
  const url = challenge && resolveAddress(challenge.realm, refused.url);
  if (challenge === undefined || url === undefined) return undefined;
  for (const [name, value] of challenge.parameters) url.searchParams.set(name, value);
  const response = await sendRequest({ method: "GET", url }, options);
  if (response.status !== 200) throw statusError(response);
  const token = tokenIn(response.text);
  if (token !== undefined) return token;
  const message = `${url.host} returned no token for ${refused.url.host}`;
  throw new PortError({ kind: "not-permitted", message });
}

function readChallenge(header: string): Challenge | undefined {
  const bearer = /(?:^|,\s*)Bearer\s+(?<rest>.*)$/i.exec(header)?.groups?.rest;
  if (bearer === undefined) return undefined;
  const pairs = [
    ...bearer.matchAll(/\b(?<name>\w+)\s*=\s*(?:"(?<quoted>[^"]*)"|(?<plain>[^\s,"]+))/g),
  ].map(({ groups }) => [groups?.name ?? "", groups?.quoted ?? groups?.plain ?? ""] as const);
  const realm = pairs.find(([name]) => name === "realm")?.[1];
  const parameters = pairs.filter(([name]) => name === "service" || name === "scope");
  return realm === undefined ? undefined : { realm, parameters };
}

/** `token`, or `access_token` as OAuth calls it. */
function tokenIn(text: string): string | undefined {
  const { token, access_token } = fieldsOf(parseJson(text));
  return textIn(token ?? access_token);
}
