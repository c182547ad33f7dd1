import assert from "node:assert/strict";
import { rememberSecrets } from "../../../../provider/errors/redact";
import { logProgress, terminalProgress } from "../../../../cli/command-line/progress";

let time = 0;

function fakeStream(columns?: number) {
  const written: string[] = [];
  const write = (text: string) => written.push(text);
  return { written, write, ...(columns === undefined ? {} : { columns }) };
}

describe("progress output", () => {
  it("redacts secrets", () => {
    rememberSecrets("password: only-here-1");
    const stream = fakeStream();
    for (const progress of [
      terminalProgress(stream),
      logProgress(stream, () => (time += 60_000)),
    ]) {
      progress.line("line only-here-1");
      progress.status("status only-here-1");
    }
    assert.equal(stream.written.join().match(/\[redacted\]/g)?.length, 4);
    assert.doesNotMatch(stream.written.join(), /only-here/);
  });
});

describe("terminalProgress", () => {
  it("updates the status line in place and keeps permanent lines", () => {
    const stream = fakeStream(10);
    const { line, status, end } = terminalProgress(stream);
    status("taking a snapshot");
    status("reading");
    line("A warning.");
    end();
    status("storage");
    end();
    const clear = "\r\u001B[K";
    assert.deepEqual(stream.written, [
      ...["taking a ", clear, "reading", clear, "A warning.\n"],
      ...["storage", clear],
    ]);
  });
});

describe("a table", () => {
  it("replaces the previous table and is clipped to the screen", () => {
    const stream = { ...fakeStream(6), rows: 3 };
    const { table } = terminalProgress(stream);
    table(["a row of it", "b", "c"]);
    table(["a"]);
    assert.deepEqual(stream.written, ["\u001B[Ja row\nb\n", "\u001B[2A\u001B[Ja\n"]);
  });

  it("logs only the rows that changed", () => {
    const stream = fakeStream();
    const { table } = logProgress(stream, () => 0);
    table(["a", "", "b"]);
    table(["a", "", "c"]);
    assert.deepEqual(stream.written, ["a\nb\n", "c\n"]);
  });
});

describe("logProgress", () => {
  it("logs lines immediately and the status once a minute", () => {
    const stream = fakeStream();
    let now = 0;
    const { line, status, end } = logProgress(stream, () => now);
    status("begins");
    line("A warning.");
    for (now = 10_000; now <= 130_000; now += 10_000) status(`at ${String(now)}`);
    end();
    assert.deepEqual(stream.written, ["A warning.\n", "at 60000\n", "at 120000\n"]);
  });
});
