import assert from "node:assert/strict";
import { join } from "node:path";
import { findRealTools } from "../../../../scripts/demo/real-tools";
import { parseScenario } from "../../../../scripts/demo/scenario";
import { bareHost } from "../fixtures/fake-tool";
import { scratchFolder, writeScript } from "../fixtures/scratch-folder";

describe("findRealTools", () => {
  it("finds the engine and the talosctl of the target minor", async () => {
    const folder = scratchFolder();
    const path = join(folder, "path");
    writeScript(join(path, "pulumi"), "echo v3.200.0");
    writeScript(join(path, "pulumi-language-nodejs"));
    writeScript(join(path, "pulumi-resource-pulumi-nodejs"));
    const [, talosctl] = ["1.11.0", "1.12.0", "1.13.0"].map((version) =>
      writeScript(
        join(folder, "cache", "talosctl", version, "linux-x64", "talosctl"),
        `echo "Talos v${version}"`,
      ),
    );
    const scenario = parseScenario(["--to", "1.12.4/1.35.1"]);
    assert.deepEqual(await findRealTools(scenario, bareHost(folder)), {
      kind: "found",
      pulumiDirectory: path,
      talosctl,
      etcd: undefined,
    });
  });
});
