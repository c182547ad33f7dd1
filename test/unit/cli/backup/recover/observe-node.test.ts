import assert from "node:assert/strict";
import {
  type EtcdFacts,
  etcdStateOf,
  keptPathsIn,
} from "../../../../../cli/backup/recover/observe-node";

const service = (state: string, lastEvent = "", healthy = false) => ({
  service: { state, lastEvent, healthy, running: state === "Running" },
});
const phase = (name: string, error = "") => ({ membership: { phase: name, error } });
const empty = { directory: "empty" } as const;

describe("etcdStateOf", () => {
  const rows: readonly (readonly [Partial<EtcdFacts>, string])[] = [
    [service("Running", "", true), "serving"],
    [{ ...service("Running"), hasLeader: true }, "serving"],
    [{ ...service("Running", "", true), directory: "missing", stage: "rebooting" }, "serving"],
    [service("Running"), "lost"],
    [service("Failed"), "lost"],
    [service("Finished"), "lost"],
    [{ ...service("Failed"), ...empty }, "lost"],
    [service("Waiting", "Error running Containerd(etcd), going to restart forever"), "lost"],
    [service("Waiting", 'Waiting for service "cri" to be "up"'), "starting"],
    [{ ...service("Preparing"), ...empty }, "waiting"],
    [service("Preparing"), "starting"],
    [{ ...service("Preparing"), directory: "missing" }, "starting"],
    [{ ...service("Preparing"), directory: "unreadable" }, "starting"],
    [{ ...service("Preparing"), ...empty, stage: "resetting" }, "stopping"],
    [{ ...service("Finished"), stage: "rebooting" }, "stopping"],
    [empty, "starting"],
    [{ ...phase("joining", "error getting etcd member list"), ...empty }, "waiting"],
    [phase("joining"), "starting"],
    [{ ...phase("joining", "failed to recover etcd from the snapshot: …"), ...empty }, "lost"],
    [{ ...phase("preparing"), ...empty }, "starting"],
    [{ ...phase("member"), ...service("Preparing"), ...empty }, "starting"],
    [{ ...phase("member"), ...service("Failed") }, "lost"],
    [{ ...phase("left"), ...empty }, "lost"],
  ];
  const base: EtcdFacts = {
    stage: "running",
    service: undefined,
    membership: undefined,
    hasLeader: false,
    directory: "filled",
  };
  for (const [facts, state] of rows) {
    it(`is ${state} for ${JSON.stringify(facts)}`, () => {
      assert.equal(etcdStateOf({ ...base, ...facts }), state);
    });
  }
});

describe("keptPathsIn", () => {
  it("has only the names that a restore gives", () => {
    const others = ["etcd", "etcd.before-restore,..", "etcd.before-restore-old", "longhorn"];
    assert.deepEqual(keptPathsIn(["etcd.before-restore", ...others, "etcd.before-restore-2"]), [
      "/var/lib/etcd.before-restore",
      "/var/lib/etcd.before-restore-2",
    ]);
  });
});
