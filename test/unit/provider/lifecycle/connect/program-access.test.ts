import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { parse } from "yaml";
import { withAccess } from "../../../../../provider/lifecycle/connect/program-access";
import type { External, ExternalCommand } from "../../../../../provider/ports/external";

const access = {
  kubeconfig: "of the run",
  talosconfig: "context: other\ncontexts: { other: {}, demo: { endpoints: [10.0.0.2] } }\n",
  context: "demo",
};

describe("withAccess", () => {
  const seen: { directory: string; files: string[]; modes: number[] } = {
    ...{ directory: "", files: [], modes: [] },
  };
  const external: External = {
    run: ({ environment, secretsDirectory = "" }) => {
      const paths = ["KUBECONFIG", "TALOSCONFIG"].map((name) => environment[name] ?? "");
      seen.directory = secretsDirectory;
      seen.files = paths.map((path) => readFileSync(path, "utf8"));
      seen.modes = [secretsDirectory, ...paths].map((path) => statSync(path).mode & 0o777);
      assert.ok(paths.every((path) => dirname(path) === secretsDirectory));
      return Promise.resolve({ exitCode: 0, outcome: "done" });
    },
    problemWithProgram: () => Promise.resolve(undefined),
    send: () => Promise.reject(new Error("unexpected request")),
  };
  const run = (environment: ExternalCommand["environment"]) =>
    withAccess(external, () => Promise.resolve(access)).run({
      ...{ command: ["kubectl"], environment, deadlineMs: 1 },
    });

  it("passes the credentials in private files and removes them afterwards", async () => {
    assert.equal((await run({})).exitCode, 0);
    const [kubeconfig, talosconfig = ""] = seen.files;
    assert.equal(kubeconfig, "of the run");
    assert.deepEqual(parse(talosconfig), {
      context: "demo",
      contexts: { other: {}, demo: { endpoints: ["10.0.0.2"] } },
    });
    assert.deepEqual(seen.modes, [0o700, 0o600, 0o600]);
    assert.equal(existsSync(seen.directory), false);
  });

  it("defaults talosctl to the hook's node if the talosconfig lists none", async () => {
    await run({ UPGRADE_ADDRESS: "10.0.0.7" });
    const { contexts } = parse(seen.files[1] ?? "") as { contexts: Record<string, unknown> };
    assert.deepEqual(contexts["demo"], { endpoints: ["10.0.0.2"], nodes: ["10.0.0.7"] });
  });
});
