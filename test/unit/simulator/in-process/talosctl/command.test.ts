import assert from "node:assert/strict";
import {
  CommandFailure,
  during,
  grpcError,
  lookAtKubernetes,
  nodeAt,
  poll,
} from "../../../../../simulator/in-process/talosctl/command";
import { ClusterError } from "../../../../../simulator/cluster/cluster-error";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { startCluster } from "../start-world";
import { runIn } from "./start-command";

describe("runCommand", () => {
  it("ends with 0 and keeps both streams and the time", async () => {
    const lines: string[] = [];
    const result = await runIn(
      startCluster(),
      async (command) => {
        command.stdout("out");
        await command.wait(5_000);
        command.stderr("err");
      },
      { onLine: (line) => void lines.push(line) },
    );
    assert.deepEqual(
      result,
      buildCommandResult({ stdout: "out\n", stderr: "err\n", durationMs: 5_000 }),
    );
    assert.deepEqual(lines, ["out", "err"]);
  });

  it("ends with 1 and the message of a refusal, as grpc-go prints it", async () => {
    const refused = await runIn(startCluster(), () =>
      Promise.reject(new ClusterError("failed-precondition", "not installed")),
    );
    assert.equal(refused.exitCode, 1);
    assert.equal(refused.stderr, "rpc error: code = FailedPrecondition desc = not installed\n");
    const failed = await runIn(startCluster(), () => Promise.reject(new CommandFailure("no")));
    assert.equal(failed.stderr, "no\n");
  });

  it("is ended at its deadline or by its signal", async () => {
    const late = await runIn(startCluster(), ({ wait }) => wait(10_000), { deadlineMs: 1_000 });
    assert.deepEqual([late.exitCode, late.timedOut, late.durationMs], [undefined, true, 1_000]);
    const ending = new AbortController();
    ending.abort();
    const ended = await runIn(startCluster(), ({ wait }) => wait(10), { signal: ending.signal });
    assert.deepEqual([ended.exitCode, ended.timedOut, ended.signal], [undefined, false, "SIGINT"]);
  });

  it("waits in pauses until something holds, and no longer than it may run", async () => {
    let looks = 0;
    const held = await runIn(startCluster(), ({ waitUntil }) =>
      waitUntil(1_000, () => ++looks === 4),
    );
    assert.deepEqual([held.exitCode, held.durationMs, looks], [0, 4_000, 4]);
    const late = await runIn(startCluster(), ({ waitUntil }) => waitUntil(1_000, () => false), {
      deadlineMs: 2_500,
    });
    assert.deepEqual([late.timedOut, late.durationMs], [true, 2_500]);
  });

  it("does not hide a mistake of the simulation", async () => {
    await assert.rejects(
      runIn(startCluster(), () => Promise.reject(new TypeError("x"))),
      TypeError,
    );
  });
});

describe("during", () => {
  it("waits for a call of the world and passes its outcome on", async () => {
    let value = "";
    await runIn(startCluster(), async (command) => {
      const call = new Promise<string>((resolve) =>
        command.sim.clock.after(3_000, () => resolve("pulled")),
      );
      value = await during(command, call);
    });
    assert.equal(value, "pulled");
    const failed = await runIn(
      startCluster(),
      async (command) =>
        await during(command, Promise.reject(new ClusterError("unavailable", "gone"))),
    );
    assert.match(failed.stderr, /code = Unavailable desc = gone/);
  });

  it("is left when the command is ended", async () => {
    const result = await runIn(
      startCluster(),
      (command) => during(command, new Promise<void>(() => undefined)),
      { deadlineMs: 60_000 },
    );
    assert.equal(result.timedOut, true);
  });
});

describe("grpcError", () => {
  it("writes a code in the case of grpc-go", () => {
    assert.match(
      grpcError(new ClusterError("invalid-argument", "x")),
      /code = InvalidArgument desc = x/,
    );
  });
});

describe("nodeAt", () => {
  it("finds a node that answers, and says unavailable for any other", () => {
    const { sim } = startCluster();
    const node = nodeAt(sim, "10.5.0.5");
    assert.equal(node.name, "demo-worker-1");
    node.isUp = false;
    assert.throws(() => nodeAt(sim, "10.5.0.5"), { code: "unavailable" });
    assert.throws(() => nodeAt(sim, "10.9.9.9"), { code: "unavailable" });
  });
});

describe("poll", () => {
  it("looks until there is no problem and tells each new one once", async () => {
    const told: string[] = [];
    let looks = 0;
    const result = await runIn(startCluster(), (command) =>
      poll(command, {
        intervalMs: 1_000,
        limitMs: 60_000,
        problem: () => ["a", "a", "b"][looks++],
        onProblem: (problem) => void told.push(problem),
      }),
    );
    assert.equal(result.exitCode, 0);
    assert.equal(result.durationMs, 3_000);
    assert.deepEqual(told, ["a", "b"]);
  });

  it("fails with the last problem when the limit is over", async () => {
    const result = await runIn(startCluster(), (command) =>
      poll(command, { intervalMs: 1_000, limitMs: 5_000, problem: () => "not ready" }),
    );
    assert.equal(result.exitCode, 1);
    assert.equal(result.stderr, "timeout: not ready\n");
    assert.equal(result.durationMs, 5_000);
  });
});

describe("lookAtKubernetes", () => {
  it("gives what Kubernetes holds, as long as its etcd has quorum", () => {
    const { sim } = startCluster();
    const [node] = sim.nodes.keys();
    assert.equal(
      lookAtKubernetes(sim).peek("Node", undefined, node ?? "")?.metadata.uid,
      sim.kubernetes.get("Node", undefined, node ?? "")?.metadata.uid,
    );
    for (const member of sim.etcd.members) member.isStarted = false;
    assert.throws(() => lookAtKubernetes(sim), ClusterError);
  });
});
