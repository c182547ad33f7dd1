import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";

describe("the entry points of a Pulumi program", () => {
  it("load neither zod nor yaml, which every preview would wait for", () => {
    const program = `
      require("pulumi-talos-upgrade");
      require("pulumi-talos-upgrade/components");
      console.log(Object.keys(require.cache).join("\\n"));
    `;
    const options = { cwd: projectRoot(), encoding: "utf8" } as const;
    const loaded = execFileSync(process.execPath, ["-e", program], options).split("\n");
    assert.ok(loaded.includes(join(projectRoot(), "dist/provider/resource.js")));
    assert.deepEqual(
      loaded.filter((file) => /node_modules.(?:zod|yaml)\b/.test(file)),
      [],
    );
  });
});
