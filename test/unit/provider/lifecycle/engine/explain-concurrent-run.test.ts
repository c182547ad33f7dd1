import assert from "node:assert/strict";
import {
  explainConcurrentRun,
  isUnderWay,
} from "../../../../../provider/lifecycle/engine/explain-concurrent-run";
import type { Finding, Planned, Refusal } from "../../../../../provider/model/plan";
import type { LeaseFacts } from "../../../../../provider/ports/leases";
import { endedMark, inFlightMark } from "../../../../../provider/lease/lease";
import { buildRequest } from "../../../../support/request-builder";

const holder = "bob@desk, stack dev, process 7, run 9";
const lease: LeaseFacts = {
  namespace: "kube-system",
  name: "pulumi-talos-upgrade",
  uid: "u",
  resourceVersion: "1",
  holder,
  durationMs: 120_000,
  acquiredAt: 0,
  renewedAt: 590_000,
  transitions: 0,
  annotations: { [inFlightMark]: "demo-worker-1" },
};
const plan = { changes: [], hops: [], hazards: [], lines: [] };
const refusalOf = (code: Refusal["code"]): Refusal => ({
  code,
  hazard: undefined,
  message: `${code}: repair it, or remove it.`,
});
const blocker = (code: string): Finding => ({
  ...{ code, severity: "blocker", node: undefined },
  ...{ message: "It hurts.", remedy: "Repair it." },
});
const refused = (...codes: Refusal["code"][]): Planned => ({
  kind: "refused",
  refusals: codes.map(refusalOf),
  plan,
});

const rest = { snapshot: { unreadable: [] } };

describe("explainUnrest", () => {
  let reads = 0;
  beforeEach(() => {
    reads = 0;
  });
  const explain = (
    look: typeof rest & { planned: Planned; findings: readonly Finding[] },
    answer: () => Promise<LeaseFacts | undefined> = () => Promise.resolve(lease),
  ) =>
    explainConcurrentRun(look, {
      leases: { read: () => ((reads += 1), answer()) },
      clock: { now: () => 600_000 },
      request: buildRequest(),
    });

  it("says who is at work in place of what passes with his work", async () => {
    const look = {
      ...rest,
      planned: refused("NODE_UNREADABLE", "ETCD_NOT_WHOLE"),
      findings: [blocker("etcd-member-missing")],
    };
    const { planned, findings } = await explain(look);
    assert.equal(planned.kind, "plan");
    const [told, ...others] = findings;
    assert.deepEqual(others, []);
    assert.equal(told?.severity, "warning");
    assert.match(
      told.message,
      /bob@desk.* for 10 min, renewed 10 s ago; in flight: demo-worker-1\. A node .* is part of that/,
    );
    assert.match(told.remedy, /Do not repair or remove anything now/);
    assert.ok(isUnderWay(findings));
  });

  it("keeps what does not pass with it", async () => {
    const look = {
      ...rest,
      planned: refused("NODE_UNREADABLE", "TALOS_DOWNGRADE"),
      findings: [blocker("image-missing")],
    };
    const { planned, findings } = await explain(look);
    assert.ok(planned.kind === "refused");
    assert.deepEqual(
      planned.refusals.map(({ code }) => code),
      ["TALOS_DOWNGRADE"],
    );
    assert.deepEqual(
      findings.map(({ code }) => code),
      ["upgrade-under-way", "image-missing"],
    );
  });

  it("says that the next up waits for rest where the holder has ended or seems dead", async () => {
    const ended = { ...lease, annotations: { [endedMark]: holder } };
    const look = { ...rest, planned: refused("NODE_UNREADABLE"), findings: [] };
    for (const dead of [ended, { ...lease, renewedAt: 0 }]) {
      const { findings } = await explain(look, () => Promise.resolve(dead));
      assert.match(
        findings[0]?.remedy ?? "",
        /pulumi up waits until the cluster has stopped changing/,
      );
    }
  });

  it("changes nothing where nobody is known to be at work", async () => {
    const look = {
      ...rest,
      planned: refused("NODE_UNREADABLE"),
      findings: [blocker("etcd-learner")],
    };
    const answers = [
      () => Promise.resolve(undefined),
      () => Promise.resolve({ ...lease, holder: "" }),
      () => Promise.reject(new Error("it is away")),
    ];
    for (const answer of answers) assert.equal(await explain(look, answer), look);
    assert.equal(reads, 3);
  });

  it("names the nodes that cannot be read", async () => {
    const node = { name: "demo-worker-1", address: "10.5.0.5", role: "worker" as const };
    const snapshot = { unreadable: [{ ...node, reason: "it boots" }] };
    const none: readonly Finding[] = [];
    const look = { snapshot, planned: refused("NODE_UNREADABLE"), findings: none };
    const reading = {
      leases: { read: () => Promise.resolve(lease) },
      clock: { now: () => 600_000 },
      request: buildRequest(),
    };
    const { findings } = await explainConcurrentRun(look, reading);
    assert.match(findings[0]?.message ?? "", /demo-worker-1 cannot be read now\./);
  });

  it("explains nothing by a lease whose holder died long ago", async () => {
    const look = { ...rest, planned: refused("NODE_UNREADABLE"), findings: [] };
    const old = { ...lease, renewedAt: 600_000 - 120_000 - buildRequest().timeouts.nodeMs };
    assert.equal(await explain(look, () => Promise.resolve(old)), look);
    const younger = { ...old, renewedAt: old.renewedAt + 1 };
    assert.notEqual(await explain(look, () => Promise.resolve(younger)), look);
  });

  it("says who is at work also where all of the cluster answers, and keeps the rest", async () => {
    for (const planned of [refused("TALOS_DOWNGRADE"), { kind: "plan", plan } as const]) {
      const look = { ...rest, planned, findings: [blocker("image-missing")] };
      const { findings, ...others } = await explain(look);
      assert.deepEqual(others, { ...rest, planned });
      assert.deepEqual(
        findings.map(({ code }) => code),
        ["upgrader-at-work", "image-missing"],
      );
      assert.match(findings[0]?.message ?? "", /^An upgrade .* bob@desk.*demo-worker-1\.$/);
      assert.match(findings[0]?.remedy ?? "", /^Until it is done, pulumi up fails/);
      assert.ok(!isUnderWay(findings));
    }
  });
});
