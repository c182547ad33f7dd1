import assert from "node:assert/strict";
import { trackActivity } from "../../../../../../provider/report/activity";
import { runHooks } from "../../../../../../provider/run/job/notify/hooks";
import { maintainSilence } from "../../../../../../provider/run/job/notify/silence";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { systemClock } from "../../../../../../provider/adapters/system/clock";
import { systemExternal } from "../../../../../../provider/adapters/system/external";
import { type Alertmanager, startAlertmanager } from "../../alertmanager";
import type { Hook, HookMoment, Hooks } from "../../../../../../provider/model/request";
import { check, failed, hook, sim } from "../../programs";
import { simulate } from "../../../../../simulation/simulate";
import type { ExternalCommand } from "../../../../../../provider/ports/external";
import { PortError } from "../../../../../../provider/ports";
import type { ServiceProxy } from "../../../../../../provider/ports/services";
import { mutations } from "../../../../../simulation/assertions";
import { renderScreen } from "../../../../../../provider/errors/screen";

const matchers = [{ name: "node", value: "w.*", isRegex: true, isEqual: true }];

/** A run that maintains a silence. `extend` advances the time to the next poll. */
function startRun({ url }: Pick<Alertmanager, "url">, kubernetes?: ServiceProxy) {
  let elapsedMs = 0;
  const logged: string[] = [];
  let pass: () => void = () => undefined;
  let onSleep: () => void = () => undefined;
  const asleep = (): Promise<void> => new Promise((resolve) => (onSleep = resolve));
  const clock = {
    now: () => systemClock.now() + elapsedMs,
    sleep: async (ms: number) => {
      const sleeping = new Promise<void>((resolve) => (pass = resolve));
      onSleep();
      await sleeping;
      elapsedMs += ms;
    },
  };
  const first = asleep();
  const end = maintainSilence(
    {
      ports: {
        clock,
        kubernetes,
        external: systemExternal({ clock: systemClock, variables: {}, searchPath: [] }),
        reporter: { info: (line: string) => logged.push(line) },
      },
      request: { silences: [{ alertmanager: `${url}/`, matchers }] },
      clusterName: "prod",
    } as unknown as RunState,
    () => true,
  );
  const extend = async (): Promise<void> => {
    const next = asleep();
    pass();
    await next;
  };
  return { logged, first, extend, end, elapsedMs: () => elapsedMs };
}

describe("maintainSilence against a fake Alertmanager", () => {
  let alertmanager: Alertmanager;
  const active = () =>
    [...alertmanager.silences.values()].filter(({ endsAt }) => Date.parse(endsAt) > Date.now());

  beforeEach(async () => {
    alertmanager = await startAlertmanager();
  });

  afterEach(() => alertmanager.stop());

  it("extends one silence and ends it with the run", async () => {
    const run = startRun(alertmanager);
    await run.first;
    const [first] = active();
    assert.deepEqual(first?.matchers, matchers);
    while (run.elapsedMs() < 200_000) await run.extend();
    assert.equal(alertmanager.silences.size, 1);
    assert.ok(Date.parse(active()[0]?.endsAt ?? "") - Date.parse(first.endsAt) >= 170_000);
    await run.end();
    assert.deepEqual(active(), []);
    assert.deepEqual(run.logged, []);
  });

  it("recreates a lost silence within seconds", async () => {
    const run = startRun(alertmanager);
    await run.first;
    alertmanager.silences.clear();
    await run.extend();
    assert.equal(active().length, 1);
    assert.ok(run.elapsedMs() <= 10_000);
    await run.end();
    assert.deepEqual(active(), []);
  });

  it("reaches a Service through the API server, and recreates the silence when its pod is back", async () => {
    const direct = systemExternal({ clock: systemClock, variables: {}, searchPath: [] });
    let isDown = false;
    const callService: ServiceProxy["callService"] = (request) => {
      if (isDown) throw new PortError({ kind: "unreachable", message: "no endpoints" });
      const url = alertmanager.url + new URL(request.url).pathname;
      return direct.send({ ...request, url, deadlineMs: 60_000 });
    };
    const run = startRun({ url: "http://alerts.monitoring.svc.localhost" }, { callService });
    await run.first;
    assert.equal(active().length, 1);
    isDown = true;
    alertmanager.silences.clear();
    await run.extend();
    isDown = false;
    await run.extend();
    assert.equal(active().length, 1);
    assert.ok(run.elapsedMs() <= 20_000);
    await run.end();
    assert.deepEqual([active(), run.logged], [[], []]);
  });

  it("reports an unreachable Alertmanager once, without the password", async () => {
    const { port } = new URL(alertmanager.url);
    await alertmanager.stop();
    const run = startRun({ url: `http://user:hidden@127.0.0.1:${port}` });
    await run.first;
    await run.extend();
    await run.end();
    assert.deepEqual(run.logged, [`Cannot silence alerts: 127.0.0.1:${port} is unreachable.`]);
    alertmanager = await startAlertmanager();
  });
});

describe("hooks in a run", () => {
  const hooks: Hooks = {
    beforeRun: [hook("beforeRun")],
    beforeNode: [hook("beforeNode")],
    afterNode: [hook("afterNode")],
    afterRun: [hook("afterRun")],
  };

  const runWith = async (fails: (moment: HookMoment, node: string) => boolean) => {
    const { sim: live, start } = simulate({ sim, request: { hooks, kubeletDrains: "never" } });
    const calls: string[] = [];
    const run = ({ command: [line = ""], environment }: ExternalCommand) => {
      const [name = ""] = line.split(" ");
      const { UPGRADE_NODE: node = "", UPGRADE_OUTCOME: outcome = "" } = environment;
      calls.push([name, node, outcome].filter((part) => part !== "").join(" "));
      return fails(name as HookMoment, node) ? failed : undefined;
    };
    const result = await start({ external: { run } }).run();
    return { calls, live, result };
  };

  it("run after the backup, around each node, and at the end", async () => {
    const { calls, result } = await runWith(() => false);
    assert.equal(result.kind, "done");
    assert.equal(calls[0], "beforeRun");
    assert.equal(calls.at(-1), "afterRun done");
    const ofNodes = calls.slice(1, -1);
    assert.equal(ofNodes.length, 10);
    for (let at = 0; at < ofNodes.length; at += 2) {
      const [, node = ""] = (ofNodes[at] ?? "").split(" ");
      assert.deepEqual(ofNodes.slice(at, at + 2), [
        `beforeNode ${node}`,
        `afterNode ${node} runs Talos 1.13.0`,
      ]);
    }
  });

  it("stop the run if a beforeNode hook fails, and still run the after hooks", async () => {
    const { calls, live, result } = await runWith(
      (moment, node) => moment === "beforeNode" && node === "demo-worker-1",
    );
    assert.ok(result.kind === "failed");
    assert.match(
      result.error.message,
      /demo-worker-1: beforeNode hook beforeNode: .*rebalancing\.[^]*HOOK_FAILED$/,
    );
    assert.deepEqual(calls.slice(-2), [
      "afterNode demo-worker-1 HOOK_FAILED",
      "afterRun HOOK_FAILED",
    ]);
    assert.equal(live.nodes.get("demo-worker-1")?.running.talosVersion, "1.12.0");
  });

  it("change nothing if a beforeRun hook fails, and only report a failed after hook", async () => {
    const { live, result } = await runWith((moment) => moment === "beforeRun");
    assert.ok(result.kind === "failed");
    assert.deepEqual(mutations(live), []);
    assert.equal((await runWith((moment) => moment.startsWith("after"))).result.kind, "done");
  });

  it("notify webhooks without waiting for them", async () => {
    const webhook: Hook = { kind: "webhook", url: "https://chat.example/secret" };
    const all: Hooks = { beforeRun: [webhook], beforeNode: [], afterNode: [], afterRun: [webhook] };
    const versions = "Talos 1.12.0, Kubernetes 1.34.1 → Talos 1.13.0, Kubernetes 1.35.1";
    const { start } = simulate({ sim, request: { hooks: all } });
    const texts: unknown[] = [];
    const send = ({ body }: { readonly body?: unknown }) => {
      texts.push((body as { readonly text: string }).text);
      return { status: 500, text: "" };
    };
    const engine = start({ external: { send } });
    assert.equal((await engine.run()).kind, "done");
    assert.deepEqual(texts, [
      `demo: upgrade started: ${versions}`,
      `demo: upgrade done: ${versions}`,
    ]);
    const logged = engine.ports.reporter.lines.map(({ text }) => text).join("\n");
    assert.match(logged, /The webhook at chat\.example returned status 500/);
    assert.doesNotMatch(logged, /\/secret/);
  });

  it("escape the text of a webhook for Slack, and reach a Service through the API server", async () => {
    const afterRun: Hook[] = [{ kind: "webhook", url: "http://chat.tools.svc/hook" }];
    const { start } = simulate({ sim, request: { hooks: { ...hooks, afterRun } } });
    const engine = start({ external: { run: () => ({ exitCode: 1, outcome: "<node> & co" }) } });
    const bodies: Record<string, string>[] = [];
    const callService: ServiceProxy["callService"] = ({ body }) => {
      bodies.push(body as Record<string, string>);
      return Promise.resolve({ status: 200, text: "" });
    };
    Object.assign(engine.ports.kubernetes, { callService });
    await engine.run();
    assert.match(bodies[0]?.["text"] ?? "", /&lt;node&gt; &amp; co/);
    assert.match(bodies[0]?.["reason"] ?? "", /<node> & co/);
  });

  it("send webhooks a readable reason and next step for a failed run", async () => {
    const webhook: Hook = { kind: "webhook", url: "https://chat.example/secret" };
    const notifying: Hooks = {
      ...{ beforeRun: [], beforeNode: [hook("beforeNode")] },
      ...{ afterNode: [webhook], afterRun: [webhook] },
    };
    // Before anything was changed, and at the first node.
    for (const [healthChecks, code] of [
      [[{ ...check, timeoutMs: 0 }], "HEALTH_CHECK_CLOSED"],
      [[], "HOOK_FAILED"],
    ] as const) {
      const { start } = simulate({ sim, request: { hooks: notifying, healthChecks } });
      const bodies: Record<string, string>[] = [];
      const send = ({ body }: { readonly body?: unknown }) => {
        bodies.push(body as Record<string, string>);
        return { status: 200, text: "" };
      };
      const outcome = `rebalancing${" on a node".repeat(20_000)}`;
      const run = () => ({ exitCode: 1, outcome, output: "dG9rZW4" });
      const result = await start({ external: { send, run } }).run();
      assert.ok(result.kind === "failed" && result.error.code === code);
      assert.doesNotMatch(JSON.stringify([bodies, result.error.message]), /dG9rZW4/);
      const { text = "", next = "?", ...facts } = bodies.at(-1) ?? {};
      assert.deepEqual(
        [facts["from"], facts["outcome"]],
        ["Talos 1.12.0, Kubernetes 1.34.1", code],
      );
      // The reason is also passed to commands as an environment variable.
      assert.equal(facts["reason"]?.length, 2_000);
      assert.ok(text.startsWith(`demo: ${result.error.message.split("\n", 1).join("")}`));
      for (const part of ["rebalancing", "Talos 1.12.0"]) assert.ok(text.includes(part), part);
      assert.ok(result.error.message.includes(next));
      assert.equal(facts["error"], renderScreen(result.error.text, undefined));
      assert.ok(bodies.slice(0, -1).every((body) => !/[A-Z]+_[A-Z]+/.test(body["text"] ?? "")));
    }
  });
});

describe("a running hook", () => {
  it("is shown as a wait until it ends, and its output goes to the log", async () => {
    const ignore = () => undefined;
    const activity = trackActivity({ emit: ignore, info: ignore, warn: ignore }, { now: () => 0 });
    activity.reporter.emit({ kind: "phase-started", of: "node", name: "w-1", does: "waits" });
    const seen: (string | undefined)[] = [];
    const run = ({ onLine }: ExternalCommand) => {
      onLine?.("rebalancing");
      seen.push(activity.current().rows.get("w-1"));
      return Promise.resolve({ exitCode: 0, outcome: "" });
    };
    const reporter = { ...activity.reporter, detail: (line: string) => seen.push(line) };
    await runHooks(
      {
        ports: { external: { run }, reporter },
        request: { hooks: { beforeNode: [hook("gate")] } },
        stopping: {},
      } as unknown as RunState,
      { moment: "beforeNode", node: "w-1" },
    );
    assert.deepEqual(
      [...seen, activity.current().rows.get("w-1")],
      [
        "w-1: beforeNode hook gate: rebalancing",
        "Waiting for the beforeNode hook gate, 0 s",
        "Waiting, 0 s",
      ],
    );
  });
});
