import { writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { join } from "node:path";
import type { Simulator } from "../start-simulator";
import { plantDefect } from "../cluster/defects/plant-defect";
import { armFault } from "../cluster/faults";
import { findNode } from "../cluster/nodes";
import { loseEtcd } from "../cluster/operations/etcd";
import { upgradeOutOfBand } from "../cluster/operations/upgrade";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { ClusterError } from "../cluster/cluster-error";
import { checkedDefect, checkedFault } from "./simulator-arguments";
import { simulatorState } from "./simulator-state";

/** A way for other processes to ask a sandbox for its truth and to let things go wrong in it. */
interface ControlServer {
  /** `http://127.0.0.1:<port>`; also in `control.json` of the sandbox's directory. */
  readonly address: string;
  close(): void;
}

/** Opens the control endpoint on loopback. `routesOf` lists what it answers. */
export async function openControlServer(
  simulator: Simulator,
  stop: () => void,
): Promise<ControlServer> {
  const routes = routesOf(simulator);
  const server = createServer((request, response) => {
    if (request.url === "/stop") response.once("finish", stop);
    void answer(routes, request, response);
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
  const faults = keepLifts((body) => armFault(sim, checkedFault(body)));
  const defects = keepLifts((body) => plantDefect(sim, checkedDefect(body)));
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

/** An hour that ended an hour before the sandbox began. */
function expiredValidity({ calendar }: Simulator): { notBefore: Date; notAfter: Date } {
  const beginning = calendar(0).getTime();
  const hour = 3_600_000;
  return { notBefore: new Date(beginning - 2 * hour), notAfter: new Date(beginning - hour) };
}

async function answer(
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
    respond(404, { error: `there is no ${request.method ?? ""} ${request.url ?? ""} here` });
    return;
  }
  try {
    respond(200, await route(await readJson(request)));
  } catch (error) {
    const isRefusal = error instanceof ClusterError || error instanceof SyntaxError;
    respond(isRefusal ? 400 : 500, { error: error instanceof Error ? error.message : "failed" });
  }
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(Buffer.from(chunk as Uint8Array));
  const text = Buffer.concat(chunks).toString("utf8");
  return text === "" ? {} : (JSON.parse(text) as unknown);
}

/**
 * Gives a node another Talos version at once, as if another tool had upgraded it.
 *
 * @throws WorldError `not-found`, or `invalid-argument` without a version.
 */
export function changeOutOfBand(
  sim: SimulatedCluster,
  { node: name, talosVersion }: { node: string; talosVersion: string },
): void {
  const node = foundNode(sim, name);
  if (!/^\d+\.\d+\.\d+/.test(talosVersion)) {
    throw new ClusterError("invalid-argument", `talosVersion ${talosVersion} is no version`);
  }
  upgradeOutOfBand(sim, node, talosVersion);
}

function foundNode(sim: SimulatedCluster, name: string): SimulatedNode {
  const node = findNode(sim, name);
  if (node === undefined) throw new ClusterError("not-found", `node ${name} does not exist`);
  return node;
}

/** Damages the etcd data of a node. @throws WorldError `not-found`. */
export function loseEtcdOf(sim: SimulatedCluster, { node }: { node: string }): void {
  loseEtcd(sim, foundNode(sim, node));
}

/** Things that begin and end by request, known by their content. */
interface KeptLifts {
  /** Begins it and tells how many are under way. */
  begin(what: unknown): number;
  /** Ends what was begun with the same content, if anything was. */
  end(what: unknown): number;
}

/** Keeps the way back of each thing that was begun. */
export function keepLifts(start: (what: unknown) => () => void): KeptLifts {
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
