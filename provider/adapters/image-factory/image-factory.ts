import { parseVersion, type Version } from "../../model/version";
import { PortError } from "../../ports";
import type { FactoryExtension, ImageFactory, ImageRegistry } from "../../ports/images";
import { parseImageReference } from "../../model/images";
import {
  addressOf,
  type Answer,
  ask,
  mirrorOf,
  type Question,
  resolveAddress,
  statusError,
  type WebOptions,
} from "./http";

/**
 * Asks image factories over HTTPS (image-factory docs/api.md). Throws PortError: `unreachable`, `not-permitted`,
 * `unsupported` where the host answers but is no factory, else `other`.
 */
export function imageFactory(options: WebOptions): ImageFactory {
  const send = (
    factory: string,
    path: string,
    question: Omit<Question, "url"> = { method: "GET" },
  ): Promise<Answer> =>
    ask({ ...question, url: new URL(path, addressOf(factory, options)) }, options);
  return {
    schematic: async (factory, id) => {
      const answer = await send(factory, `/schematics/${id}`);
      if (answer.status === 404) return isFactory(answer) ? undefined : raise(notFactory(factory));
      return answer.status === 200 ? answer.text : raise(statusError(answer));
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
      const answer = await send(factory, `/version/v${talosVersion}/extensions/official`);
      return readList(factory, answer).flatMap(readExtension);
    },
  };
}

/**
 * A factory says so in words; another server's 404 says nothing about schematics
 * (internal/frontend/http/configuration.go).
 */
function isFactory({ text }: Answer): boolean {
  return /schematic/i.test(text);
}

function createdId(factory: string, answer: Answer): string {
  if (answer.status === 404 || answer.status === 405) throw notFactory(factory);
  if (answer.status !== 201 && answer.status !== 200) throw statusError(answer);
  const id = fieldOf(parseJson(factory, answer), "id");
  if (typeof id !== "string") throw notFactory(factory);
  return id;
}

function readList(factory: string, answer: Answer): readonly unknown[] {
  if (answer.status === 404 && answer.text.includes("page not found")) throw notFactory(factory);
  if (answer.status !== 200) throw statusError(answer);
  const list = parseJson(factory, answer);
  if (list === null) return [];
  if (!Array.isArray(list)) throw notFactory(factory);
  return list;
}

function readVersions(factory: string, answer: Answer): readonly Version[] {
  return readList(factory, answer).flatMap((tag) =>
    typeof tag === "string" ? (parseVersion(tag) ?? []) : [],
  );
}

function readExtension(entry: unknown): FactoryExtension[] {
  const name = fieldOf(entry, "name");
  return typeof name === "string" ? [{ name }] : [];
}

function parseJson(factory: string, { text }: Answer): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    throw notFactory(factory);
  }
}

function fieldOf(value: unknown, name: string): unknown {
  if (typeof value !== "object" || value === null) return undefined;
  return Object.entries(value).find(([key]) => key === name)?.[1];
}

function notFactory(factory: string): PortError {
  return new PortError({
    kind: "unsupported",
    message: `${factory} answers, but not as an image factory`,
  });
}

function raise(error: PortError): never {
  throw error;
}

/**
 * Asks container registries over HTTPS whether an image is there, anonymously. Throws PortError: `unreachable`, also
 * where a certificate is not trusted; `not-permitted` where strangers may not ask; else `other`.
 */
export function imageRegistry(options: WebOptions): ImageRegistry {
  return {
    exists: async (reference) => {
      const question = registryQuestion(reference, options);
      if (question === undefined) {
        throw new PortError({ kind: "other", message: `${reference} is not an image reference` });
      }
      return isThere(await askAsStranger(question, options));
    },
  };
}

/** Some registries and proxies answer no HEAD. */
async function askAsStranger(question: Question, options: WebOptions): Promise<Answer> {
  const answer = await askWithToken(question, options);
  return answer.status === 405 ? askWithToken({ ...question, method: "GET" }, options) : answer;
}

async function askWithToken(question: Question, options: WebOptions): Promise<Answer> {
  const answer = await ask(question, options);
  if (answer.status !== 401) return answer;
  const token = await bearerToken(answer, options);
  if (token === undefined) return answer;
  const headers = { ...question.headers, authorization: `Bearer ${token}` };
  return ask({ ...question, url: answer.url, headers }, options);
}

/**
 * 404: there is none. 400 over HTTPS: a factory cannot make it (internal/frontend/http/http.go, MatchError), so it
 * cannot be pulled either. Over plain HTTP it may only mean that the server wants HTTPS.
 */
function isThere(answer: Answer): boolean {
  const isRefused = answer.status === 400 && answer.url.protocol === "https:";
  if (answer.status === 404 || isRefused) return false;
  if (answer.status >= 200 && answer.status < 300) return true;
  throw statusError(answer);
}

/** Indexes and manifests, of OCI and of Docker; without Docker's, registries of old images answer 404. */
const accept = [
  "application/vnd.oci.image.index.v1+json",
  "application/vnd.oci.image.manifest.v1+json",
  "application/vnd.docker.distribution.manifest.list.v2+json",
  "application/vnd.docker.distribution.manifest.v2+json",
].join(", ");

/**
 * The question for an image's manifest (OCI distribution specification, "Pulling manifests"); undefined where the
 * text is no reference. Without tag and digest it is `latest`; names without a registry are Docker Hub's, as
 * containerd reads them.
 */
export function registryQuestion(reference: string, options: WebOptions): Question | undefined {
  const image = parseImageReference(reference);
  if (image === undefined) return undefined;
  const host = image.registry ?? "docker.io";
  // Such as `127.0.0.0.0.0.1:5000`, which looks like a name and is none.
  if (!URL.canParse(`https://${host}`)) return undefined;
  const isHub = host === "docker.io" || host === "index.docker.io";
  const repository =
    isHub && !image.repository.includes("/") ? `library/${image.repository}` : image.repository;
  const url = addressOf(
    isHub && mirrorOf(host, options) === undefined ? "registry-1.docker.io" : host,
    options,
  );
  url.pathname = `/v2/${repository}/manifests/${image.digest ?? image.tag ?? "latest"}`;
  // A mirror learns which registry is meant, as from containerd (containerd docs/hosts.md).
  if (mirrorOf(host, options) !== undefined) url.searchParams.set("ns", host);
  return { method: "HEAD", url, headers: { accept } };
}

/** What a registry wants before it answers (distribution specification, token authentication). */
interface Challenge {
  readonly realm: string;
  readonly parameters: readonly (readonly [string, string])[];
}

/**
 * Fetches a token for anonymous reads; undefined where the registry's 401 names no place for it. Throws PortError,
 * `not-permitted` where anonymous reads are refused.
 */
export async function bearerToken(
  refused: Answer,
  options: WebOptions,
): Promise<string | undefined> {
  const challenge = readChallenge(refused.headers.get("www-authenticate") ?? "");
  const url = challenge && resolveAddress(challenge.realm, refused.url);
  if (challenge === undefined || url === undefined) return undefined;
  for (const [name, value] of challenge.parameters) url.searchParams.set(name, value);
  const answer = await ask({ method: "GET", url }, options);
  if (answer.status !== 200) throw statusError(answer);
  const token = tokenIn(answer.text);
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
  try {
    const value = JSON.parse(text) as unknown;
    if (typeof value !== "object" || value === null) return undefined;
    const { token, access_token } = value as Record<string, unknown>;
    const found = token ?? access_token;
    return typeof found === "string" && found !== "" ? found : undefined;
  } catch {
    return undefined;
  }
}
