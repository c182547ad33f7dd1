import assert from "node:assert/strict";
import { rememberSecrets } from "../../../../provider/errors/redact";
import { logProgress, terminalProgress } from "../../../../cli/command-line/progress";

let time = 0;

function paper(columns?: number) {
  const written: string[] = [];
  const write = (text: string) => written.push(text);
  return { written, write, ...(columns === undefined ? {} : { columns }) };
}

describe("telling", () => {
  it("lets no secret through", () => {
    rememberSecrets("password: only-told-1");
    const stream = paper();
    for (const progress of [
      terminalProgress(stream),
      logProgress(stream, () => (time += 60_000)),
    ]) {
      progress.line("line only-told-1");
      progress.status("status only-told-1");
    }
    assert.equal(stream.written.join().match(/\[redacted\]/g)?.length, 4);
    assert.doesNotMatch(stream.written.join(), /only-told/);
  });
});

describe("tellingOnTerminal", () => {
  it("shows what goes on in one line, and leaves what is to stay", () => {
    const stream = paper(10);
    const { line, status, end } = terminalProgress(stream);
    status("taking a snapshot");
    status("reading");
    line("A warning.");
    end();
    status("keeping");
    end();
    const clear = "\r\u001B[K";
    assert.deepEqual(stream.written, [
      ...["taking a ", clear, "reading", clear, "A warning.\n"],
      ...["keeping", clear],
    ]);
  });
});

describe("a table", () => {
  it("is drawn in the place of the one before it, as far as the screen goes", () => {
    const stream = { ...paper(6), rows: 3 };
    const { table } = terminalProgress(stream);
    table(["a row of it", "b", "c"]);
    table(["a"]);
    assert.deepEqual(stream.written, ["\u001B[Ja row\nb\n", "\u001B[2A\u001B[Ja\n"]);
  });

  it("leaves only news in a log", () => {
    const stream = paper();
    const { table } = logProgress(stream, () => 0);
    table(["a", "", "b"]);
    table(["a", "", "c"]);
    assert.deepEqual(stream.written, ["a\nb\n", "c\n"]);
  });
});

describe("tellingInLog", () => {
  it("tells every warning at once, and once a minute what goes on", () => {
    const stream = paper();
    let now = 0;
    const { line, status, end } = logProgress(stream, () => now);
    status("begins");
    line("A warning.");
    for (now = 10_000; now <= 130_000; now += 10_000) status(`at ${String(now)}`);
    end();
    assert.deepEqual(stream.written, ["A warning.\n", "at 60000\n", "at 120000\n"]);
  });
});
