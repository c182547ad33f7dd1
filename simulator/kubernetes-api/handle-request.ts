import type { IncomingMessage, ServerResponse } from "node:http";
import type { SimulatedClock } from "../cluster/clocks";
import { requirePermission } from "../cluster/defects/passive-defects";
import { requireCapacity } from "../cluster/faults/kubernetes-faults";
import { isJsonObject } from "../cluster/json";
import { admit } from "../cluster/kubernetes/recording-store";
import { checkEviction } from "../cluster/kubernetes/pdbs";
import type { KubernetesObject } from "../cluster/object-store";
import type { Operations } from "../cluster/operations";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { ApiError, statusOf, toApiError } from "./api-error";
import { type ApiResource, servedResources } from "./api-resources";
import { accessReviewPath, callOf, discover, metricsOf, reviewAccess } from "./discovery";
import { readableObjects } from "./readable-objects";
import { type Body, type ObjectRequest, parseObjectPath, readBody } from "./request";
import { proxyPod } from "./proxy-pod";
import { serveWatch } from "./serve-watch";
import { patchObject } from "./verbs/patch-object";
import { type EventHistory, listObjects } from "./verbs/read-objects";
import {
  createObject,
  deleteObject,
  evictPod,
  type NamedRequest,
  objectOf,
  readObject,
  updateObject,
} from "./verbs/write-objects";
import { toWireJson } from "./wire-times";
import { proxyHealth } from "./proxy-health";

/** The dependencies of the request handlers. */
export interface KubernetesApiSetting {
  readonly sim: SimulatedCluster;
  readonly operations: Pick<Operations, "evictPod">;
  /** Real time, for watch timeouts. */
  readonly realClock: SimulatedClock;
  /** Converts simulated milliseconds to a date, for timestamps that kubelets write. */
  readonly calendar: (simulatedTime: number) => Date;
}

/** The dependencies of all requests except watches. */
interface ChangeSetting extends Omit<KubernetesApiSetting, "realClock"> {
  /** The node whose API server the client has addressed. Absent behind the load balancer. */
  readonly server?: SimulatedNode | undefined;
}

export interface HandlerSetting extends ChangeSetting, KubernetesApiSetting {
  readonly history: EventHistory;
}

/** Handles one authenticated request. Errors become Status objects. */
export async function handleHttpRequest(
  setting: HandlerSetting,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = new URL(request.url ?? "/", "https://kubernetes");
  const method = request.method ?? "GET";
  try {
    const target = parseObjectPath(url.pathname, servedResources(setting.sim));
    if (target !== undefined && isWatch(method, url, target)) {
      streamWatch(setting, { ...target, query: url.searchParams }, response);
      return;
    }
    const client = request.headers["user-agent"]?.split("/")[0];
    const { code, body } = handleRequest(setting, {
      method,
      url,
      client,
      body: await readBody(request),
    });
    sendJson(response, code, body, (value) => toWireJson(value, setting.calendar));
  } catch (error) {
    const apiError = toApiError(error);
    sendJson(response, apiError.code, statusOf(apiError));
  }
}

function isWatch(method: string, url: URL, target: ObjectRequest): boolean {
  const watch = url.searchParams.get("watch");
  return (
    method === "GET" && target.subresource === undefined && (watch === "true" || watch === "1")
  );
}

function streamWatch(
  setting: HandlerSetting,
  target: ObjectRequest & { query: URLSearchParams },
  response: ServerResponse,
): void {
  // The headers wait until the request is known to succeed.
  const open = (): ServerResponse =>
    response.headersSent
      ? response
      : response.writeHead(200, { "content-type": "application/json" });
  const stop = serveWatch(setting, target, {
    send: (line) => void open().write(`${toWireJson(line, setting.calendar)}\n`),
    end: () => void open().end(),
  });
  open().flushHeaders();
  response.on("close", stop);
}

/** A request, independent of its transport. */
interface ApiRequest {
  readonly method: string;
  readonly url: URL;
  readonly body: Body;
  /** The name in the User-Agent, which is the default field manager. */
  readonly client?: string | undefined;
}

interface ApiResponse {
  readonly code: number;
  readonly body: unknown;
}

/** Handles any request except a watch. @throws ApiError or ClusterError. */
export function handleRequest(setting: ChangeSetting, request: ApiRequest): ApiResponse {
  const { method, url } = request;
  requireCapacity(setting.sim);
  const resources = servedResources(setting.sim);
  const target = parseObjectPath(url.pathname, resources);
  if (target !== undefined) {
    requirePermission(setting.sim, callOf(method, target));
    return handleObject(setting, { ...request, target });
  }
  if (method === "POST" && url.pathname === accessReviewPath) {
    return { code: 201, body: reviewAccess(setting.sim, request.body.value) };
  }
  return handlePath(setting, url.pathname, resources);
}

function handleObject(
  setting: ChangeSetting,
  request: ApiRequest & { readonly target: ObjectRequest },
): ApiResponse {
  const { method, url, target, body } = request;
  const { name } = target;
  const isDryRun = url.searchParams.has("dryRun");
  if (name === undefined) return handleCollection(setting, request, isDryRun);
  const named: NamedRequest = { ...target, name };
  const store = setting.sim.kubernetes;
  // A dry run never reaches the store, but it does call webhooks.
  const updated = (object: KubernetesObject): ApiResponse => {
    if (!isDryRun) return { code: 200, body: object };
    return { code: 200, body: admit(setting.sim, { operation: "UPDATE", object, isDryRun }) };
  };
  switch (method) {
    case "GET":
      return handleGet(setting, named, url);
    case "PUT": {
      const manager = url.searchParams.get("fieldManager") ?? request.client ?? "";
      return updated(updateObject(store, named, { body: body.value, isDryRun, manager }));
    }
    case "PATCH": {
      const manager = url.searchParams.get("fieldManager") ?? "";
      return updated(patchObject(store, named, { body, isDryRun, manager }));
    }
    case "DELETE":
      return { code: 200, body: deleteObject(store, named, { body: body.value, isDryRun }) };
    case "POST":
      if (target.subresource === "eviction") {
        return evict(setting, named, { body: body.value, isDryRun });
      }
      throw methodNotAllowed();
    default:
      throw methodNotAllowed();
  }
}

function handleGet(setting: ChangeSetting, named: NamedRequest, url: URL): ApiResponse {
  if (named.resource.kind !== "Pod" || named.subresource !== "proxy")
    return { code: 200, body: readObject(readableObjects(setting), named) };
  const body = proxyPod(setting.sim, named, setting.server);
  return proxyHealth(setting, named, url) ?? { code: 200, body };
}

function handleCollection(
  setting: ChangeSetting,
  { method, url, target, body }: ApiRequest & { readonly target: ObjectRequest },
  isDryRun: boolean,
): ApiResponse {
  if (method === "GET") {
    return { code: 200, body: listObjects(readableObjects(setting), target, url.searchParams) };
  }
  if (method === "POST") {
    const { sim } = setting;
    // Admission comes before the check that the name is free.
    const given = isDryRun
      ? admit(sim, { operation: "CREATE", object: objectOf(body.value, target), isDryRun })
      : body.value;
    return { code: 201, body: createObject(sim.kubernetes, target, { body: given, isDryRun }) };
  }
  throw methodNotAllowed();
}

function methodNotAllowed(): ApiError {
  return new ApiError(
    { code: 405, reason: "MethodNotAllowed" },
    "the server does not allow this method on the requested resource",
  );
}

function evict(
  { sim, operations }: ChangeSetting,
  named: NamedRequest,
  request: { readonly body: unknown; readonly isDryRun: boolean },
): ApiResponse {
  readObject(sim.kubernetes, named);
  const isDryRun = request.isDryRun || isEvictionDryRun(request.body);
  const uid = wantedUid(request.body);
  const body = evictPod((namespace, name) => {
    const eviction = { namespace, name, ...(uid === undefined ? {} : { uid }) };
    if (isDryRun) checkEviction(sim, eviction);
    else operations.evictPod(sim, eviction);
  }, named);
  return { code: 201, body };
}

/** kubectl requests a dry run inside the Eviction. */
function isEvictionDryRun(body: unknown): boolean {
  const options = isJsonObject(body) ? body.deleteOptions : undefined;
  return isJsonObject(options) && Array.isArray(options.dryRun) && options.dryRun.length > 0;
}

/** The precondition that an Eviction carries in its delete options. */
function wantedUid(body: unknown): string | undefined {
  const options = isJsonObject(body) ? body.deleteOptions : undefined;
  const preconditions = isJsonObject(options) ? options.preconditions : undefined;
  const uid = isJsonObject(preconditions) ? preconditions.uid : undefined;
  return typeof uid === "string" ? uid : undefined;
}

function handlePath(
  { sim }: ChangeSetting,
  path: string,
  resources: readonly ApiResource[],
): ApiResponse {
  if (/^\/(healthz|livez|readyz)$/.test(path)) return { code: 200, body: "ok" };
  if (path === "/version") return { code: 200, body: versionOf(sim) };
  if (path === "/metrics") return { code: 200, body: metricsOf(sim) };
  const found = discover(path, resources);
  if (found === undefined) {
    throw new ApiError(
      { code: 404, reason: "NotFound" },
      "the server could not find the requested resource",
    );
  }
  return { code: 200, body: found };
}

/** The version of the API server that runs on the first control-plane node which has one. */
function versionOf(sim: SimulatedCluster): object {
  const images = [...sim.nodes.values()].map(
    (node) => node.staticPods.get("kube-apiserver")?.image,
  );
  const gitVersion =
    images
      .find((image) => image !== undefined)
      ?.split(":")
      .at(-1) ?? "v0.0.0";
  const [, major = "", minor = ""] = /^v(\d+)\.(\d+)/.exec(gitVersion) ?? [];
  return { major, minor, gitVersion, platform: "linux/amd64" };
}

/** Sends a value as JSON, even if the client requested another format. */
export function sendJson(
  response: ServerResponse,
  code: number,
  body: unknown,
  serialize: (value: unknown) => string = JSON.stringify,
): void {
  if (response.destroyed) return;
  const isText = typeof body === "string";
  response.writeHead(code, { "content-type": isText ? "text/plain" : "application/json" });
  response.end(isText ? body : serialize(body));
}
