import assert from "node:assert/strict";
import { openProgress } from "../../../../../provider/lifecycle/connect/progress";
import { trackActivity } from "../../../../../provider/report/activity";
import { startEngine, type Engine } from "../../adapters/system/support/fake-engine";

const urnOf = (name: string, stack = "dev") =>
  `urn:pulumi:${stack}::p::pulumi-nodejs:dynamic:Talos::${name}`;
const rows = new Map([["w-1", { label: "w-1", target: "→1.13.0" }]]);
const draining = { of: "node", name: "w-1", does: "drains" } as const;

describe("openProgress", () => {
  let engine: Engine;
  beforeEach(async () => {
    engine = await startEngine();
  });
  afterEach(() => {
    engine.stop();
  });

  function start(width: number | undefined, { urn = urnOf("cluster"), tickMs = 1e9 } = {}) {
    const time = { ms: 0 };
    const now = () => time.ms;
    const { address } = engine;
    const progress = openProgress({ urn, address, now, tickMs, tableWidth: () => width });
    const { reporter, current } = trackActivity(progress, { now });
    progress.follow?.(current);
    progress.addRows?.(rows);
    return { progress, reporter, time };
  }
  /** The Type column of the row, and the text. */
  const received = () => engine.received.map(({ urn, message }) => [urn.split("::")[2], message]);

  it("names the node in each line of a log, prints no empty line, and repeats a clock only every 30 s", async () => {
    const { progress, reporter, time } = start(undefined);
    progress.overview("2/5 done");
    reporter.begins?.(draining);
    for (time.ms = 1_000; time.ms <= 65_000; time.ms += 1_000)
      reporter.status("w-1: waiting for its pods to leave: 2 left");
    await progress.end();
    assert.deepEqual(
      engine.received.map(({ message }) => message),
      [
        "2/5 done",
        "2/5 done · w-1: Draining, 0 s",
        ...["1 s", "31 s", "1 min 1 s"].map(
          (clock) => `2/5 done · w-1: Draining, ${clock}: waiting for its pods to leave: 2 left`,
        ),
      ],
    );
  });

  it("keeps a log alive during a silent step", async () => {
    const { progress, reporter, time } = start(undefined);
    reporter.begins?.({ of: "cluster", name: "", does: "Back up etcd" });
    for (time.ms of [29_000, 30_000, 31_000]) progress.overview("");
    await progress.end();
    assert.deepEqual(received(), [[undefined, "Back up etcd, 30 s"]]);
  });

  it("moves the clock in a table while nothing is reported", async () => {
    const { progress, reporter, time } = start(120, { tickMs: 1 });
    reporter.begins?.(draining);
    time.ms = 4_000;
    while (engine.received.length < 6) await new Promise((resolve) => setTimeout(resolve, 5));
    await progress.end();
    assert.deepEqual(received(), [
      ["pulumi-nodejs:dynamic:Talos", ""],
      ["w-1", ""],
      [undefined, "Draining, 0 s"],
      ["w-1", "Draining, 0 s"],
      [undefined, "Draining, 4 s"],
      ["w-1", "Draining, 4 s"],
    ]);
  });

  for (const [width, stack, hints] of [
    [80, "dev", 1],
    [100, "dev", 0],
    [100, "production-in-frankfurt-west", 1],
    [undefined, "dev", 0],
  ] as const)
    it(`shows ${hints} hints about status --watch at width ${width} for stack ${stack}`, async () => {
      const { progress, reporter } = start(width, { urn: urnOf("cluster", stack) });
      reporter.begins?.(draining);
      reporter.status("w-1: drained");
      await progress.end();
      assert.equal(engine.received.filter(({ urn }) => urn.endsWith("--watch")).length, hints);
    });

  for (const width of [undefined, 120])
    it(`leaves past steps out of the final diagnostics at width ${width}`, async () => {
      const { progress, reporter } = start(width);
      reporter.info("Back up etcd.", "progress");
      reporter.warn("careful");
      reporter.info("Done.");
      await progress.end();
      const kept = engine.received.filter(({ ephemeral }) => !ephemeral);
      assert.deepEqual(
        kept.map(({ message }) => message),
        ["careful", "Done."],
      );
      assert.ok(engine.received.some(({ message }) => message === "Back up etcd."));
    });

  it("names the resource in each status while there are several", async () => {
    const { address } = engine;
    const progress = openProgress({ urn: urnOf("blue"), address });
    const other = openProgress({ urn: urnOf("green"), address });
    progress.status("cp-3: upgrading");
    await other.end();
    progress.status("cp-3: back");
    await progress.end();
    assert.deepEqual(
      engine.received.map(({ message }) => message),
      ["blue · cp-3: upgrading", "cp-3: back"],
    );
  });
});
