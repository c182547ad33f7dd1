import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { execa } from "execa";
import fc from "fast-check";
import {
  inComment,
  shellFunctions,
  shellLine,
} from "../../../../../cli/backup/restore/recovery-shell";
import { shellQuote } from "../../../../../provider/errors/shell-quote";

/** Calls one of the functions with a fake talosctl. */
function call(words: string, fake: string) {
  const talosctl = `talosctl() { ${fake}; }`;
  const input = [talosctl, ...shellFunctions([]), words].join("\n");
  return execa("sh", ["-s"], { reject: false, input });
}

// Complete recoveries are tested in recovery-script.test.ts.
describe("shellFunctions", () => {
  it("treat etcd as lost only if its node reports it unhealthy", async () => {
    const state = (health: string) =>
      `case "$*" in *service*) printf 'STATE Running\\nHEALTH ${health}\\n';; *) false;; esac`;
    assert.equal((await call("is_lost cp-1", state("Fail"))).exitCode, 0);
    assert.equal((await call("is_lost cp-1", state("?"))).exitCode, 0);
    assert.equal((await call("is_lost cp-1", state("OK"))).exitCode, 1);
    assert.equal((await call("is_lost cp-1", "false")).exitCode, 1);
  });

  it("kill a command at its deadline, and return the exit code of any other", async () => {
    const { stdout } = await call(
      "within 1 sleep 600 || echo $?; within 600 sh -c 'exit 3' || echo $?",
      ":",
    );
    assert.equal(stdout, "137\n3");
  });

  it("end the running command when the script is terminated", async () => {
    // The command shares the script's stdout, so the call returns only when both have ended.
    const { exitCode } = await call("within 600 sh -c 'sleep 1; kill $PPID; exec sleep 600'", ":");
    assert.equal(exitCode, 1);
  });

  for (const signal of ["HUP", "PIPE", "TERM"]) {
    it(`remove the private directory after SIG${signal}`, async () => {
      const { stdout } = await call(`touch "$work/key" && echo "$work"; kill -${signal} $$`, ":");
      assert.ok(stdout !== "" && !existsSync(stdout));
    });
  }
});

describe("shellQuote", () => {
  it("quotes any string as a single word", async () => {
    const texts = fc.array(fc.string({ unit: "binary-ascii" }), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.asyncProperty(texts, async (words) => {
        const given = words.map((word) => word.replaceAll("\0", ""));
        const { stdout } = await execa("sh", ["-s"], {
          input: shellLine("printf", "[%s]", ...given),
          stripFinalNewline: false,
        });
        assert.equal(stdout, given.map((word) => `[${word}]`).join(""));
      }),
      { numRuns: 20 },
    );
  });

  it("leaves safe strings unquoted", () => {
    assert.equal(shellQuote("s3://bucket/a-b_c.snapshot"), "s3://bucket/a-b_c.snapshot");
  });
});

describe("inComment", () => {
  it("replaces line breaks and control characters", () => {
    assert.equal(inComment("a\nb\r\u0085c"), "a b c");
  });
});
