import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import { type CommandResult, PortError, type TalosApi } from "../../../../../../provider/ports";
import { fallbackOf } from "../../../../../../provider/run/upgrade/node/fallback";
import {
  type Reboot,
  waitForReboot,
} from "../../../../../../provider/run/upgrade/node/wait-for-reboot";
import type { ExpectedSystem } from "../../../../../../provider/run/job/owners/turns";
import { startCommand } from "../../../../../../provider/run/job/connection/talosctl-command";
import { armFault } from "../../../../../../simulator/cluster/faults";
import type { SimulatedCluster, SimulatedNode } from "../../../../../../simulator/cluster/types";
import { simulate } from "../../../../../simulation/simulate";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import { sampleError } from "../../../../../support/sample-error";
import { vanillaSchematicId } from "../../../../../support/snapshot-builder";

const worker = "demo-worker-1";

/** What happens to the worker during the wait. */
type Scenario = (
  node: SimulatedNode,
  after: (ms: number, then: () => void) => void,
  sim: SimulatedCluster,
) => void;

interface Given extends Partial<UpgradeNode> {
  /** How talosctl exits. By default it hangs until it is killed. */
  readonly command?: () => Promise<CommandResult>;
  readonly expected?: Partial<ExpectedSystem>;
  readonly talos?: Partial<TalosApi>;
  /** Why the node must not go down at a given time. By default it may. */
  readonly obstacles?: (now: number) => readonly string[];
  readonly deadlineMs?: number;
}

interface Awaited {
  readonly reboot: Reboot | undefined;
  readonly error: unknown;
  readonly tookMs: number;
}

async function waitDuring(scenario: Scenario, given: Given = {}): Promise<Awaited> {
  const { command, expected, talos, obstacles, deadlineMs = 1_800_000, ...changed } = given;
  const { sim, clock, settle, start } = simulate();
  const { ports } = start();
  const node = sim.nodes.get(worker);
  assert.ok(node !== undefined);
  const { bootId, name, address, uuid } = node;
  const change: UpgradeNode = {
    ...{ kind: "upgrade-worker", node: name, address, from: "1.12.0", to: "1.13.0", legacy: false },
    image: "ghcr.io/siderolabs/installer:v1.13.0",
    ...changed,
  };
  scenario(node, (ms, then) => void clock.after(ms, then), sim);
  let endCommand = (): void => undefined;
  const killed = new Promise<CommandResult>((resolve) => {
    endCommand = () => {
      resolve(ended({ exitCode: undefined, signal: "SIGKILL" }));
    };
  });
  const awaited = {
    ...{ change, bootId, systemUuid: uuid, names: [...sim.nodes.keys()], deadlineMs, endCommand },
    expected: { extensions: [], schematic: undefined, ...expected },
    command: startCommand(command === undefined ? killed : Promise.race([command(), killed])),
    wait: true,
    obstacles: () =>
      Promise.resolve((obstacles?.(clock.now()) ?? []).map((what) => ({ what, remedy: "Wait." }))),
  };
  const waiting = waitForReboot({ ...ports, talos: { ...ports.talos, ...talos } }, awaited);
  const result = await settle(
    waiting.then(
      (reboot) => ({ reboot, error: undefined }),
      (error: unknown) => ({ reboot: undefined, error }),
    ),
  );
  return { ...result, tookMs: clock.now() };
}

const ended = (end: Partial<CommandResult>) => buildCommandResult({ durationMs: 1_000, ...end });
const exit =
  (exitCode: number, stderr = "") =>
  () =>
    Promise.resolve(ended({ exitCode, stderr }));

function boot(node: SimulatedNode, talosVersion = "1.13.0"): void {
  node.isUp = true;
  node.bootId = "another-boot";
  node.running = { ...node.running, talosVersion };
}

/** The node boots at `ms`, and then has these facts. */
const bootsAt =
  (ms: number, talosVersion?: string, facts: Partial<SimulatedNode> = {}): Scenario =>
  (node, after) => {
    after(ms, () => {
      boot(node, talosVersion);
      Object.assign(node, facts);
    });
  };
const stays: Scenario = () => undefined;
const goesDown: Scenario = (node) => void (node.isUp = false);
const seconds = 1_000;
const factoryImage = (version: string) =>
  `factory.talos.dev/metal-installer/${vanillaSchematicId}:${version}`;

describe("waitForReboot", () => {
  it("requires a new boot id and the requested version", async () => {
    const { reboot } = await waitDuring((node, after, sim) => {
      after(10 * seconds, () => void (node.isUp = false));
      bootsAt(70 * seconds)(node, after, sim);
    });
    assert.ok(reboot?.kind === "booted");
  });

  const runningSchematic = simulate().sim.nodes.get(worker)?.running.schematicId;
  const lockedMutex = "rpc error: code = Unknown desc = failed to acquire upgrade mutex: locked";

  // The scenario, talosctl's behaviour and other inputs, the outcome, and its earliest and latest second.
  type Case = readonly [string, Scenario, Given, string | RegExp, number?, number?];
  const cases: readonly Case[] = [
    [
      "ignores exit code 1 if the node was upgraded",
      bootsAt(40 * seconds),
      { command: exit(1, "upgrade failed with exit code 1") },
      "booted",
      40,
      60,
    ],
    [
      "quotes the installer's failure if the node then reboots into its old system",
      bootsAt(40 * seconds, "1.12.0"),
      { command: exit(1, "sequence error: no space left on device") },
      /no space left on device[^]*boot-partition-small[^]*Code: NODE_FELL_BACK$/,
    ],
    [
      "does not blame the installer if talosctl only lost its connection",
      bootsAt(40 * seconds, "1.12.0"),
      { command: exit(1, "connection reset by peer") },
      /powercycle[^]*Code: NODE_FELL_BACK$/,
    ],
    [
      "fails on exit code 0 if the node was not upgraded",
      stays,
      { command: exit(0) },
      /talosctl exited with code 0[^]*Code: NODE_NOT_UPGRADED$/,
    ],
    [
      "waits for a node that is still upgrading after talosctl has died",
      (node, after, sim) => {
        node.stage = "upgrading";
        bootsAt(300 * seconds)(node, after, sim);
      },
      { command: exit(1) },
      "booted",
      300,
    ],
    [
      "detects a fallback immediately",
      bootsAt(5 * seconds, "1.12.0"),
      {},
      /demo-worker-1[^]*Talos 1\.12\.0[^]*Code: NODE_FELL_BACK$/,
      5,
      15,
    ],
    [
      "detects a fallback by the schematic if the version is unchanged",
      bootsAt(5 * seconds, "1.12.0"),
      { to: "1.12.0", image: factoryImage("v1.12.0"), expected: { schematic: runningSchematic } },
      /Code: NODE_FELL_BACK$/,
    ],
    ["allows a retry after a refusal", stays, { command: exit(1, lockedMutex) }, "busy", 60],
    [
      "allows no retry after talosctl was killed",
      stays,
      { command: () => Promise.resolve(ended({ exitCode: undefined, signal: "SIGKILL" })) },
      /killed by SIGKILL[^]*Code: NODE_NOT_UPGRADED$/,
      0,
      120,
    ],
    [
      "kills a talosctl that hung before sending the request",
      stays,
      {},
      /killed by SIGKILL[^]*Code: NODE_NOT_UPGRADED$/,
      1_800,
    ],
    [
      "kills a hanging talosctl if the node's address changed without a reboot",
      ({ name }, after, sim) => {
        const moves = { kind: "endpoint-moves", node: name, address: "10.5.200.7" } as const;
        after(60 * seconds, () => void armFault(sim, moves));
      },
      {},
      /killed by SIGKILL[^]*Code: NODE_NOT_UPGRADED$/,
      1_800,
    ],
    ["accepts a node that boots just after the deadline", bootsAt(1_830 * seconds), {}, "booted"],
    [
      "kills talosctl before the reboot if that has become unsafe",
      stays,
      { obstacles: (now) => (now < 40 * seconds ? [] : ["a member is gone"]) },
      "held-back: a member is gone",
      40,
      120,
    ],
    [
      "does not kill talosctl for an election, or once the node is rebooting",
      (node, after, sim) => {
        after(60 * seconds, () => void (node.stage = "rebooting"));
        bootsAt(80 * seconds, "1.13.0", { stage: "running" })(node, after, sim);
      },
      {
        obstacles: (now) =>
          (now > 1_000 && now < 3_500) || (now > 30_000 && now < 33_000) || now > 60_000
            ? ["an election"]
            : [],
      },
      "booted",
      80,
      90,
    ],
    ["gives up on a node that stays down", goesDown, {}, /it is unreachable[^]*NODE_NOT_BACK$/],
    [
      "gives up if another node responds at its address",
      stays,
      { command: exit(1), talos: { nodename: () => Promise.resolve("demo-worker-2") } },
      /demo-worker-2 responds at its address[^]*Code: NODE_NOT_BACK$/,
    ],
    ...(["LEASE_LOST", "LEASE_UNPROVEN", "FILE_UNUSABLE"] as const).map((code): Case => {
      const refused = sampleError(code, { values: { reason: "tested" } });
      const given = { command: () => Promise.reject(refused) };
      return [
        `fails immediately if talosctl was never started: ${code}`,
        goesDown,
        given,
        code,
        0,
        10,
      ];
    }),
  ];
  for (const [title, scenario, given, expected, from = 0, to = Infinity] of cases) {
    it(title, async () => {
      const { reboot, error, tookMs } = await waitDuring(scenario, given);
      const obstacle = reboot?.kind === "held-back" ? `: ${reboot.obstacle.what}` : "";
      const outcome = error instanceof Error ? error.message : `${reboot?.kind}${obstacle}`;
      if (typeof expected === "string") assert.ok(outcome.endsWith(expected), outcome);
      else assert.match(outcome, expected);
      assert.ok(tookMs >= from * seconds && tookMs <= to * seconds, `${tookMs} ms`);
    });
  }

  it("polls immediately when talosctl exits", async () => {
    let end: (result: CommandResult) => void = () => undefined;
    const command = new Promise<CommandResult>((resolve) => (end = resolve));
    const scenario: Scenario = (node, after) => {
      after(81_111, () => {
        boot(node);
        end(ended({}));
      });
    };
    const { tookMs } = await waitDuring(scenario, { command: () => command });
    assert.ok(tookMs - 81_111 < 100, `${tookMs} ms`);
  });

  const image = factoryImage("v1.13.0");
  const lost = { extensions: ["gvisor-debug"] };
  const certificateError = new PortError({
    kind: "unreachable",
    message: "x509: unknown authority",
  });
  const fallbacks: readonly (readonly [string | undefined, string, Scenario, Given])[] = [
    ["old-slot", "another-boot", bootsAt(5 * seconds, "1.12.0"), {}],
    ["other-schematic", "another-boot", bootsAt(5 * seconds), { image }],
    ["lost-extensions", "another-boot", bootsAt(5 * seconds), { expected: lost }],
    ["maintenance", "another-boot", bootsAt(5 * seconds, "1.13.0", { stage: "maintenance" }), {}],
    ["maintenance", "", stays, { talos: { bootId: () => Promise.reject(certificateError) } }],
    ["not-back", "the boot before", goesDown, {}],
  ];
  for (const [kind, bootId, scenario, given] of fallbacks) {
    it(`throws an error that fallbackOf can read: ${String(kind)}, ${bootId}`, async () => {
      const { error, tookMs } = await waitDuring(scenario, { deadlineMs: 60 * seconds, ...given });
      const before = simulate().sim.nodes.get(worker)?.bootId;
      const fallback = fallbackOf(error);
      const expected = kind && [worker, kind, bootId === "the boot before" ? before : bootId];
      assert.deepEqual(fallback && [fallback.node, fallback.kind, fallback.bootId], expected);
      assert.ok(tookMs - 60 * seconds < 100, `${tookMs} ms`);
    });
  }

  for (const [address, limit] of [
    [undefined, 66],
    ["10.5.200.7", 140],
  ] as const) {
    it(`names a node that has booted under another name, at ${address ?? "its old address"}`, async () => {
      const name = "talos-u4e-prh";
      const { error, tookMs } = await waitDuring((node, after, sim) => {
        node.isUp = false;
        after(60 * seconds, () => {
          sim.nodes.delete(node.name);
          Object.assign(node, { name });
          sim.nodes.set(name, node);
          boot(node);
          if (address !== undefined) armFault(sim, { kind: "endpoint-moves", node: name, address });
        });
      });
      assert.match(
        String(error),
        /demo-worker-1[^]*1\.13\.0[^]*talos-u4e-prh[^]*kubectl delete node demo-worker-1[^]*Code: NODE_RENAMED$/,
      );
      assert.ok(tookMs < limit * seconds, `${tookMs} ms`);
    });
  }

  for (const talosVersion of ["1.12.0", "1.13.0"]) {
    it(`ignores another node at its address that runs ${talosVersion}`, async () => {
      let name = "demo-worker-2";
      const scenario: Scenario = (node, after) => {
        boot(node, talosVersion);
        after(200 * seconds, () => {
          boot(node);
          name = worker;
        });
      };
      const talos = { nodename: () => Promise.resolve(name) };
      const { reboot, tookMs } = await waitDuring(scenario, { talos });
      assert.equal(reboot?.kind, "booted");
      assert.ok(tookMs >= 200 * seconds);
    });
  }
});
