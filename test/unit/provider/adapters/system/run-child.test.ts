import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { rememberSecrets } from "../../../../../provider/errors/redact";
import {
  type ChildResult,
  type ChildOptions,
  runChild,
} from "../../../../../provider/adapters/system/run-child";

function run(
  [path = "", ...given]: readonly string[],
  options: Partial<ChildOptions> = {},
): Promise<ChildResult> {
  const environment = { PATH: "/bin:/usr/bin" };
  return runChild({ path, arguments: given, environment }, { deadlineMs: 20_000, ...options });
}

describe("runChild", () => {
  it("reads both streams to the end", async () => {
    // The background process prints after the shell has exited.
    const script = "(sleep 0.3; echo late >&2) & echo early; exit 4";
    const { exitCode, stdout, stderr } = await run(["/bin/sh", "-c", script]);
    assert.deepEqual([exitCode, stdout, stderr], [4, "early\n", "late\n"]);
  });

  for (const [title, deadlineMs] of [
    ["with a fraction of a millisecond", 20_000.5],
    ["of 30 days", 30 * 86_400_000],
  ] as const)
    it(`accepts a deadline ${title}`, async () => {
      const { exitCode } = await run(["sleep", "0.1"], { deadlineMs });
      assert.equal(exitCode, 0);
    });

  it("does not wait for a detached process that holds the streams open", async () => {
    const script = "setsid sleep 60 & echo $!";
    const { exitCode, stdout } = await run(["/bin/sh", "-c", script]);
    process.kill(Number(stdout));
    assert.equal(exitCode, 0);
  });

  it("emits non-empty lines, including an unterminated last one", async () => {
    const lines: string[] = [];
    const { stdout } = await run(["printf", "one\\r\\n\\n \\ntwo"], {
      onLine: (line) => lines.push(line),
    });
    assert.deepEqual(lines, ["one", "two"]);
    assert.equal(stdout, "one\r\n\n \ntwo");
  });

  it("returns complete, unredacted stdout with hasSecretOutput", async () => {
    rememberSecrets("token: wanted-0123456789");
    const script = `printf 'wanted-0123456789%300000s'; echo wanted-0123456789 >&2`;
    const { stdout, stderr } = await run(["/bin/sh", "-c", script], { hasSecretOutput: true });
    assert.match(stdout, /^wanted-0123456789/);
    assert.deepEqual([stdout.length, stderr], [300_017, "[redacted]\n"]);
  });

  it("redacts secrets before truncating the output", async () => {
    rememberSecrets("token: quiet-0123456789");
    const lines: string[] = [];
    const onLine = (line: string): void => void lines.push(line);
    // The truncation point falls inside the secret.
    const script = `printf 'quiet-0123456789%${String(64 * 1024 - 5)}s'; echo quiet-0123456789 >&2`;
    const { stdout, stderr } = await run(["/bin/sh", "-c", script], { onLine });
    assert.doesNotMatch(stdout, /56789/);
    assert.equal(stderr, "[redacted]\n");
    assert.doesNotMatch(lines.join(), /quiet/);
  });

  it("interrupts immediately if the signal is already aborted", async () => {
    const { exitCode, signal, timedOut } = await run(["sleep", "60"], {
      signal: AbortSignal.abort(),
    });
    assert.deepEqual([exitCode, signal, timedOut], [undefined, "SIGINT", false]);
  });

  it("stops waiting for a process that survives SIGKILL", async () => {
    // The streams stay open, as they would for an unkillable process.
    const script = "setsid sleep 5 & echo up; wait";
    const options = { deadlineMs: 1_000, graceMs: 0, killWaitMs: 500 };
    const { exitCode, timedOut, stdout, durationMs } = await run(["sh", "-c", script], options);
    assert.deepEqual([exitCode, timedOut, stdout], [undefined, true, "up\n"]);
    assert.ok(durationMs < 4_000, String(durationMs));
  });

  it("leaves no process listeners behind", async () => {
    const counts = () => [process.listenerCount("exit"), process.listenerCount("SIGINT")];
    const before = counts();
    const ending = new AbortController();
    await run(["true"], { signal: ending.signal });
    ending.abort();
    assert.deepEqual(counts(), before);
  });

  it("returns the error code for a missing executable", async () => {
    assert.equal((await run(["/absent/program"])).notStarted, "ENOENT");
  });

  it("loads execa only when the first command runs", () => {
    const moduleFile = join(__dirname, "../../../../../provider/adapters/talosctl/talosctl.js");
    const program = `
      const loaded = [];
      require("node:module").registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) });
      const isLoaded = () => loaded.some((url) => url.includes("/node_modules/execa/"));
      const { readVersion } = require(${JSON.stringify(moduleFile)});
      const before = isLoaded();
      readVersion("/absent", {}).catch(({ code }) => console.log(code, before, isLoaded()));
    `;
    const output = execFileSync(process.execPath, ["-e", program], { encoding: "utf8" });
    assert.equal(output, "TALOSCTL_NOT_STARTED false true\n");
  });
});
