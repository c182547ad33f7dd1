import { pauseUpgrades } from "../../../cli/pause";
import { defaultLease } from "../../../provider/inputs/defaults";
import { createLifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import type { Gate, VersionHistory } from "../../../provider/model/gate";
import { simulationEpoch, virtualClock } from "../../../simulator/cluster/clocks";
import { createCluster } from "../../../simulator/cluster/create-cluster";
import { inProcessPorts, runInVirtualTime } from "../../../simulator/in-process";
import { memoryFiles } from "../../../simulator/in-process/memory-files";
import { openStack, readerOf, type StoredStack } from "../fleet/backend";
import { startProcess } from "../runner/engine-process";
import { openNetwork } from "../runner/failing-ports";
import { talosconfig } from "../runner/fixture";
import { preview, refresh, up } from "../runner/pulumi";
import { withVersions } from "../../support/with-versions";

export const hourMs = 3_600_000;

const durations = { pullImage: 2e3, install: 5e3, stopServices: 3e3, boot: 1e4, etcdRejoin: 2e3 };

export type Ring = Awaited<ReturnType<typeof openRing>>;
export type Rings = Awaited<ReturnType<typeof openRings>>;
type Clock = ReturnType<typeof virtualClock>;

export interface RingOptions {
  readonly cluster?: Partial<Parameters<typeof createCluster>[0]>;
  readonly request?: object;
}

/** A canary, and a production stack that follows it with a soak of six hours. Both have adopted their cluster. */
export async function openRings({ cluster, request }: RingOptions = {}) {
  const clock = virtualClock();
  const canary = await openRing("canary", { clock, cluster, request });
  const after = { stacks: ["canary"], soak: "6h" };
  const follows = canary.stack;
  const production = await openRing("production", { clock, cluster, request: { after }, follows });
  const pass = (ms: number) =>
    runInVirtualTime({ clock }, new Promise<void>((end) => clock.after(ms, end)));
  /** Runs the jobs of these rings, and returns the distinct results. */
  const schedule = async (jobs: number, { everyHours = 1, rings = [canary, production] } = {}) => {
    const results = new Set<string>();
    for (let job = 0; job < jobs; job += 1) {
      await pass(everyHours * hourMs - (clock.now() % hourMs));
      for (const ring of rings) results.add(await ring.up());
    }
    return [...results];
  };
  await pass(hourMs);
  return { clock, canary, production, after, pass, schedule };
}

async function openRing(
  name: string,
  options: RingOptions & { readonly clock: Clock; readonly follows?: StoredStack },
) {
  const { clock, follows } = options;
  let seed = follows ? 100 : 0;
  const newCluster = (change = {}) => {
    const size = { seed: (seed += 1), controlPlanes: 1, workers: 2, workloads: [], durations };
    const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
    return createCluster({ ...size, ...versions, ...options.cluster, ...change }, clock);
  };
  const access = { talosconfig: await talosconfig(), __provider: "simulated" };
  const [sim, stack, files] = [newCluster(), openStack(name, clock), memoryFiles()];
  const { talosVersion, kubernetesVersion } = sim.options;
  const request: Record<string, unknown> = {
    ...{ talosVersion, kubernetesVersion, lease: { waitSeconds: 600 } },
    allow: ["control-plane-downtime", "downgrade", "cluster-changed"],
    healthChecks: [{ command: ["is-well"], timeout: "1m" }],
    ...options.request,
  };
  const inputs = (isPreview: boolean) => ({
    ...access,
    ...withVersions(request),
    __urn: stack.urn,
    __run: { isPreview },
  });
  const start = (): ReturnType<typeof startProcess> =>
    startProcess({
      ...{ sim: ring.sim, files, network: ring.network, name: `${name}-${clock.now()}` },
      onLine: ({ kind, text }) => {
        ring.lines.push(`${kind}: ${text}`);
        ring.onLine(text);
      },
      external: {
        run: () => (ring.isWell() ? undefined : { exitCode: 1, outcome: "it failed" }),
      },
      ...(follows && { stacks: readerOf(follows) }),
    });
  const ring = {
    ...{ sim, stack, files, request, newCluster },
    network: openNetwork(),
    lines: [] as string[],
    isWell: (): boolean => true,
    onLine: (_text: string): void => undefined,
    kill: (): void => undefined,
    talos: () => [...ring.sim.nodes.values()].map(({ running }) => running.talosVersion),
    gate: () => stack.state.outputs["gate"] as Gate | undefined,
    history: () => stack.state.outputs["versionHistory"] as VersionHistory,
    timeOfDay: () => simulationEpoch + clock.now(),
    pause: () => {
      const ports = inProcessPorts(ring.sim, { talosctlVersion: "1.13.0" });
      const target = { leases: ports.leases, clock: ports.clock, request: defaultLease };
      return runInVirtualTime({ clock }, pauseUpgrades(target, { by: "alice", reason: "" }));
    },
    /** `pulumi refresh`. The gate's list of updates does not have it. */
    refresh: () => runInVirtualTime({ clock }, refresh(start().lifecycle, stack.state)),
    /** The preview of `pulumi up` or of `pulumi preview`. Resolves to its plan or its failures. */
    preview: (command: "up" | "preview") => {
      const lifecycle = createLifecycle({
        ...start().dependencies,
        isPulumiUp: () => command === "up",
      });
      return runInVirtualTime({ clock }, preview(lifecycle, stack.state, inputs(true)));
    },
    /** One `pulumi up --skip-preview`. Resolves to `ok`, `killed` or the error code. */
    up: async (change: object = {}): Promise<string> => {
      Object.assign(request, change);
      ring.lines = [];
      const startedAt = clock.now();
      const engine = start();
      const killed = new Promise<undefined>((end) => {
        ring.kill = () => {
          engine.kill();
          end(undefined);
        };
      });
      const update = up(stack.begin(engine.lifecycle), stack.state, inputs(false));
      const outcome = await runInVirtualTime({ clock }, Promise.race([update, killed]));
      if (outcome === undefined) return "killed";
      stack.end(startedAt, outcome.kind === "done");
      return outcome.kind === "done" ? "ok" : (outcome.reasons[0]?.code ?? "");
    },
  };
  await ring.up();
  return ring;
}
