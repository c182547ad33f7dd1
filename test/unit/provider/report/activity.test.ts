import assert from "node:assert/strict";
import type { Hop } from "../../../../provider/model/plan";
import { trackActivity } from "../../../../provider/report/activity";
import { startWait } from "../../../../provider/model/progress-event";

function start(kind: Hop["kind"] = "talos") {
  let now = 0;
  const ignore = () => undefined;
  const tracker = trackActivity({ emit: ignore, info: ignore, warn: ignore }, { now: () => now });
  const { reporter, current } = tracker;
  const changes = ["w-1", "w-2"].map((node) => ({ node }));
  tracker.setPlan({ hops: [{ kind, to: "1.35.1", changes } as unknown as Hop] }, ["w-1", "w-2"]);
  return {
    reporter,
    current,
    begin: (name: string, does?: string) =>
      reporter.emit({ kind: "phase-started", of: "node", name, does }),
    pass: (seconds: number) => (now += seconds * 1000),
    row: (node: string) => current().rows.get(node),
  };
}

describe("trackActivity", () => {
  const status = (text: string) => ({ kind: "status", node: "w-1", text }) as const;

  it("changes a node's state with news, but not with time or a timer", () => {
    const { reporter, current, begin, pass } = start();
    const stateAfter = (reason: string, more: { isTimer?: true } = {}) => {
      pass(10);
      reporter.emit({ kind: "waiting", wait: { node: "w-1", what: "the soak" }, reason, ...more });
      return current().states.get("w-1");
    };
    begin("w-1", "settles");
    assert.equal(stateAfter("2 pods left"), stateAfter("2 pods left"));
    assert.notEqual(stateAfter("2 pods left"), stateAfter("1 pod left"));
    assert.equal(stateAfter("20 s", { isTimer: true }), stateAfter("10 s", { isTimer: true }));
  });

  const waiting = (what: string, reason: string) =>
    ({ kind: "waiting", wait: { node: "w-1", what }, reason }) as const;
  const hook = (what: string) =>
    ({ kind: "waiting", wait: { node: "w-1", what, isHook: true } }) as const;
  for (const [phase, event, row, headline = row] of [
    ["waits", hook("the beforeNode hook ./gate"), "Waiting for the beforeNode hook ./gate, 50 s"],
    [
      "waits",
      waiting("your health checks", "a: b"),
      "a: b · waiting for your health checks, 50 s",
      "Waiting for your health checks, 50 s: a: b",
    ],
    [
      "drains",
      { ...waiting("its pods to leave", "1 left"), elapsedMs: 30_000 },
      "1 left · waiting for its pods to leave · Draining, 55 s",
      "Draining, 55 s: waiting for its pods to leave: 1 left",
    ],
    ["installs", status("upgrading to Talos 1.13.0"), "Installing, 55 s"],
    ["reboots", waiting("it to boot", "unreachable"), "Rebooting, 55 s"],
    ["reboots", hook("the afterNode hook x"), "Waiting for the afterNode hook x, 50 s"],
    [
      "settles",
      status("uncordoned"),
      "Uncordoned · Verifying, 55 s",
      "Verifying, 55 s: uncordoned",
    ],
  ] as const)
    it(`shows "${row}" in the node's row and in the headline`, () => {
      const run = start();
      run.begin("w-1", phase);
      run.pass(5);
      run.reporter.emit(event);
      run.pass(50);
      assert.equal(run.row("w-1"), row);
      assert.equal(run.current().headline, `w-1: ${headline}`);
    });

  for (const [reason, content] of [
    ["nodes-ready: kubelet on w-1 is not healthy", "kubelet is not healthy"],
    ["w-1 is booting", "is booting"],
    ["w-10 is booting", "w-10 is booting"],
  ] as const)
    it(`starts the row with the content of "${reason}"`, () => {
      const run = start();
      run.begin("w-1", "settles");
      run.reporter.emit(waiting("it to be ready", reason));
      assert.equal(run.row("w-1")?.split(" · ")[0], content);
    });

  it("names a wait that reports nothing, unless it is short, and only until it ends", () => {
    const { reporter, current, pass } = start();
    reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: "Back up etcd" });
    const end = startWait(reporter, { what: "the Lease" });
    const seen = [current().headline];
    pass(10);
    seen.push(current().headline);
    reporter.emit({ kind: "waiting", wait: { what: "the Lease" }, reason: "held" });
    seen.push(current().headline);
    end();
    assert.deepEqual(
      [...seen, current().headline],
      [
        "Back up etcd, 0 s",
        "Waiting for the Lease, 10 s",
        "Waiting for the Lease, 10 s: held",
        "Back up etcd, 10 s",
      ],
    );
  });

  it("clears a status that a node outside its turn has reported during a wait", () => {
    const { reporter, current, row } = start();
    const end = startWait(reporter, { node: "w-1", what: "its pods" });
    reporter.emit(status("pulling an image"));
    end();
    assert.deepEqual([row("w-1"), current().active.has("w-1")], ["Queued", false]);
  });

  it("has a text for queued, finished and stopped nodes, and lists the active ones last", () => {
    const { reporter, begin, pass, current } = start();
    begin("w-0", "reboots");
    pass(50);
    reporter.emit({ kind: "node-upgraded", node: "w-0", version: "1.13.0" });
    begin("w-0");
    begin("w-1", "reboots");
    begin("w-3", "drains");
    begin("w-3");
    reporter.info("w-2: Talos 1.12.0, Kubernetes 1.35.1, no schematic");
    pass(5);
    assert.deepEqual(
      [...current().rows],
      [
        ["w-2", "Queued"],
        ["w-0", "1.13.0 (Talos)"],
        ["w-3", "Stopped while draining"],
        ["w-1", "Rebooting, 5 s of ~50 s"],
      ],
    );
  });

  it("keeps a text in the row of a node between turns only while its wait lasts", () => {
    const { reporter, row, pass, current } = start();
    reporter.emit({ kind: "status", node: "w-2", text: "pulling its image" });
    assert.deepEqual([row("w-2"), current().headline], ["Queued", "w-2: pulling its image, 0 s"]);
    const end = startWait(reporter, { node: "w-1", what: "the soak period to end" });
    pass(60);
    reporter.emit({
      kind: "waiting",
      wait: { node: "w-1", what: "the soak period to end" },
      reason: "4 min left",
    });
    assert.equal(row("w-1"), "4 min left · waiting for the soak period to end, 1 min");
    end();
    assert.equal(row("w-1"), "Queued");
  });

  it("queues nodes during a Kubernetes hop", () => {
    const { reporter, row, current } = start("kubernetes");
    reporter.emit({ kind: "status", text: "Kubernetes: upgrading kubelet" });
    assert.match(row("w-1") ?? "", /^Queued/);
    assert.equal(current().headline, "Kubernetes: upgrading kubelet, 0 s");
  });

  it("redacts secrets", () => {
    const { reporter, begin, row } = start();
    begin("w-1", "drains");
    reporter.emit({
      kind: "waiting",
      wait: { node: "w-1", what: "its pods to leave" },
      reason: "token: abcdefghijklmnop1234",
    });
    assert.match(row("w-1") ?? "", /^token: \[redacted\] /);
  });
});
