import assert from "node:assert/strict";
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { succeed } from "../../integration/engine/support/engine";
import { tempDirectory } from "../../support/temp-directory";
import { program } from "../../unit/cli/run-program";
import { useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";

const running = { talos: "1.13.0", kubernetes: "1.35.0" };
const warning = /certificate of the talosconfig expires/;

describe("the printed renewal of a talosconfig on real Talos nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "1+1", "--talos", "1.13.0,1.13.4");

  async function issueForTwoDays(): Promise<string> {
    const { nodes, upgrades } = real();
    const file = join(tempDirectory(), "talosconfig");
    await upgrades.talosctl(
      nodes.controlPlanes.slice(0, 1),
      "config",
      "new",
      file,
      "--crt-ttl=48h",
    );
    return file;
  }

  /** Pastes the commands of the warning into a shell, and requires that the warning ends. */
  async function renew(): Promise<void> {
    const { access, engine, up } = real().upgrades;
    const { output } = succeed(await up().ended);
    assert.match(output, warning);
    const [commands] =
      /mkdir -p ~\/\.talos[^]*?(?=\s+\(certificate-expires\))/.exec(output) ?? assert.fail();

    const HOME = tempDirectory();
    engine.environment["HOME"] = HOME;
    // The stack's directory has no node_modules in which npx could find the package.
    await writeFile(join(HOME, "npx"), `#!/bin/sh\nshift 2\nexec node "${program}" "$@"\n`, {
      mode: 0o700,
    });
    const PATH = [HOME, dirname(access.talosctl), engine.environment["PATH"]].join(delimiter);
    await execa("sh", ["-c", commands.replaceAll("<name>", "renewed")], {
      cwd: join(engine.directory, "config"),
      env: { ...engine.environment, PATH },
    });

    assert.deepEqual(await readdir(join(HOME, ".talos")), ["renewed"]);
    assert.equal((await stat(join(HOME, ".talos", "renewed"))).mode & 0o077, 0);
    assert.doesNotMatch(succeed(await up().ended).output, warning);
  }

  it("replaces a secret of the stack", async () => {
    const { engine, request } = real().upgrades;
    request(running);
    await engine.setSecret("dev", "talosconfig", await readFile(await issueForTwoDays(), "utf8"));
    await renew();
  });

  it("replaces a file", async () => {
    const { engine, request } = real().upgrades;
    succeed(await engine.run("dev", "config", "rm", "talosconfig"));
    request(running, { talosconfigPath: await issueForTwoDays() });
    await renew();
  });
});
