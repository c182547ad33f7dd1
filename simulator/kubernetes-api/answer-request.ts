import type { IncomingMessage, ServerResponse } from "node:http";
import type { SimulatedClock } from "../cluster/clocks";
import { demandPermission } from "../cluster/defects/seen-defects";
import { demandCapacity } from "../cluster/faults/kubernetes-faults";
import { isJsonObject } from "../cluster/json";
import { demandAdmission } from "../cluster/kubernetes/admission";
import { checkEviction } from "../cluster/kubernetes/budgets";
import type { KubernetesObject } from "../cluster/object-store";
import type { Operations } from "../cluster/operations";
import type { SimulatedCluster } from "../cluster/types";
import { ApiError, statusOf, toApiError } from "./api-error";
import { type ApiResource, servedResources } from "./api-resources";
import { accessReviewPath, callOf, discover, metricsOf, reviewAccess } from "./discovery";
import { readableObjects } from "./kubelet-leases";
import { type Body, type ObjectRequest, parseObjectPath, readBody } from "./request";
import { type AppliedBefore, patchObject } from "./verbs/patch-object";
import { type EventHistory, listObjects, watchObjects } from "./verbs/read-objects";
import {
  createObject,
  deleteObject,
  evictPod,
  type NamedRequest,
  readObject,
  updateObject,
} from "./verbs/write-objects";

/** What answering needs. */
export interface KubernetesApiSetting {
  readonly sim: SimulatedCluster;
  readonly operations: Pick<Operations, "evictPod">;
  /** Real time, for the time limits of watches. */
  readonly realClock: SimulatedClock;
  /** The date of a moment of the world, given in its milliseconds, for what kubelets write by their clocks. */
  readonly calendar: (simulatedTime: number) => Date;
}

/** What answering needs of all but watches. */
interface ChangeSetting extends Omit<KubernetesApiSetting, "realClock"> {
  readonly applied: AppliedBefore;
}

export interface AnswerSetting extends ChangeSetting, KubernetesApiSetting {
  readonly history: EventHistory;
}

/** Answers one request of an authenticated caller; errors become Status objects. */
export async function answerRequest(
  setting: AnswerSetting,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = new URL(request.url ?? "/", "https://kubernetes");
  const method = request.method ?? "GET";
  try {
    const target = parseObjectPath(url.pathname, servedResources(setting.sim));
    if (target !== undefined && isWatch(method, url, target)) {
      demandCapacity(setting.sim);
      streamWatch(setting, { ...target, query: url.searchParams }, response);
      return;
    }
    const { code, body } = answer(setting, { method, url, body: await readBody(request) });
    sendJson(response, code, body);
  } catch (error) {
    const refusal = toApiError(error);
    sendJson(response, refusal.code, statusOf(refusal));
  }
}

function isWatch(method: string, url: URL, target: ObjectRequest): boolean {
  const asked = url.searchParams.get("watch");
  return (
    method === "GET" && target.subresource === undefined && (asked === "true" || asked === "1")
  );
}

function streamWatch(
  setting: AnswerSetting,
  target: ObjectRequest & { query: URLSearchParams },
  response: ServerResponse,
): void {
  const pending: string[] = [];
  let write = (line: string): void => void pending.push(line);
  const stop = startWatch(setting, target, (line) => {
    write(`${JSON.stringify(line)}\n`);
  });
  response.writeHead(200, { "content-type": "application/json" });
  response.flushHeaders();
  write = (line) => void response.write(line);
  pending.forEach(write);
  if (stop === undefined) {
    response.end();
    return;
  }
  const seconds = Number(target.query.get("timeoutSeconds") ?? "0");
  const limit =
    seconds > 0 ? setting.realClock.after(seconds * 1000, () => void response.end()) : undefined;
  response.on("close", () => {
    stop();
    limit?.cancel();
  });
}

/** An expired version is told in the stream, which then ends (run: kube-apiserver 1.35.0). */
function startWatch(
  { sim, history }: AnswerSetting,
  target: ObjectRequest & { query: URLSearchParams },
  send: (line: object) => void,
): (() => void) | undefined {
  try {
    return watchObjects({ store: sim.kubernetes, history }, target, send);
  } catch (error) {
    const refusal = toApiError(error);
    if (refusal.code !== 410) throw refusal;
    send({ type: "ERROR", object: statusOf(refusal) });
    return undefined;
  }
}

/** One request, however it came. */
interface ApiRequest {
  readonly method: string;
  readonly url: URL;
  readonly body: Body;
}

interface Answer {
  readonly code: number;
  readonly body: unknown;
}

/** Answers all but watches. @throws ApiError, or WorldError, for a refusal. */
export function answer(setting: ChangeSetting, request: ApiRequest): Answer {
  const { method, url } = request;
  demandCapacity(setting.sim);
  const resources = servedResources(setting.sim);
  const target = parseObjectPath(url.pathname, resources);
  if (target !== undefined) {
    demandPermission(setting.sim, callOf(method, target));
    return answerObject(setting, { ...request, target });
  }
  if (method === "POST" && url.pathname === accessReviewPath) {
    return { code: 201, body: reviewAccess(setting.sim, request.body.value) };
  }
  return answerPath(setting, url.pathname, resources);
}

function answerObject(
  setting: ChangeSetting,
  asked: ApiRequest & { readonly target: ObjectRequest },
): Answer {
  const { method, url, target, body } = asked;
  const { name } = target;
  const isDryRun = url.searchParams.has("dryRun");
  if (name === undefined) return answerCollection(setting, asked, isDryRun);
  const named: NamedRequest = { ...target, name };
  const store = setting.sim.kubernetes;
  // A dry run never reaches the store, but it does call webhooks.
  const updated = (object: KubernetesObject): Answer => {
    if (isDryRun) demandAdmission(setting.sim, { operation: "UPDATE", object });
    return { code: 200, body: object };
  };
  switch (method) {
    case "GET":
      return { code: 200, body: readObject(readableObjects(setting), named) };
    case "PUT":
      return updated(updateObject(store, named, { body: body.value, isDryRun }));
    case "PATCH": {
      const manager = url.searchParams.get("fieldManager") ?? "";
      return updated(
        patchObject({ store, applied: setting.applied }, named, { body, isDryRun, manager }),
      );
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

function answerCollection(
  setting: ChangeSetting,
  { method, url, target, body }: ApiRequest & { readonly target: ObjectRequest },
  isDryRun: boolean,
): Answer {
  if (method === "GET") {
    return { code: 200, body: listObjects(readableObjects(setting), target, url.searchParams) };
  }
  if (method === "POST") {
    const asked = { body: body.value, isDryRun };
    const object = createObject(setting.sim.kubernetes, target, asked);
    if (isDryRun) demandAdmission(setting.sim, { operation: "CREATE", object });
    return { code: 201, body: object };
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
  asked: { readonly body: unknown; readonly isDryRun: boolean },
): Answer {
  readObject(sim.kubernetes, named);
  const isDryRun = asked.isDryRun || isEvictionDryRun(asked.body);
  const uid = wantedUid(asked.body);
  const body = evictPod((namespace, name) => {
    const eviction = { namespace, name, ...(uid === undefined ? {} : { uid }) };
    if (isDryRun) checkEviction(sim, eviction);
    else operations.evictPod(sim, eviction);
  }, named);
  return { code: 201, body };
}

/** kubectl asks for a dry run inside the Eviction. */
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

function answerPath(
  { sim }: ChangeSetting,
  path: string,
  resources: readonly ApiResource[],
): Answer {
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

/** Sends a value as JSON, even where the caller asks for another form. */
export function sendJson(response: ServerResponse, code: number, body: unknown): void {
  if (response.destroyed) return;
  const isText = typeof body === "string";
  response.writeHead(code, { "content-type": isText ? "text/plain" : "application/json" });
  response.end(isText ? body : JSON.stringify(body));
}
