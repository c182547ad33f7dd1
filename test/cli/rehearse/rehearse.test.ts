import assert from "node:assert/strict";
import { anonymized, describeChange, parseCopy } from "../../../cli/rehearse/cluster-copy";
import { differenceInPlan } from "../../../cli/rehearse/tell-story";
import { tryOutside } from "../../../cli/rehearse/try-outside";
import { buildRequest } from "../../builders/request-builder";
import { buildCopy } from "./build-copy";

const copy = buildCopy();

describe("rehearse", () => {
  it("plays only a copy whose plan is that of the cluster", async () => {
    assert.equal(await differenceInPlan(copy), undefined);
    const reason = await differenceInPlan({ ...copy, plan: copy.plan.slice(1) });
    assert.equal(
      reason,
      `the simulator would do "cp-a: 1.12.4 → 1.13.0" where the cluster's plan says "cp-b: 1.12.4 → 1.13.0"`,
    );
    assert.deepEqual(
      describeChange({ kind: "restore-cordon", node: "w-a" } as Parameters<
        typeof describeChange
      >[0]),
      [],
    );
  });

  it("saves a cluster, on request without its names", async () => {
    assert.deepEqual(parseCopy(JSON.stringify(copy)), copy);
    for (const text of ["", "{}", JSON.stringify({ ...copy, nodes: [] })])
      assert.equal(parseCopy(text), undefined);
    const named = {
      nodes: ["w-b"],
      allow: ["retry-fallback:w-b", "downgrade"],
      drain: { timeoutSeconds: 60, leave: ["app=prometheus"] },
    };
    const anonymous = anonymized({ ...copy, arguments: { ...copy.arguments, ...named } });
    assert.deepEqual(anonymous.arguments["allow"], ["retry-fallback:node-5", "downgrade"]);
    assert.doesNotMatch(JSON.stringify(anonymous), /production|cp-a|w-b|shop|prometheus/);
    assert.equal(await differenceInPlan(anonymized(copy)), undefined);
  });
});

describe("tryOutside", () => {
  it("reaches an Alertmanager in the cluster through the API server", async () => {
    const silences = { alertmanager: "http://alerts.monitoring.svc:9093", matchers: [] };
    const kubernetes = {
      objects: () => Promise.resolve([]),
      callService: () => Promise.resolve({ status: 200, text: '{"silenceID":"7"}' }),
    };
    const outside = { send: () => Promise.resolve({ status: 502, text: "" }) };
    const context = { cluster: "production", now: 0, kubernetes, outside };
    const [tried] = await tryOutside({ ...buildRequest(), silences }, context);
    assert.equal(tried?.isGood, true);
  });

  it("sends a test message, and gives a silence back", async () => {
    const sent: string[] = [];
    const outside = {
      send: ({ method, url }: { method: string; url: string }) => {
        sent.push(`${method} ${url}`);
        const isGone = url.includes("gone");
        return Promise.resolve({ status: isGone ? 404 : 200, text: '{"silenceID":"7"}' });
      },
    };
    const webhook = (url: string) => ({ kind: "webhook" as const, url });
    const { hooks } = buildRequest();
    const request = {
      hooks: {
        ...hooks,
        afterRun: [webhook("https://chat.example/1"), webhook("https://gone.example/2")],
      },
      silences: { alertmanager: "http://alerts.example/", matchers: [] },
    };
    const tried = await tryOutside(request, { cluster: "production", now: 0, outside });
    assert.deepEqual(
      tried.map(({ isGood, text, remedy }) => [isGood, text, remedy]),
      [
        [true, "webhook chat.example has a test message", ""],
        [false, "webhook gone.example answers 404", "correct hooks.afterRun[1]"],
        [true, "Alertmanager alerts.example takes silences", ""],
      ],
    );
    assert.ok(sent.includes("DELETE http://alerts.example/api/v2/silence/7"), sent.join("\n"));
  });
});
