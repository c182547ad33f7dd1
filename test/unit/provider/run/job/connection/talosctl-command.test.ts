import assert from "node:assert/strict";
import type { CommandResult } from "../../../../../../provider/ports";
import {
  describeOutcome,
  isBusy,
  waitForExit,
  startCommand,
  describeRedactedOutcome,
} from "../../../../../../provider/run/job/connection/talosctl-command";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import { simulate } from "../../../../../simulation/simulate";

const result = buildCommandResult();

describe("startCommand", () => {
  it("has no result before the command has exited", async () => {
    let end: (value: CommandResult) => void = () => undefined;
    const command = startCommand(new Promise((resolve) => (end = resolve)));
    assert.equal(command.hasEnded(), false);
    assert.equal(command.result(), undefined);
    end(result);
    await command.ended;
    assert.equal(command.hasEnded(), true);
    assert.equal(command.result(), result);
  });

  it("stores a failure to start", async () => {
    const command = startCommand(Promise.reject(new Error("no such file")));
    await command.ended;
    assert.equal(command.hasEnded(), true);
    assert.equal(command.failure()?.message, "no such file");
  });
});

describe("waitForExit", () => {
  it("returns when the command exits", async () => {
    const { clock, settle, start } = simulate();
    const { ports } = start();
    const command = startCommand(
      ports.clock.sleep(5_000).then(() => buildCommandResult({ durationMs: 5_000 })),
    );
    await settle(waitForExit(ports.clock, command, 60_000));
    assert.equal(command.hasEnded(), true);
    assert.ok(clock.now() <= 6_000);
  });

  it("abandons a hanging command", async () => {
    const { clock, settle, start } = simulate();
    const { ports } = start();
    const command = startCommand(new Promise(() => undefined));
    await settle(waitForExit(ports.clock, command, 60_000));
    assert.equal(command.hasEnded(), false);
    assert.equal(clock.now(), 60_000);
  });
});

const failed = buildCommandResult({
  exitCode: 1,
  stdout: "+  token: c2VjcmV0\n",
  stderr: "one\ntwo\n\nthree\nfour\nfive\n",
  durationMs: 90_000,
});

describe("describeOutcome", () => {
  it("has the exit code and the last lines of stderr, but no stdout", () => {
    assert.equal(describeOutcome(failed), "talosctl exited with code 1: two | three | four | five");
  });

  it("adds the known explanation to the output", () => {
    const stderr = "lookup kube.cluster.local: no such host";
    const explanation = "the node or its endpoint is not reachable";
    assert.equal(
      describeOutcome({ ...failed, stderr, explanation }),
      `talosctl exited with code 1: ${explanation} (${stderr})`,
    );
    assert.equal(
      describeOutcome({ ...failed, stderr: "", explanation }),
      `talosctl exited with code 1: ${explanation}`,
    );
  });

  it("reports a timeout or a signal", () => {
    const ended = { ...failed, exitCode: undefined, stderr: "" };
    assert.equal(
      describeOutcome({ ...ended, timedOut: true }),
      "talosctl timed out after 1 min 30 s",
    );
    assert.equal(
      describeOutcome({ ...ended, signal: "SIGKILL" }),
      "talosctl was killed by SIGKILL",
    );
  });

  it("omits a value that Kubernetes rejected, and keeps the reason", () => {
    const stderr =
      'Job.batch "certs" is invalid: spec.template: Invalid value: {"env":[{"value":"c2VjcmV0: x"}]}: field is immutable';
    assert.equal(
      describeOutcome({ ...failed, stderr }),
      'talosctl exited with code 1: Job.batch "certs" is invalid: spec.template: Invalid value: field is immutable',
    );
  });

  it("truncates long lines", () => {
    const long = describeOutcome({ ...failed, stderr: "y".repeat(5_000) });
    assert.ok(long.length < 400, `${long.length} characters`);
  });
});

function ended(stderr: string, exitCode: number | undefined = 1): CommandResult {
  return { exitCode, signal: undefined, timedOut: false, stdout: "", stderr, durationMs: 1 };
}

describe("isBusy", () => {
  it("recognizes the refusals of both upgrade APIs", () => {
    // v1.12.0 v1alpha1_server.go and v1.13.0 internal/app/lifecycle/lifecycle.go.
    for (const text of [
      "rpc error: code = Unknown desc = failed to acquire upgrade mutex: context deadline exceeded",
      "rpc error: code = FailedPrecondition desc = another installation/upgrade is already in progress",
    ]) {
      assert.equal(isBusy(ended(text)), true, text);
    }
  });

  it("is false for any other result", () => {
    assert.equal(isBusy(ended("upgrade failed with exit code 1")), false);
    assert.equal(isBusy(ended("failed to acquire upgrade mutex", 0)), false);
    assert.equal(isBusy(undefined), false);
  });
});

describe("describeRedactedOutcome", () => {
  it("keeps the keys of a quoted configuration, and none of its values", () => {
    const stderr =
      "error: unknown keys found during decoding:\nmachine:\n    own:\n        phrase: swordfish\n";
    const outcome = describeRedactedOutcome(buildCommandResult({ exitCode: 1, stderr }));
    assert.match(outcome, /unknown keys.*phrase/);
    assert.doesNotMatch(outcome, /swordfish/);
  });
});
