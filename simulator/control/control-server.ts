import { writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { join } from "node:path";
import type { Simulator } from "../start-simulator";
import { injectDefect } from "../cluster/defects/inject-defect";
import { armFault } from "../cluster/faults";
import { findNode } from "../cluster/nodes";
import { loseEtcd } from "../cluster/operations/etcd";
import { upgradeOutOfBand } from "../cluster/operations/upgrade";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { ClusterError } from "../cluster/cluster-error";
import { checkedDefect, checkedFault } from "./simulator-arguments";
import { simulatorState } from "./simulator-state";

/** Lets other processes inspect a simulator and inject faults into it. */
interface ControlServer {
  /** `http://127.0.0.1:<port>`. Also written to `control.json` in the simulator's directory. */
  readonly address: string;
  close(): void;
}

/** Opens the control endpoint on loopback. `routesOf` lists its routes. */
export async function openControlServer(
  simulator: Simulator,
  stop: () => void,
): Promise<ControlServer> {
  const routes = routesOf(simulator);
  const server = createServer((request, response) => {
    if (request.url === "/stop") response.once("finish", stop);
    void handleRequest(routes, request, response);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const bound = server.address();
  const port = typeof bound === "object" && bound !== null ? bound.port : 0;
  const address = `http://127.0.0.1:${port}`;
  const description = {
    address,
    talosconfig: simulator.talosconfigPath,
    kubeconfig: simulator.kubeconfigPath,
  };
  await writeFile(join(simulator.directory, "control.json"), JSON.stringify(description), {
    mode: 0o600,
  });
  return {
    address,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

type Route = (body: unknown) => unknown;

interface SignBody {
  readonly roles?: readonly string[];
  readonly expired?: boolean;
  readonly isByStranger?: boolean;
}

function routesOf(simulator: Simulator): ReadonlyMap<string, Route> {
  const { sim } = simulator;
  const faults = trackInjections((body) => armFault(sim, checkedFault(body)));
  const defects = trackInjections((body) => injectDefect(sim, checkedDefect(body)));
  return new Map<string, Route>([
    ["GET /state", () => simulatorState(simulator)],
    ["GET /calls", () => simulator.calls()],
    [
      "POST /out-of-band",
      (body) => {
        changeOutOfBand(sim, body as { node: string; talosVersion: string });
        return { changed: true };
      },
    ],
    [
      "POST /lose-etcd",
      (body) => {
        loseEtcdOf(sim, body as { node: string });
        return { lost: true };
      },
    ],
    ["POST /fault", (body) => ({ armed: faults.begin(body) })],
    ["DELETE /fault", (body) => ({ armed: faults.end(body) })],
    ["POST /defect", (body) => ({ planted: defects.begin(body) })],
    ["DELETE /defect", (body) => ({ planted: defects.end(body) })],
    ["POST /finish", () => ({ violations: simulator.checker?.finish() ?? [] })],
    ["POST /stop", () => ({ stopping: true })],
    ["POST /sign", (body) => sign(simulator, body as SignBody)],
  ]);
}

async function sign(simulator: Simulator, body: SignBody): Promise<{ talosconfig: string }> {
  const { roles, expired, isByStranger } = body;
  const talosconfig = await simulator.sign({
    ...(roles ? { roles } : {}),
    ...(expired ? { validity: expiredValidity(simulator) } : {}),
    ...(isByStranger ? { isByStranger } : {}),
  });
  return { talosconfig };
}

/** A one-hour validity period that ended an hour before the simulator started. */
function expiredValidity({ calendar }: Simulator): { notBefore: Date; notAfter: Date } {
  const startedAt = calendar(0).getTime();
  const hour = 3_600_000;
  return { notBefore: new Date(startedAt - 2 * hour), notAfter: new Date(startedAt - hour) };
}

async function handleRequest(
  routes: ReadonlyMap<string, Route>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const respond = (code: number, body: unknown): void => {
    response.writeHead(code, { "content-type": "application/json", connection: "close" });
    response.end(JSON.stringify(body));
  };
  const route = routes.get(`${request.method ?? ""} ${request.url ?? ""}`);
  if (route === undefined) {
    respond(404, { error: `unknown route ${request.method ?? ""} ${request.url ?? ""}` });
    return;
  }
  try {
    respond(200, await route(await readJson(request)));
  } catch (error) {
    const isClientError = error instanceof ClusterError || error instanceof SyntaxError;
    respond(isClientError ? 400 : 500, {
      error: error instanceof Error ? error.message : "failed",
    });
  }
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(Buffer.from(chunk as Uint8Array));
  const text = Buffer.concat(chunks).toString("utf8");
  return text === "" ? {} : (JSON.parse(text) as unknown);
}

/**
 * Immediately switches a node to another Talos version, as if another tool had upgraded it.
 *
 * @throws ClusterError `not-found`, or `invalid-argument` without a version.
 */
export function changeOutOfBand(
  sim: SimulatedCluster,
  { node: name, talosVersion }: { node: string; talosVersion: string },
): void {
  const node = requireNode(sim, name);
  if (!/^\d+\.\d+\.\d+/.test(talosVersion)) {
    throw new ClusterError("invalid-argument", `talosVersion ${talosVersion} is not a version`);
  }
  upgradeOutOfBand(sim, node, talosVersion);
}

function requireNode(sim: SimulatedCluster, name: string): SimulatedNode {
  const node = findNode(sim, name);
  if (node === undefined) throw new ClusterError("not-found", `node ${name} does not exist`);
  return node;
}

/** Corrupts the etcd data of a node. @throws ClusterError `not-found`. */
export function loseEtcdOf(sim: SimulatedCluster, { node }: { node: string }): void {
  loseEtcd(sim, requireNode(sim, node));
}

/** The active faults or defects, identified by their JSON. */
interface Injections {
  /** Injects one, and returns how many are active. */
  begin(what: unknown): number;
  /** Clears the one with the same JSON, if any, and returns how many are active. */
  end(what: unknown): number;
}

/** Stores the function that clears each injected fault or defect. */
export function trackInjections(start: (what: unknown) => () => void): Injections {
  const clears = new Map<string, () => void>();
  return {
    begin: (what) => {
      clears.set(JSON.stringify(what), start(what));
      return clears.size;
    },
    end: (what) => {
      const key = JSON.stringify(what);
      clears.get(key)?.();
      clears.delete(key);
      return clears.size;
    },
  };
}
