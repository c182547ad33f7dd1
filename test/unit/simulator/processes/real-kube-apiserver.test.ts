import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { apiserverOnNode } from "../../../../simulator/processes/real-kube-apiserver";
import { realProcess } from "../../../../simulator/processes/real-process";
import { goDown } from "../../../../simulator/cluster/sequences/shutdown";
import { waitUntil } from "../../../integration/wire/wait-until";
import { testCluster } from "../talos-api/fixtures/test-call";

describe("apiserverOnNode", () => {
  let directory: string;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), "apiserver-"));
  });

  after(() => rm(directory, { recursive: true, force: true }));

  it("kills it only when its node goes down, and restarts it on another", async () => {
    const { sim } = testCluster();
    const [first, second] = [...sim.nodes.values()];
    assert.ok(first && second);
    const process = realProcess({
      program: "sleep",
      arguments: ["60"],
      logPath: join(directory, "log"),
    });
    process.start();
    const stop = apiserverOnNode(sim, { process });
    goDown(sim, first, "test");
    await waitUntil("it stands elsewhere", () => process.starts() === 2 && process.isRunning());
    first.isUp = true;
    goDown(sim, first, "test");
    assert.equal(process.starts(), 2);
    goDown(sim, second, "test");
    await waitUntil("it has moved again", () => process.starts() === 3 && process.isRunning());
    stop();
    await process.kill();
  });
});
