import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type * as lifecycle from "../../../provider/lifecycle";
import { projectRoot } from "../../../scripts/project-root";

describe("the bundled runtime", () => {
  const load = createRequire(__filename);
  const file = load.resolve("pulumi-talos-upgrade/runtime");
  const readText = (...path: readonly string[]): string => readFileSync(join(...path), "utf8");

  it("finds the package's version, and runs a command through the supervisor", async () => {
    const { toolVersion, external } = (load(file) as typeof lifecycle).dependencies;
    const { version } = load("pulumi-talos-upgrade/package.json") as { version: string };
    assert.equal(toolVersion, version);
    const command = ["sh", "-c", "exit 3"];
    const { exitCode } = await external.run({ command, environment: {}, deadlineMs: 60_000 });
    assert.equal(exitCode, 3);
  });

  it("includes no package that talks to a server or parses YAML", () => {
    assert.doesNotMatch(readText(file), /^\/\/ node_modules\/(?:@grpc|@aws-sdk|socks|yaml)\//m);
  });

  it("comes with the licences of the packages that it includes", () => {
    const licences = readText(dirname(file), "runtime.licences.txt");
    for (const path of ["zod/LICENSE", "execa/license", "signal-exit/LICENSE.txt"])
      assert.ok(licences.includes(readText(projectRoot(), "node_modules", path).trim()), path);
  });
});
