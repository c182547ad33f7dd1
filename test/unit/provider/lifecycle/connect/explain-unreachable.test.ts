import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { explainSilence } from "../../../../../provider/lifecycle/connect/explain-unreachable";
import { PortError } from "../../../../../provider/ports";
import { memoryFiles } from "../../../../../simulator/in-process/memory-files";

const silence = new UpgradeError("CLUSTER_UNREACHABLE");
const place = { directory: "/srv/backups", clusterName: "demo" };

/** The leaders that the members know; undefined for one that does not answer. */
async function explained(
  leaders: readonly (string | undefined | PortError["kind"])[],
  error = silence,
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
    typeof explainSilence
  >[1]["talos"];
  const clock = { sleep: () => new Promise<void>(() => undefined) };
  return explainSilence(error, { talos, clock, files }, place);
}

const none = "0000000000000000";

describe("explainSilence", () => {
  it("finds an etcd without a leader, and names the newest backup of this cluster", async () => {
    const error = await explained([none, undefined, undefined]);
    assert.equal(error?.code, "ETCD_WITHOUT_LEADER");
    assert.match(
      error.message,
      /cp-0 knows no leader; the one on cp-1 does not answer; the one on/,
    );
    assert.match(error.message, /restore-help \/srv\/backups\/demo-7-20261101T010101Z\.snapshot/);
  });

  it("says nothing where a member has a leader, may not be asked, or nobody is known", async () => {
    assert.equal(await explained([none, "8e9e05c52164694d", undefined]), undefined);
    assert.equal(await explained([none, "not-permitted"]), undefined);
    assert.equal(await explained([]), undefined);
    assert.equal(await explained([none], new UpgradeError("ACCESS_REJECTED")), undefined);
  });
});
