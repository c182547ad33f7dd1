import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { projectRoot } from "../../../scripts/project-root";
import { skipBecause } from "../../support/skip-because";

describe("the GitHub workflow of the template", () => {
  const workflow = join(projectRoot(), "stacks/template/.github/workflows/clusters.yml");

  it("passes actionlint", function () {
    const { error, status, stdout } = spawnSync("actionlint", [workflow], { encoding: "utf8" });
    if (error !== undefined) skipBecause(this, "actionlint is not on PATH");
    assert.equal(status, 0, stdout);
  });

  it("expands no expression in a shell script", () => {
    const { jobs } = parse(readFileSync(workflow, "utf8")) as {
      jobs: Record<string, { steps: { run?: string }[] }>;
    };
    const scripts = Object.values(jobs).flatMap(({ steps }) =>
      steps.flatMap(({ run }) => run ?? []),
    );
    assert.ok(scripts.length > 0);
    for (const script of scripts) assert.doesNotMatch(script, /\$\{\{/);
  });
});
