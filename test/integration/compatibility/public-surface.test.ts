import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { publicSurface } from "./public-surface";

const snapshot = join(projectRoot(), "test/integration/compatibility/public-surface.txt");
const readSnapshot = (): readonly string[] =>
  readFileSync(snapshot, "utf8").split("\n").filter(Boolean);

function assertSubset(lines: readonly string[], of: readonly string[], problem: string): void {
  const known = new Set(of);
  const missing = lines.filter((line) => !known.has(line));
  assert.ok(missing.length === 0, `${problem}\n${missing.join("\n")}`);
}

/** Development scripts are not public. Those that earlier releases recorded are kept, but no new ones are added. */
const isPublic = (line: string): boolean => !line.startsWith("npm run ");

describe("the public surface", () => {
  let current: readonly string[] = [];

  before(() => {
    current = publicSurface();
    if (process.env["RECORD"] !== "1") return;
    const lines = [...new Set([...readSnapshot(), ...current.filter(isPublic)])].sort();
    writeFileSync(snapshot, `${lines.join("\n")}\n`);
  });

  it("keeps every recorded name", () => {
    assertSubset(readSnapshot(), current, "These public names are gone. Restore them:");
  });

  it("has no unrecorded name", () => {
    assertSubset(
      current.filter(isPublic),
      readSnapshot(),
      "These names are new. If they are meant to be public, run this test with RECORD=1:",
    );
  });
});
