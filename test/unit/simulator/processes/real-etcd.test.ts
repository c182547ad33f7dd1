import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  etcdAsService,
  type RealEtcd,
  type RealMember,
} from "../../../../simulator/processes/real-etcd";
import { realProcess } from "../../../../simulator/processes/real-process";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { waitUntil } from "../../../integration/wire/wait-until";
import { testCluster } from "../talos-api/fixtures/test-call";

describe("etcdAsService", () => {
  let directory: string;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), "service-"));
  });

  after(() => rm(directory, { recursive: true, force: true }));

  it("kills the process when Talos stops the service, and starts it when the node has booted", async () => {
    const { sim, clock, controlPlane } = testCluster();
    const process = realProcess({
      program: "sleep",
      arguments: ["60"],
      logPath: join(directory, "log"),
    });
    const member = { process } as RealMember;
    const etcd: RealEtcd = {
      members: new Map([[controlPlane.name, member]]),
      join: () => Promise.resolve(member),
      stop: () => process.kill(),
    };
    const stop = etcdAsService(sim, etcd);
    reboot(sim, controlPlane, "default");
    clock.advance(1_000);
    assert.equal(process.isRunning(), true);
    clock.advance(sim.options.durations.stopServices);
    await waitUntil("the process is gone", () => !process.isRunning());
    clock.advance(sim.options.durations.boot + sim.options.durations.etcdRejoin);
    assert.equal(process.isRunning(), true);
    stop();
    await etcd.stop();
  });
});
