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
    reporter.emit({ kind: "phase-started", ...draining });
    for (time.ms = 1_000; time.ms <= 65_000; time.ms += 1_000)
      reporter.emit({
        kind: "waiting",
        wait: { node: "w-1", what: "its pods to leave" },
        reason: "2 left",
      });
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
    reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: "Back up etcd" });
    for (time.ms of [29_000, 30_000, 31_000]) progress.overview("");
    await progress.end();
    assert.deepEqual(received(), [[undefined, "Back up etcd, 30 s"]]);
  });

  it("moves the clock in a table while nothing is reported", async () => {
    const { progress, reporter, time } = start(120, { tickMs: 1 });
    reporter.emit({ kind: "phase-started", ...draining });
    time.ms = 4_000;
    while (engine.received.length < 4) await new Promise((resolve) => setTimeout(resolve, 5));
    await progress.end();
    assert.deepEqual(received(), [
      ["pulumi-nodejs:dynamic:Talos", ""],
      ["w-1", ""],
      ["w-1", "Draining, 0 s"],
      ["w-1", "Draining, 4 s"],
    ]);
  });

  for (const [width, ofStack, ofNode] of [
    [83, "2/5, ~4 min", "Draining, 5 s"],
    [89, "2/5 done, ~4 min", "Draining, 5 s"],
    [120, "2/5 done, ~4 min", "Draining, 5 s · pod default/web is still running"],
  ] as const)
    it(`chooses texts that a table of ${width} columns does not cut`, async () => {
      const { progress, reporter, time } = start(width);
      progress.overview("2/5 done, ~4 min", "2/5 done");
      reporter.emit({ kind: "phase-started", ...draining });
      time.ms = 5_000;
      reporter.emit({
        kind: "waiting",
        wait: { node: "w-1", what: "its pods to leave" },
        reason: "pod default/web is still running",
      });
      await progress.end();
      const last = new Map(received().map(([row, text]) => [row, text]));
      assert.deepEqual([last.get(undefined), last.get("w-1")], [ofStack, ofNode]);
    });

  for (const width of [80, 83, 100, 160])
    for (const nodes of [["w-1"], ["without-row"], []])
      it(`shows an open regression of [${nodes.join()}] at once, at width ${width}`, async () => {
        const { progress, reporter } = start(width);
        reporter.emit({ kind: "phase-started", ...draining });
        reporter.emit({ kind: "regression-opened", id: "a", nodes, symptom: "pod web crashes" });
        await progress.end();
        assert.match(JSON.stringify(engine.received), /regression/i);
      });

  for (const width of [89, 100, 120])
    it(`names the failing pods instead of an estimate, at width ${width}`, async () => {
      const { progress, reporter } = start(width);
      progress.overview("2/5 done, ~4 min", "2/5 done");
      reporter.emit({ kind: "phase-started", ...draining });
      const symptom = "pod default/web-138546044d-fsklc is not ready (Running)";
      const owner = "web-138546044d";
      reporter.emit({ kind: "regression-opened", id: "a", nodes: ["w-1"], symptom, owner });
      await progress.end();
      const last = new Map(received().map(([row, text]) => [row, text]));
      assert.match(last.get("w-1") ?? "", /web/);
      assert.doesNotMatch(last.get(undefined) ?? "", /min/);
    });

  it("gives the row back to its phase when the regression is cleared", async () => {
    const { progress, reporter } = start(120);
    reporter.emit({ kind: "phase-started", ...draining });
    reporter.emit({ kind: "regression-opened", id: "a", nodes: ["w-1"], symptom: "it crashes" });
    reporter.emit({ kind: "regression-cleared", id: "a" });
    progress.overview("");
    await progress.end();
    const texts = received().flatMap(([row, text]) => (row === "w-1" && text ? text : []));
    assert.deepEqual(
      texts.map((text) => text.includes("it crashes")),
      [false, true, false],
    );
  });

  for (const width of [80, 100])
    it(`marks a rolled-back node in a column that stays, at width ${width}`, async () => {
      const { progress, reporter } = start(width);
      reporter.emit({ kind: "node-rolling-back", node: "w-1" });
      reporter.emit({ kind: "node-upgraded", node: "w-1", version: "1.12.0" });
      reporter.emit({ kind: "phase-started", ...draining, does: undefined });
      await progress.end();
      assert.equal(
        engine.received.filter(({ urn }) => urn.endsWith("::w-1::rolled back")).length,
        1,
      );
    });

  const inComponent = urnOf("cluster").replace("::pulumi-", "::talos:index:ClusterUpgrade$pulumi-");
  for (const [width, urn, isNarrow] of [
    [80, urnOf("cluster"), true],
    [89, urnOf("cluster"), false],
    [83, inComponent, true],
    [100, inComponent.replace(/pulumi:\w+::\w+::/, "pulumi:production::clusters::"), false],
    [100, urnOf("cluster", "production-in-frankfurt-west"), true],
    [undefined, urnOf("cluster"), false],
  ] as const)
    it(`${isNarrow ? "avoids" : "uses"} the Info column at width ${width} for ${urn}`, async () => {
      const { progress, reporter } = start(width, { urn });
      reporter.emit({ kind: "phase-started", ...draining });
      await progress.end();
      assert.equal(
        engine.received.every(({ message }) => message === ""),
        isNarrow,
      );
    });

  /** The Type and Name columns after one hop per version, in each of which `w-1` is upgraded. */
  async function narrowRows(versions: readonly string[]): Promise<readonly string[][]> {
    const { progress, reporter, time } = start(80);
    for (const [done, version] of versions.entries()) {
      progress.overview(
        `${done}/${versions.length} done, ~4 min`,
        `${done}/${versions.length} done`,
      );
      reporter.emit({
        kind: "phase-started",
        of: "cluster",
        name: "",
        does: "Check the health of the cluster",
      });
      for (const status of ["waiting", "still waiting"]) {
        time.ms += 5_000;
        reporter.emit({ kind: "status", text: status });
      }
      reporter.emit({
        kind: "phase-started",
        of: "cluster",
        name: "",
        does: "Resolve the installer images",
      });
      time.ms += 500;
      reporter.emit({ kind: "status", text: "resolved" });
      reporter.emit({
        kind: "phase-started",
        of: "cluster",
        name: "",
        does: "Upgrade the workers",
      });
      reporter.emit({ kind: "phase-started", ...draining });
      time.ms += 5_000;
      reporter.emit({ kind: "status", node: "w-1", text: "is the etcd leader" });
      reporter.emit({ kind: "node-upgraded", node: "w-1", version });
      reporter.emit({ kind: "phase-started", ...draining, does: undefined });
    }
    await progress.end();
    const shown = [...new Set(engine.received.map(({ urn }) => urn))].slice(1);
    return shown.map((urn) => urn.replace(/^.*\$/, "").split("::"));
  }

  it("adds a row for each long step and each node on a narrow terminal, also when a later hop repeats one", async () => {
    assert.deepEqual(
      await narrowRows(["1.13.0", "1.14.0"]),
      ["0/2 done", "1/2 done"].flatMap((done) => [
        ["Check health of cluster", done],
        ["w-1", done],
      ]),
    );
  });

  it("adds no more rows than fit into 24 lines, and says where to see the rest", async () => {
    const rows = await narrowRows(Array.from({ length: 10 }, (_, minor) => `1.${minor}.0`));
    assert.equal(rows.length, 14);
    assert.match(rows.at(-1)?.[0] ?? "", /status --watch/);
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
    progress.emit({ kind: "status", node: "cp-3", text: "upgrading" });
    await other.end();
    progress.emit({ kind: "status", node: "cp-3", text: "back" });
    await progress.end();
    assert.deepEqual(
      engine.received.map(({ message }) => message),
      ["blue · cp-3: upgrading", "cp-3: back"],
    );
  });
});
