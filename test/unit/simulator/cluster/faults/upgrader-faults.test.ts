import assert from "node:assert/strict";
import type { CommandResult } from "../../../../../provider/ports";
import { simulatedClockPort } from "../../../../../simulator/in-process";
import { createProcessLifetime } from "../../../../../simulator/in-process/process-lifetime";
import type { Fault } from "../../../../../simulator/cluster/fault";
import { armFault } from "../../../../../simulator/cluster/faults";
import {
  clockOffset,
  isDiskFull,
  talosctlFault,
} from "../../../../../simulator/cluster/faults/upgrader-faults";
import { startCluster, upgradeWorker } from "../../in-process/start-cluster";
import { faulty } from "./fixture";

describe("disk-full", () => {
  it("counts each failed write", () => {
    const { sim, fired, clear } = faulty({ kind: "disk-full" });
    assert.equal(fired(), 0);
    assert.equal(isDiskFull(sim), true);
    assert.equal(fired(), 1);
    clear();
    assert.equal(isDiskFull(sim), false);
    assert.equal(fired(), 1);
  });
});

describe("clock-jumps", () => {
  it("shifts only the clock of an engine that starts while it is armed", () => {
    const { sim, ports } = startCluster();
    const before = ports.clock.now();
    const clear = armFault(sim, { kind: "clock-jumps", ms: -60_000 });
    assert.equal(ports.clock.now(), before);
    const later = simulatedClockPort(sim, createProcessLifetime(sim));
    assert.equal(later.now(), before - 60_000);
    assert.equal(sim.fired.get("clock-jumps"), 1);
    assert.equal(sim.clock.now(), 0);
    clear();
    assert.equal(later.now(), before - 60_000);
    assert.equal(simulatedClockPort(sim, createProcessLifetime(sim)).now(), before);
  });

  it("adds up the offsets of several faults", () => {
    const at = faulty({ kind: "clock-jumps", ms: 5 });
    armFault(at.sim, { kind: "clock-jumps", ms: 7 });
    assert.equal(clockOffset(at.sim), 12);
  });
});

describe("talosctlFault", () => {
  it("affects only its own command", () => {
    const { sim } = faulty({ kind: "talosctl-killed", command: "upgrade", afterMs: 1 });
    assert.equal(talosctlFault(sim, "talosctl-killed", "upgrade")?.afterMs, 1);
    assert.equal(talosctlFault(sim, "talosctl-killed", "health"), undefined);
  });
});

describe("talosctl-damages-file", () => {
  it("silently writes a file with a wrong checksum", async () => {
    const { sim, ports, settle } = startCluster();
    armFault(sim, { kind: "talosctl-damages-file" });
    const result = await settle(
      ports.talosctl.etcdSnapshot("demo-control-plane-1", "/a", { deadlineMs: 60_000 }),
    );
    assert.equal(result.exitCode, 0);
    const bytes = ports.files.contents.get("/a");
    assert.ok(bytes);
    const sum = await ports.files.sha256("/a", bytes.length - 32);
    assert.notEqual(sum, Buffer.from(bytes.subarray(-32)).toString("hex"));
    assert.equal(sim.fired.get("talosctl-damages-file"), 1);
  });
});

describe("misleading results of talosctl upgrade", () => {
  interface Case {
    readonly fault: Fault;
    readonly talosVersion?: string;
    readonly expected: Partial<CommandResult>;
    readonly error?: RegExp;
    /** The state when talosctl exits, and after the cluster has settled. */
    readonly runs: readonly [atOnce: string, later: string];
  }
  const command = "upgrade";
  const cases: readonly Case[] = [
    {
      fault: { kind: "talosctl-exits-without-doing", command },
      expected: { exitCode: 0 },
      runs: ["1.13.0", "1.13.0"],
    },
    {
      fault: { kind: "talosctl-fails-after-success", command },
      expected: { exitCode: 1 },
      runs: ["1.13.9", "1.13.9"],
    },
    {
      fault: { kind: "talosctl-hangs-after-success", command },
      expected: { exitCode: undefined, timedOut: true },
      runs: ["1.13.9", "1.13.9"],
    },
    {
      fault: { kind: "talosctl-killed", command, afterMs: 30_000 },
      talosVersion: "1.12.0",
      expected: { exitCode: undefined, signal: "SIGKILL", timedOut: false, durationMs: 30_000 },
      runs: ["1.12.0", "1.13.9"],
    },
    {
      fault: { kind: "talosctl-stream-dies", command, afterMs: 30_000 },
      talosVersion: "1.12.0",
      expected: { exitCode: 1 },
      error: /Unavailable desc = error reading from server: EOF$/m,
      runs: ["1.12.0", "1.13.9"],
    },
  ];
  for (const { fault, talosVersion = "1.13.0", expected, error = /(?:)/, runs } of cases)
    it(fault.kind, async () => {
      const started = startCluster({ talosVersion });
      const { sim, clock } = started;
      const running = () => sim.nodes.get("demo-worker-1")?.running.talosVersion;
      const clear = armFault(sim, fault);
      const result = await upgradeWorker(started);
      assert.deepEqual({ ...result, ...expected }, result);
      assert.match(result.stderr, error);
      const atOnce = running();
      while (clock.advanceToNext());
      assert.deepEqual([atOnce, running()], runs);
      assert.equal(sim.fired.get(fault.kind), 1);
      clear();
      assert.equal((await upgradeWorker(started)).exitCode, 0);
    });

  it("leaves other commands alone", async () => {
    const started = startCluster({ talosVersion: "1.13.0" });
    const kind = "talosctl-fails-after-success";
    armFault(started.sim, { kind, command: "image-pull" });
    assert.equal((await upgradeWorker(started)).exitCode, 0);
  });
});
