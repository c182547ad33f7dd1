import assert from "node:assert/strict";
import { safetyModules, selectFiles } from "../../../scripts/mutation/select-files";
import { summarize } from "../../../scripts/mutation/summarize";
import { projectRoot } from "../../../scripts/project-root";

describe("selecting files for mutation tests", () => {
  const select = (...paths: string[]) => selectFiles(projectRoot(), paths);
  const quorum = "provider/run/cluster/etcd/quorum.ts";
  const quorumSpec = "test/unit/provider/run/cluster/etcd/quorum.test.ts";

  it("finds sources for every listed module", () => {
    const { sources } = select();
    const isFound = (path: string) => sources.some((source) => source.startsWith(path));
    assert.deepEqual(safetyModules.filter(isFound), safetyModules);
  });

  it("runs a file against its own spec and the named ones", () => {
    const named = "test/unit/scripts/mutation.test.ts";
    assert.deepEqual(select(`./${quorum}`, named), {
      sources: [quorum],
      specs: [quorumSpec, named],
    });
  });

  it("runs a directory against the one that mirrors it", () => {
    assert.ok(select("provider/run/cluster/etcd/").specs.includes(quorumSpec));
  });

  it("refuses a path that does not exist or has no source", () => {
    assert.throws(() => select(quorum, "provider/typo.ts"), /provider\/typo\.ts/);
    assert.throws(() => select("docs"), /0 sources/);
  });
});

describe("the summary of mutation tests", () => {
  const location = { start: { line: 2, column: 5 }, end: { line: 3, column: 4 } };
  const summarizeStatuses = (statuses: readonly string[]) => {
    const mutants = statuses.map((status) => ({ status, location, replacement: "true" }));
    return summarize({ files: { "a.ts": { source: "\nif (a &&\n  b) stop();", mutants } } });
  };

  for (const [killed, others, hasPassed] of [
    [9, ["Survived"], true],
    [8, ["Survived"], false],
    [8, ["NoCoverage"], false],
    [8, ["Survived", "Timeout"], true],
    [8, ["Survived", "Ignored", "RuntimeError"], false],
    [0, [], false],
  ] as const) {
    it(`${hasPassed ? "passes" : "fails"} with ${killed} killed and [${others.join(", ")}]`, () => {
      const statuses = [...Array<string>(killed).fill("Killed"), ...others];
      assert.equal(summarizeStatuses(statuses).hasPassed, hasPassed);
    });
  }

  it("shows a survivor with its source line", () => {
    assert.equal(summarizeStatuses(["Survived"]).lines[0], "a.ts:2 survived: a && b  →  true");
  });
});
