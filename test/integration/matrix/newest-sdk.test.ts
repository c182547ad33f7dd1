import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { assertSeesCancel } from "../../unit/provider/adapters/system/support/provider-server";

/** The installed SDK is the oldest that we support. Users may have any newer one. */
describe("matrix: the newest SDK of Pulumi 3", () => {
  let dir: string;

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "newest-sdk-"));
    writeFileSync(join(dir, "package.json"), "{}");
    const options = ["--ignore-scripts", "--no-audit", "--no-fund"];
    await execa("npm", ["install", ...options, "@pulumi/pulumi@3"], { cwd: dir });
  });

  after(() => {
    rmSync(dir, { recursive: true, force: true });
  });

  it("delivers Cancel to the provider", async () => {
    const sdk = createRequire(join(dir, "package.json"));
    await assertSeesCancel(sdk.resolve("@pulumi/pulumi/cmd/dynamic-provider"));
  });
});
