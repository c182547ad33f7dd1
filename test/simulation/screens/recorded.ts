import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";

/** RECORD=1 rewrites the file. What depends on the simulator's timing is replaced. */
export function assertRecorded(name: string, screen: string): void {
  const steady = screen
    .replace(/(?<=\.(?:talos|kube)\/demo-)[\da-f]{6}/g, "…")
    .replace(/demo-\d+-\d+T\d+Z/g, "demo-…")
    .replace(/\b[\da-f]{8}\b|(?<=-)[\da-f]{9,10}-\w{5}\b/g, "…")
    .replace(/\d+(?= bytes| keys)|(?<=revision )\d+|(?<=Done in )[^:]+/g, "…");
  const path = join(projectRoot(), "test/simulation/screens", `${name}.txt`);
  if (process.env["RECORD"] === "1") writeFileSync(path, steady);
  assert.equal(steady, readFileSync(path, "utf8"));
}
