import assert from "node:assert/strict";
import { calibrated } from "../../../cli/rehearse/calibrate";
import { anonymized, describeChange, parseCopy } from "../../../cli/rehearse/cluster-copy";
import { describeStories } from "../../../cli/rehearse/describe-rehearsal";
import { releaseNotes, summed } from "../../../cli/rehearse/rehearsal";
import { drawStories, tellStories } from "../../../cli/rehearse/stories";
import { differenceInPlan, tellStory } from "../../../cli/rehearse/tell-story";
import { tryOutside } from "../../../cli/rehearse/try-outside";
import { pictureOf } from "../../../cli/report/picture";
import { buildRequest } from "../../builders/request-builder";
import { buildCopy } from "./build-copy";

const copy = buildCopy();

const forever = new AbortController().signal;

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

  it("tells how long it takes, what pauses and why, and what comes of a mishap", async () => {
    const stories = drawStories(copy, 10).filter(({ faults }) =>
      faults.every(({ kind }) => kind === "node-stays-down" || kind === "boot-fallback"),
    );
    const counts: number[] = [];
    const told = await tellStories(copy, stories, {
      onTold: (count) => void counts.push(count),
      signal: forever,
    });
    assert.equal(counts.at(-1), stories.length);
    const rehearsal = summed(copy, told);
    const lines = describeStories(rehearsal, { windows: [], now: 0 });
    assert.match(lines[0] ?? "", /^\d+ min \(\d+ min to \d+ min\) · Kubernetes API never away$/);
    assert.match(
      lines[1] ?? "",
      /^pauses: monitoring\/prometheus-0 .* \(volume on w-b\) · shop\/checkout .* \(one replica\)$/,
    );
    assert.match(
      lines[2] ?? "",
      /^if a node does not come back: quorum stays, the upgrade stops there\. Look at the console/,
    );
    assert.ok(told.every(({ lostQuorum }) => !lostQuorum));
  });

  it("ends early with what was told", async () => {
    const stopping = new AbortController();
    const onTold = () => {
      stopping.abort();
    };
    const told = await tellStories(copy, drawStories(copy, 60), {
      onTold,
      signal: stopping.signal,
    });
    assert.ok(told.length >= 1 && told.length < 60, String(told.length));
  });

  it("takes as long as the last upgrade of the cluster took", async () => {
    const { report: simulated } = await tellStory(copy, { seed: 0, faults: [] });
    const twice = structuredClone(simulated);
    for (const { stretches } of twice.tracks)
      for (const stretch of stretches)
        if (stretch.until !== undefined)
          stretch.until = new Date(
            2 * Date.parse(stretch.until) - Date.parse(stretch.from),
          ).toISOString();
    const durations = calibrated(simulated, { report: twice, durations: {} });
    const { report } = await tellStory({ ...copy, durations }, { seed: 0, faults: [] });
    const ratio = pictureOf(report).length / pictureOf(simulated).length;
    assert.ok(ratio > 1.6 && ratio < 2.2, String(ratio));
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

  it("says where to read what each minor brings", () => {
    assert.deepEqual(
      releaseNotes({ ...copy, arguments: { talosVersion: "1.14.1", kubernetesVersion: "1.35.4" } }),
      [
        "https://github.com/siderolabs/talos/releases/tag/v1.13.0",
        "https://github.com/siderolabs/talos/releases/tag/v1.14.0",
      ],
    );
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
