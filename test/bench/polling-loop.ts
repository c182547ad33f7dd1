import { readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { kubernetesApi } from "../../provider/adapters/kubernetes/kubernetes-api";
import { systemClock } from "../../provider/adapters/system/clock";
import { runProgram } from "./programs";

/** The argument of the loop, as JSON. */
export interface LoopRequest {
  readonly talosctl: string;
  readonly talosconfigPath: string;
  readonly kubeconfigPath: string;
  readonly image: string;
  /** Control-plane nodes come first. */
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
  /** Milliseconds between two checks whether a node is Ready. */
  readonly pollMs: number;
}

/** Duration in milliseconds. */
export interface MeasuredLoop {
  readonly milliseconds: number;
}

/** The typical script around talosctl: upgrade a node, poll until it is Ready, check cluster health, repeat. */
async function main(): Promise<void> {
  const request = JSON.parse(process.argv[2] ?? "{}") as LoopRequest;
  const kubernetes = kubernetesApi(readFileSync(request.kubeconfigPath, "utf8"), {
    clock: systemClock,
  });
  const [first] = request.nodes;
  const started = performance.now();
  for (const { name, address } of request.nodes) {
    await talosctl(
      request,
      address,
      "upgrade",
      "--image",
      request.image,
      "--wait",
      "--drain=false",
    );
    for (let isReady = false; !isReady;) {
      await setTimeout(request.pollMs);
      const nodes = await kubernetes.nodes();
      isReady = nodes.some((node) => node.name === name && node.ready);
    }
    await talosctl(request, first?.address ?? address, "health");
  }
  const measured: MeasuredLoop = { milliseconds: performance.now() - started };
  process.stdout.write(JSON.stringify(measured), () => {
    process.exit();
  });
}

async function talosctl(request: LoopRequest, node: string, ...command: string[]): Promise<void> {
  await runProgram(request.talosctl, [
    ...["--talosconfig", request.talosconfigPath],
    ...["--nodes", node],
    ...command,
  ]);
}

void main();
