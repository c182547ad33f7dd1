import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { codeBlock } from "../../support/code-blocks";
import { removeDirectory } from "../../support/remove-directory";
import { makeProgram, storedCluster } from "./support/engine";
import { type Fixture, openFixture } from "./support/fixture";

const imports = `
  const pulumi = require("@pulumi/pulumi");
  const { stackSettings } = require("pulumi-talos-upgrade");
  const { ClusterUpgrade } = require("pulumi-talos-upgrade/components");
`;

describe("engine: a stack that disables default providers", () => {
  let directory: string;
  let fixture: Fixture;

  before(async () => {
    const page = join(projectRoot(), "docs/languages.md");
    const snippet = codeBlock(page, "Stacks that disable default providers", "js");
    directory = mkdtempSync(join(tmpdir(), "default-providers-"));
    fixture = await openFixture({ engine: { program: makeProgram(directory, imports + snippet) } });
    await fixture.openStack("dev");
  });

  after(() => {
    fixture.close();
    removeDirectory(directory);
  });

  it("records the cluster with the manual's snippet", async () => {
    fixture.configure({ "pulumi:disable-default-providers": ["*"] });
    await fixture.succeeds("up");
    assert.equal(storedCluster(fixture.engine, "dev").outputs.nodes.length, 2);
    assert.doesNotMatch(fixture.engine.state("dev"), /pulumi-nodejs::default/);
  });
});
