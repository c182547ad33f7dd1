import assert from "node:assert/strict";
import type { Hop } from "../../../../provider/model/plan";
import { trackActivity } from "../../../../provider/report/activity";

function start(kind: Hop["kind"] = "talos") {
  let now = 0;
  const ignore = () => undefined;
  const tracker = trackActivity({ status: ignore, info: ignore, warn: ignore }, { now: () => now });
  const { reporter, current } = tracker;
  const changes = ["w-1", "w-2"].map((node) => ({ node }));
  tracker.setPlan({ hops: [{ kind, to: "1.35.1", changes } as unknown as Hop] }, ["w-1", "w-2"]);
  return {
    reporter,
    current,
    begin: (name: string, does?: string) => reporter.phaseStarted?.({ of: "node", name, does }),
    pass: (seconds: number) => (now += seconds * 1000),
    row: (node: string) => current().rows.get(node),
  };
}

describe("trackActivity", () => {
  for (const [phase, line, row] of [
    [
      "waits",
      "waiting for the beforeNode hook ./gate",
      "Waiting for the beforeNode hook ./gate, 50 s",
    ],
    ["waits", "waiting for your health checks: a: b", "Waiting for your health checks, 50 s: a: b"],
    [
      "drains",
      "still waiting for its pods to leave (30 s): 1 left",
      "Draining, 55 s: waiting for its pods to leave: 1 left",
    ],
    ["installs", "upgrading to Talos 1.13.0", "Installing, 55 s"],
    ["reboots", "waiting for it to boot: unreachable", "Rebooting, 55 s"],
    ["reboots", "waiting for the afterNode hook x", "Waiting for the afterNode hook x, 50 s"],
    ["settles", "uncordoned", "Verifying, 55 s: uncordoned"],
  ] as const)
    it(`shows "${row}" in the node's row and in the headline`, () => {
      const run = start();
      run.begin("w-1", phase);
      run.pass(5);
      run.reporter.status(`w-1: ${line}`);
      run.pass(50);
      assert.equal(run.row("w-1"), row);
      assert.equal(run.current().headline, `w-1: ${row}`);
    });

  it("names a wait that reports nothing, unless it is short, and only until it ends", () => {
    const { reporter, current, pass } = start();
    reporter.phaseStarted?.({ of: "cluster", name: "", does: "Back up etcd" });
    const end = reporter.waits?.({ what: "the Lease" });
    const seen = [current().headline];
    pass(10);
    seen.push(current().headline);
    reporter.status("waiting for the Lease: held");
    seen.push(current().headline);
    end?.();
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

  it("has a text for queued, finished and stopped nodes, and lists the active ones last", () => {
    const { reporter, begin, pass, current } = start();
    begin("w-0", "reboots");
    pass(50);
    reporter.info("w-0: runs Talos 1.13.0");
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
        ["w-0", "Runs Talos 1.13.0"],
        ["w-3", "Stopped while draining"],
        ["w-1", "Rebooting, 5 s of ~50 s"],
      ],
    );
  });

  it("keeps a text in the row of a node between turns only while its wait lasts", () => {
    const { reporter, row, pass, current } = start();
    reporter.status("w-2: pulling its image");
    assert.deepEqual([row("w-2"), current().headline], ["Queued", "w-2: pulling its image, 0 s"]);
    const end = reporter.waits?.({ node: "w-1", what: "the soak period to end" });
    pass(60);
    reporter.status("w-1: waiting for the soak period to end: 4 min left");
    assert.equal(row("w-1"), "Waiting for the soak period to end, 1 min: 4 min left");
    end?.();
    assert.equal(row("w-1"), "Queued");
  });

  it("says why nodes are queued during a Kubernetes hop", () => {
    const { reporter, row, current } = start("kubernetes");
    reporter.status("Kubernetes: upgrading kubelet");
    assert.match(row("w-1") ?? "", /^Queued: Kubernetes 1\.35\.1/);
    assert.equal(current().headline, "Kubernetes: upgrading kubelet, 0 s");
  });

  it("redacts secrets", () => {
    const { reporter, begin, row } = start();
    begin("w-1", "drains");
    reporter.status("w-1: waiting for its pods to leave: token: abcdefghijklmnop1234");
    assert.match(row("w-1") ?? "", /token: \[redacted\]$/);
  });
});
