import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import type { V1NodeList } from "@kubernetes/client-node";
import { type Service, servicePorts, services } from "./services";
import { createAdminAgent, getJson } from "../../e2e/real/api-servers";
import { readNodeAddresses } from "../../e2e/real/node-addresses";

const exclusionLabel = "node.kubernetes.io/exclude-from-external-load-balancers";
const intervalMs = 1_000;

/**
 * Runs HAProxy like a cloud load balancer until this process exits: every node without the exclusion label is a target,
 * and a failed connection is not retried. Health checks have HAProxy's defaults: every 2 s, down after three failures.
 */
export async function runHaproxy(directory: string, network: string): Promise<never> {
  const socket = join(directory, "config", "haproxy.sock");
  const path = join(directory, "config", "haproxy.cfg");
  const lines = [
    "global",
    `  stats socket ${socket} level admin`,
    "  maxconn 400",
    "defaults",
    "  mode tcp",
    "  balance roundrobin",
    "  retries 0",
    ...["connect", "client", "server"].map((side) => `  timeout ${side} 5s`),
    ...services.flatMap((service) => listenSection(directory, network, service)),
  ];
  writeFileSync(path, `${lines.join("\n")}\n`);
  const haproxy = spawn(join(directory, "bin", "haproxy"), ["-db", "-q", "-f", path], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  process.once("exit", () => haproxy.kill());
  await setTimeout(3 * intervalMs);
  return followLabel(directory, socket);
}

function listenSection(directory: string, network: string, service: Service): readonly string[] {
  const ports = servicePorts(service);
  const isLocal = service.policy === "Local";
  const lines = [`listen ${service.name}`, `  bind ${network}.1:${ports.haproxy}`];
  if (isLocal) lines.push("  option httpchk GET /healthz");
  for (const [node, address] of readNodeAddresses(directory)) {
    const target = `${address}:${ports.node}`;
    lines.push(`  server ${node} ${target} check port ${isLocal ? ports.health : ports.node}`);
  }
  return lines;
}

async function followLabel(directory: string, socket: string): Promise<never> {
  const agent = createAdminAgent(directory);
  const servers = [...readNodeAddresses(directory)].flatMap(([name, address]) =>
    name.startsWith("controlplane") ? address : [],
  );
  const states = new Map<string, string>();
  for (let failures = 0; ; await setTimeout(intervalMs)) {
    const host = servers[failures % servers.length] ?? "";
    const list = await getJson<V1NodeList>(agent, host, "/api/v1/nodes").catch(() => undefined);
    if (list === undefined) failures += 1;
    // A balancer that ignores the label would falsify the measurement.
    if (states.size === 0 && failures > 5) throw new Error("The Nodes cannot be listed.");
    for (const { metadata: { name = "", labels = {} } = {} } of list?.items ?? []) {
      const state = exclusionLabel in labels ? "drain" : "ready";
      if (states.get(name) !== state) await setState(socket, name, state);
      states.set(name, state);
    }
  }
}

async function setState(socket: string, node: string, state: string): Promise<void> {
  const commands = services.map(({ name }) => `set server ${name}/${node} state ${state}`);
  const connection = connect(socket);
  connection.write(`${commands.join("; ")}\n`);
  const response = (await text(connection)).trim();
  if (response !== "") throw new Error(`HAProxy: ${response}`);
}
