import assert from "node:assert/strict";
import { runHealthChecks } from "../../../../provider/health-checks/run-health-checks";
import { healthChecks } from "../../../../provider/inputs/health-checks";
import { PortError } from "../../../../provider/ports";
import type { ExternalRequest, ExternalResponse } from "../../../../provider/ports/external";
import { requireHealthChecks } from "../../../../provider/run/cluster/checks/checks";
import { simulate } from "../../../simulation/simulate";
import { sim } from "../run/programs";

const minute = 60_000;
const firing = 'ALERTS{alertstate="firing", severity="critical"}';
const empty = { resultType: "vector", result: [] };
const json = (body: object, status = 200) => ({ status, text: JSON.stringify(body) });
const checksOf = (query: string, timeout = "10m") =>
  healthChecks.parse([
    { prometheus: { url: "http://prom.invalid", query, expect: "empty" }, timeout },
  ]);

describe("the response to a Prometheus check", () => {
  const info = "PromQL info: metric might not be a counter";
  for (const [title, response, reason] of [
    ["passes with infos", json({ data: empty, infos: [info] }), undefined],
    ["passes with infos listed as warnings", json({ data: empty, warnings: [info] }), undefined],
    [
      "passes if it is not partial",
      json({ data: empty, isPartial: false, warnings: [] }),
      undefined,
    ],
    ["fails with a warning", json({ data: empty, warnings: [info, "store down"] }), /store down$/],
    ["fails if it is partial", json({ data: empty, isPartial: true }), /incomplete/],
    [
      "fails with the server's error",
      json({ error: "1:4: parse error" }, 400),
      /400.*parse error$/,
    ],
  ] as const)
    it(title, async () => {
      const [failure] = await runHealthChecks(checksOf("up"), {
        kubernetes: { objects: () => Promise.resolve([]) },
        external: { run: () => assert.fail(), send: () => Promise.resolve(response) },
      });
      if (reason === undefined) assert.equal(failure, undefined);
      else assert.match(failure?.reason ?? "", reason);
    });
});

describe("the headers of a Prometheus check", () => {
  it("are sent in lower case, without the line break of a token file", async () => {
    const prometheus = {
      url: "http://prom.invalid",
      headers: { Authorization: "Bearer t\n" },
      query: "up",
      expect: "empty",
    };
    const sent: unknown[] = [];
    const send = ({ headers }: ExternalRequest) => {
      sent.push(headers);
      return Promise.resolve(json({ data: empty }));
    };
    await runHealthChecks(healthChecks.parse([{ prometheus }]), {
      kubernetes: { objects: () => Promise.resolve([]) },
      external: { run: () => assert.fail(), send },
    });
    assert.deepEqual(sent, [{ authorization: "Bearer t" }]);
  });
});

interface Scenario {
  readonly query?: string;
  readonly timeout?: string;
  /** How long Prometheus is down after the first node's upgrade. */
  readonly downMs?: number;
  /** Uptime until which the condition of an alert with `for: 15m` holds; by default it never does. */
  readonly brokenUntilMs?: number;
  readonly hasRuntimeInfo?: boolean;
}

/** Upgrades a cluster whose Prometheus has no volume and restarts with the first node. */
async function upgradeWithRestart(scenario: Scenario) {
  const {
    query = firing,
    timeout,
    downMs = 0,
    brokenUntilMs = 0,
    hasRuntimeInfo = true,
  } = scenario;
  const { sim: live, start } = simulate({
    sim,
    request: { healthChecks: checksOf(query, timeout), rollbackOnFailure: false },
  });
  const upgraded = () =>
    [...live.nodes.values()].filter(({ running }) => running.talosVersion === "1.13.0").length;
  let restartedAt: number | undefined;
  let heldMs = 0;
  const send = ({ url }: ExternalRequest): ExternalResponse => {
    const now = live.clock.now();
    if (upgraded() > 0) restartedAt ??= now;
    const startedAt = restartedAt === undefined ? -600 * minute : restartedAt + downMs;
    if (upgraded() === 1) heldMs = now - (restartedAt ?? now);
    if (now < startedAt) throw new PortError({ kind: "unreachable", message: "no endpoints" });
    const promql = new URL(url).searchParams.get("query");
    if (promql === null)
      return hasRuntimeInfo ? json({ data: { startTime: new Date(startedAt) } }) : json({}, 404);
    if (promql === "time()")
      return json({ data: { resultType: "scalar", result: [0, `${now / 1000}`] } });
    const uptime = now - startedAt;
    const isActive = restartedAt !== undefined && uptime >= minute && uptime < brokenUntilMs;
    const state = uptime < 16 * minute ? "pending" : "firing";
    const isSelected = !promql.includes("alertstate") || promql.includes(state);
    return json({
      data: { ...empty, result: isActive && isSelected ? [{ value: [0, "1"] }] : [] },
    });
  };
  const result = await start({ external: { send } }).run();
  const outcome = result.kind === "failed" ? result.error.code : result.kind;
  return { outcome, upgraded: upgraded(), heldMinutes: Math.floor(heldMs / minute) };
}

describe("a run that restarts the Prometheus of a check", () => {
  for (const [title, scenario, heldMinutes] of [
    ["waits for the first results only, if no alert is pending", {}, 3],
    [
      "waits for a pending alert to resolve, beyond the timeout",
      { brokenUntilMs: 14 * minute },
      14,
    ],
    [
      "waits for Prometheus to return, beyond the timeout",
      { downMs: 4 * minute, timeout: "30s" },
      7,
    ],
    ["does not wait for a server that hides its start time", { hasRuntimeInfo: false }, 0],
  ] as const)
    it(title, async () => {
      const expected = { outcome: "done", upgraded: 5, heldMinutes };
      assert.deepEqual(await upgradeWithRestart(scenario), expected);
    });

  for (const [title, scenario] of [
    ["a pending alert goes on to fire", { brokenUntilMs: Infinity }],
    ["the first scrapes show a problem", { query: "up == 0", brokenUntilMs: Infinity }],
    ["Prometheus does not return", { downMs: 600 * minute }],
  ] as const)
    it(`stops before the next node if ${title}`, async () => {
      const { outcome, upgraded } = await upgradeWithRestart(scenario);
      assert.deepEqual([outcome, upgraded], ["HEALTH_CHECK_CLOSED", 1]);
    });

  it("waits for a Prometheus that is down for as long as another node is being upgraded", async () => {
    const { clock, settle, start } = simulate({ sim, request: { healthChecks: checksOf("up") } });
    const send = (): ExternalResponse => {
      if (clock.now() > 40 * minute) run.progress.nodes.returnToService("demo-worker-1");
      return clock.now() > 42 * minute ? json({ data: empty }) : json({}, 503);
    };
    const run = await start({ external: { send } }).begin();
    run.progress.nodes.startUpgrade("demo-worker-1");
    await assert.doesNotReject(settle(requireHealthChecks(run, "before demo-worker-2 went down")));
  });
});
