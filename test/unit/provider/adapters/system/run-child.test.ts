import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { rememberSecrets } from "../../../../../provider/errors/redact";
import {
  type ChildEnd,
  type ChildOptions,
  runChild,
} from "../../../../../provider/adapters/system/run-child";

function run(
  [path = "", ...given]: readonly string[],
  options: Partial<ChildOptions> = {},
): Promise<ChildEnd> {
  const environment = { PATH: "/bin:/usr/bin" };
  return runChild({ path, arguments: given, environment }, { deadlineMs: 20_000, ...options });
}

describe("runChild", () => {
  it("waits until both streams are read to their ends", async () => {
    // What the shell leaves behind goes on printing when the shell has ended.
    const script = "(sleep 0.3; echo late >&2) & echo early; exit 4";
    const { exitCode, stdout, stderr } = await run(["/bin/sh", "-c", script]);
    assert.deepEqual([exitCode, stdout, stderr], [4, "early\n", "late\n"]);
  });

  it("does not wait for what has left the program, though that holds its streams", async () => {
    const script = "setsid sleep 60 & echo $!";
    const { exitCode, stdout } = await run(["/bin/sh", "-c", script]);
    process.kill(Number(stdout));
    assert.equal(exitCode, 0);
  });

  it("hands out lines without empty ones, the last also without its end", async () => {
    const lines: string[] = [];
    const { stdout } = await run(["printf", "one\\r\\n\\n \\ntwo"], {
      onLine: (line) => lines.push(line),
    });
    assert.deepEqual(lines, ["one", "two"]);
    assert.equal(stdout, "one\r\n\n \ntwo");
  });

  it("gives stdout whole and as it is, where its secrets are wanted", async () => {
    rememberSecrets("token: wanted-0123456789");
    const script = `printf 'wanted-0123456789%300000s'; echo wanted-0123456789 >&2`;
    const { stdout, stderr } = await run(["/bin/sh", "-c", script], { hasSecretOutput: true });
    assert.match(stdout, /^wanted-0123456789/);
    assert.deepEqual([stdout.length, stderr], [300_017, "[redacted]\n"]);
  });

  it("lets no secret through, also where it keeps the end of the output alone", async () => {
    rememberSecrets("token: quiet-0123456789");
    const lines: string[] = [];
    const onLine = (line: string): void => void lines.push(line);
    // The limit lies within the secret.
    const script = `printf 'quiet-0123456789%${String(64 * 1024 - 5)}s'; echo quiet-0123456789 >&2`;
    const { stdout, stderr } = await run(["/bin/sh", "-c", script], { onLine });
    assert.doesNotMatch(stdout, /56789/);
    assert.equal(stderr, "[redacted]\n");
    assert.doesNotMatch(lines.join(), /quiet/);
  });

  it("interrupts at once where the caller's signal is aborted already", async () => {
    const { exitCode, signal, timedOut } = await run(["sleep", "60"], {
      signal: AbortSignal.abort(),
    });
    assert.deepEqual([exitCode, signal, timedOut], [undefined, "SIGINT", false]);
  });

  it("gives up what goes on after its deadline though it was killed", async () => {
    // As with a program that the system cannot kill, the streams stay open.
    const script = "setsid sleep 5 & echo up; wait";
    const options = { deadlineMs: 1_000, graceMs: 0, patienceMs: 500 };
    const { exitCode, timedOut, stdout, durationMs } = await run(["sh", "-c", script], options);
    assert.deepEqual([exitCode, timedOut, stdout], [undefined, true, "up\n"]);
    assert.ok(durationMs < 4_000, String(durationMs));
  });

  it("leaves no listener behind, neither at the signal nor at this process", async () => {
    const counts = () => [process.listenerCount("exit"), process.listenerCount("SIGINT")];
    const before = counts();
    const ending = new AbortController();
    await run(["true"], { signal: ending.signal });
    ending.abort();
    assert.deepEqual(counts(), before);
  });

  it("tells the system's reason where there is no such program", async () => {
    assert.equal((await run(["/absent/program"])).notStarted, "ENOENT");
  });

  it("loads execa with the first program, not before", () => {
    const moduleFile = join(__dirname, "../../../../../provider/adapters/talosctl/talosctl.js");
    // What execa loads by require.
    const program = `
      const isLoaded = () => Object.keys(require.cache).some((file) => file.includes("cross-spawn"));
      const { readVersion } = require(${JSON.stringify(moduleFile)});
      const before = isLoaded();
      readVersion("/absent", {}).catch(({ code }) => console.log(code, before, isLoaded()));
    `;
    const said = execFileSync(process.execPath, ["-e", program], { encoding: "utf8" });
    assert.equal(said, "TALOSCTL_NOT_STARTED false true\n");
  });
});
