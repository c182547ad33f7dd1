import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { assertSeesCancel } from "../../unit/provider/adapters/system/support/provider-server";

/** The installed SDK is the oldest that we support. Users may have any newer one. */
describe("matrix: the newest SDK of Pulumi 3", () => {
  let folder: string;

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), "newest-sdk-"));
    writeFileSync(join(folder, "package.json"), "{}");
    const options = ["--ignore-scripts", "--no-audit", "--no-fund"];
    await execa("npm", ["install", ...options, "@pulumi/pulumi@3"], { cwd: folder });
  });

  after(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  it("has its Cancel seen", async () => {
    const sdk = createRequire(join(folder, "package.json"));
    await assertSeesCancel(sdk.resolve("@pulumi/pulumi/cmd/dynamic-provider"));
  });
});
