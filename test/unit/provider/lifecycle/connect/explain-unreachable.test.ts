import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { explainUnreachable } from "../../../../../provider/lifecycle/connect/explain-unreachable";
import { PortError } from "../../../../../provider/ports";
import { memoryFiles } from "../../../../../simulator/in-process/memory-files";

const unreachable = new UpgradeError("CLUSTER_UNREACHABLE");
const location = { directory: "/srv/backups", clusterName: "demo" };

/** Takes the leader that each member reports; undefined for an unreachable member. */
async function explained(
  leaders: readonly (string | undefined | PortError["kind"])[],
  error = unreachable,
) {
  const files = memoryFiles();
  for (const name of ["demo-7-20261101T010101Z.snapshot", "other-9-20261201T010101Z.snapshot"])
    files.writeBytes(`/srv/backups/${name}`, Buffer.from("x"));
  const members = leaders.map((_, index) => ({
    name: `cp-${String(index)}`,
    addresses: [String(index)],
    role: "controlplane" as const,
  }));
  const etcdStatus = (address: string) => {
    const leaderId = leaders[Number(address)];
    if (leaderId === undefined || leaderId === "not-permitted")
      throw new PortError({ kind: leaderId ?? "unreachable", message: "no" });
    return Promise.resolve({ leaderId });
  };
  const talos = { members: () => Promise.resolve(members), etcdStatus } as unknown as Parameters<
    typeof explainUnreachable
  >[1]["talos"];
  const clock = { sleep: () => new Promise<void>(() => undefined) };
  return explainUnreachable(error, { talos, clock, files }, location);
}

const none = "0000000000000000";

describe("explainUnreachable", () => {
  it("detects that etcd has no leader, and names the cluster's newest backup", async () => {
    const error = await explained([none, undefined, undefined]);
    assert.equal(error?.code, "ETCD_WITHOUT_LEADER");
    assert.match(error.message, /cp-0 has no leader; the one on cp-1 is unreachable; the one on/);
    assert.match(error.message, /restore-help \/srv\/backups\/demo-7-20261101T010101Z\.snapshot/);
  });

  it("returns undefined if a member has a leader or denies access, or there are no members", async () => {
    assert.equal(await explained([none, "8e9e05c52164694d", undefined]), undefined);
    assert.equal(await explained([none, "not-permitted"]), undefined);
    assert.equal(await explained([]), undefined);
    assert.equal(await explained([none], new UpgradeError("ACCESS_REJECTED")), undefined);
  });
});
