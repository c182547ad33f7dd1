import { readFile } from "node:fs/promises";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { MachineService, type VersionResponse } from "../../simulator/proto/generated/machine_pb";
import { callsOf } from "../../simulator/proto/grpc";
import {
  addressOf,
  type Endpoint,
  parseTalosconfig,
  type TalosAccess,
} from "../../provider/adapters/talos/talosconfig";

/** Calls made with the gRPC library alone: the lower bound for observing a cluster. */
export interface MeasuredCalls {
  readonly milliseconds: number;
  /** CPU time of one call. */
  readonly processorMs: number;
}

/** Calls `Version`, which has the smallest response, on the nodes in turn. Prints the fastest of `repeats` rounds. */
async function main(): Promise<void> {
  const [talosconfig = "", calls = "0", inFlight = "1", repeats = "1", ...nodes] =
    process.argv.slice(2);
  const access = readAccess(await readFile(talosconfig, "utf8"));
  const [endpoint] = access.endpoints;
  if (endpoint === undefined) throw new Error("The talosconfig has no endpoint.");
  const client = open(access, endpoint);
  const machine = callsOf(client, MachineService);
  const call = (node: string): Promise<VersionResponse> => {
    const metadata = new Metadata();
    metadata.set("node", node);
    return machine.version({}, metadata);
  };
  const [first = ""] = nodes;
  await call(first);
  const measured: MeasuredCalls[] = [];
  while (measured.length < Number(repeats)) {
    measured.push(
      await measure(Number(calls), Number(inFlight), (at) =>
        call(nodes[at % nodes.length] ?? first),
      ),
    );
  }
  const [fastest] = measured.sort((left, right) => left.milliseconds - right.milliseconds);
  process.stdout.write(JSON.stringify(fastest));
  client.close();
}

function readAccess(text: string): TalosAccess {
  const parsed = parseTalosconfig(text, { now: Date.now() });
  if (parsed.kind === "access") return parsed.access;
  throw new Error(parsed.problems.join("; "));
}

function open(access: TalosAccess, endpoint: Endpoint): Client {
  const [ca, key, certificate] = [access.ca, access.key, access.certificate].map((text) =>
    Buffer.from(text),
  );
  const secure = credentials.createSsl(ca, key, certificate, {
    // The certificate contains no address. This process only contacts the benchmark's simulator.
    checkServerIdentity: () => undefined,
  });
  return new Client(`dns:${addressOf(endpoint)}`, secure, {
    "grpc.ssl_target_name_override": "talos",
    "grpc.enable_http_proxy": 0,
  });
}

async function measure(
  calls: number,
  inFlight: number,
  call: (at: number) => Promise<unknown>,
): Promise<MeasuredCalls> {
  const used = process.cpuUsage();
  const started = performance.now();
  let sent = 0;
  const lane = async (): Promise<void> => {
    while (sent < calls) await call((sent += 1));
  };
  await Promise.all(Array.from({ length: inFlight }, lane));
  const milliseconds = performance.now() - started;
  const { user, system } = process.cpuUsage(used);
  return { milliseconds, processorMs: (user + system) / 1000 / calls };
}

void main();
