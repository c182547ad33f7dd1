import type { IncomingMessage } from "node:http";
import { fromBinary } from "@bufbuild/protobuf";
import { parse } from "yaml";
import { memoize } from "../../provider/model/memoize";
import { ConfigMapSchema, UnknownSchema } from "../proto/generated/kubernetes_pb";
import type { KubernetesObject } from "../cluster/object-store";
import { ApiError, badRequest } from "./api-error";
import { type ApiResource, apiResources } from "./api-resources";

const magic = Buffer.from("k8s\0", "latin1");

/**
 * Decodes a protobuf ConfigMap. talosctl 1.13.0 sends its inventory this way and does not fall back to JSON.
 *
 * @throws ApiError UnsupportedMediaType for another kind.
 */
export function decodeProtobuf(bytes: Buffer): unknown {
  if (!bytes.subarray(0, magic.length).equals(magic)) throw unsupported("no Kubernetes prefix");
  const { typeMeta, raw } = fromBinary(UnknownSchema, bytes.subarray(magic.length));
  const kind = typeMeta?.kind ?? "";
  if (kind === "DeleteOptions") return undefined;
  if (kind !== "ConfigMap") throw unsupported(`kind ${kind}`);
  const { metadata, data } = fromBinary(ConfigMapSchema, raw);
  return {
    apiVersion: typeMeta?.apiVersion ?? "v1",
    kind,
    metadata: {
      name: metadata?.name ?? "",
      ...(metadata?.namespace ? { namespace: metadata.namespace } : {}),
      ...(metadata?.uid ? { uid: metadata.uid } : {}),
      ...(metadata?.resourceVersion ? { resourceVersion: metadata.resourceVersion } : {}),
      ...filled("labels", metadata?.labels),
      ...filled("annotations", metadata?.annotations),
    },
    ...filled("data", data),
  };
}

function unsupported(what: string): ApiError {
  return new ApiError(
    { code: 415, reason: "UnsupportedMediaType" },
    `this server does not decode protobuf: ${what}`,
  );
}

function filled(key: string, map: Readonly<Record<string, string>> | undefined): object {
  return map === undefined || Object.keys(map).length === 0 ? {} : { [key]: map };
}

/** The target of a path below `/api` or `/apis`. */
export interface ObjectRequest {
  readonly resource: ApiResource;
  /** Undefined for cluster-scoped resources, and for a list over all namespaces. */
  readonly namespace: string | undefined;
  /** Undefined for the collection. */
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

/** Parses a path such as `/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy`; undefined for others. */
export function parseObjectPath(
  path: string,
  resources: readonly ApiResource[] = apiResources,
): ObjectRequest | undefined {
  const segments = splitPath(path);
  if (segments[0] === "api") return parseBelow(resources, "", segments.slice(1));
  if (segments[0] === "apis") return parseBelow(resources, segments[1] ?? "", segments.slice(2));
  return undefined;
}

/** Cached, because a run polls the same paths. */
const splitPath = memoize(1_000, (path): readonly string[] =>
  path.split("/").filter(Boolean).map(decodeURIComponent),
);

function parseBelow(
  resources: readonly ApiResource[],
  group: string,
  segments: readonly string[],
): ObjectRequest | undefined {
  const [version, ...rest] = segments;
  const isInNamespace = rest[0] === "namespaces" && rest.length >= 3;
  const [plural, name, subresource] = isInNamespace ? rest.slice(2) : rest;
  const resource = resources.find(
    (one) => one.group === group && one.version === version && one.plural === plural,
  );
  if (resource === undefined) return undefined;
  if (isInNamespace && !resource.isNamespaced) {
    // `/api/v1/namespaces/<name>/finalize` and the like name a subresource of the namespace.
    return undefined;
  }
  return { resource, namespace: isInNamespace ? rest[1] : undefined, name, subresource };
}

/** A parsed body and its media type without parameters. */
export interface Body {
  readonly mediaType: string;
  readonly value: unknown;
}

/**
 * Reads a JSON, YAML or, for the kinds that talosctl sends that way, protobuf body. An empty body is undefined.
 *
 * @throws ApiError UnsupportedMediaType, or BadRequest for a body that does not parse.
 */
export async function readBody(request: IncomingMessage): Promise<Body> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(Buffer.from(chunk as Uint8Array));
  const bytes = Buffer.concat(chunks);
  const mediaType = (request.headers["content-type"] ?? "application/json").split(";")[0]?.trim();
  return { mediaType: mediaType ?? "", value: parseBody(mediaType ?? "", bytes) };
}

/** Media type of Kubernetes' protobuf. */
const protobufType = "application/vnd.kubernetes.protobuf";

function parseBody(mediaType: string, bytes: Buffer): unknown {
  if (bytes.length === 0) return undefined;
  if (mediaType === protobufType) return decodeProtobuf(bytes);
  if (!/json$|yaml$/.test(mediaType)) {
    throw new ApiError(
      { code: 415, reason: "UnsupportedMediaType" },
      `the body of the request was in an unknown format - accepted media types include: application/json, application/yaml, ${protobufType}`,
    );
  }
  try {
    const text = bytes.toString("utf8");
    return mediaType.endsWith("yaml") ? (parse(text) as unknown) : JSON.parse(text);
  } catch (error) {
    throw badRequest(`the object provided is unrecognized: ${String(error)}`);
  }
}

export type ObjectFilter = (object: KubernetesObject) => boolean;

/** The filter for a query's `labelSelector` and `fieldSelector`. */
export function filterOf(query: URLSearchParams): ObjectFilter {
  const byLabels = labelFilter(query.get("labelSelector") ?? "");
  const byFields = fieldFilter(query.get("fieldSelector") ?? "");
  return (object) => byLabels(object) && byFields(object);
}

/**
 * Parses a label selector: `a=b`, `a!=b`, `a in (b,c)`, `a notin (b)`, `a`, `!a`, joined by commas.
 *
 * @throws ApiError BadRequest for anything else.
 */
export const labelFilter = memoize(1_000, (selector): ObjectFilter => {
  const terms = splitTerms(selector).map(labelTerm);
  return ({ metadata }) => terms.every((holds) => holds(metadata.labels ?? {}));
});

function splitTerms(selector: string): string[] {
  return selector
    .split(/,(?![^(]*\))/)
    .map((term) => term.trim())
    .filter((term) => term !== "");
}

type LabelTerm = (labels: Readonly<Record<string, string>>) => boolean;

function labelTerm(term: string): LabelTerm {
  const set = /^(\S+)\s+(in|notin)\s+\(([^)]*)\)$/.exec(term);
  if (set !== null) {
    const [, key = "", operator, list = ""] = set;
    const values = list.split(",").map((value) => value.trim());
    return operator === "in"
      ? (labels) => labels[key] !== undefined && values.includes(labels[key])
      : (labels) => labels[key] === undefined || !values.includes(labels[key]);
  }
  const comparison = /^([^\s=!]+)\s*(==|=|!=)\s*(\S*)$/.exec(term);
  if (comparison !== null) {
    const [, key = "", operator, value = ""] = comparison;
    return operator === "!="
      ? (labels) => labels[key] !== value
      : (labels) => labels[key] === value;
  }
  const existence = /^(!?)\s*([^\s=!]+)$/.exec(term);
  if (existence === null) throw badRequest(`unable to parse requirement: ${term}`);
  const [, negation, key = ""] = existence;
  return (labels) => key in labels !== (negation === "!");
}

/** Parses a field selector such as `spec.nodeName=a,status.phase!=Failed`; an absent field counts as empty. */
export const fieldFilter = memoize(1_000, (selector): ObjectFilter => {
  const terms = (selector.match(/(?:\\.|[^\\,])+/gs) ?? []).map(fieldTerm);
  return (object) => terms.every((holds) => holds(object));
});

/** A backslash escapes `,`, `=` and itself (Kubernetes: apimachinery/pkg/fields/selector.go). */
function fieldTerm(term: string): ObjectFilter {
  const comparison = /^([\w.]+)(==|=|!=)(.*)$/s.exec(term);
  if (comparison === null) throw badRequest(`invalid field selector: ${term}`);
  const [, path = "", operator, escaped = ""] = comparison;
  const value = escaped.replace(/\\([\\,=])/g, "$1");
  const keys = path.split(".");
  return (object) => (fieldAt(object, keys) === value) !== (operator === "!=");
}

function fieldAt(object: KubernetesObject, keys: readonly string[]): string {
  const found = keys.reduce<unknown>(
    (value, key) =>
      typeof value === "object" && value !== null
        ? (value as Record<string, unknown>)[key]
        : undefined,
    object,
  );
  return typeof found === "string" || typeof found === "boolean" || typeof found === "number"
    ? String(found)
    : "";
}
