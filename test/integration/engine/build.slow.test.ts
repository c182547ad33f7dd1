import assert from "node:assert/strict";
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { randomBytes } from "node:crypto";
import { loadSetUp } from "../../../scripts/load-set-up";
import { projectRoot } from "../../../scripts/project-root";
import { openEngine, type Engine } from "./support/engine";

describe("engine: the build of this program", () => {
  let engine: Engine;
  let checkout: string;
  const preview = async () => {
    const { output } = await engine.run("dev", "preview");
    return output;
  };

  before(async () => {
    const root = projectRoot();
    const dir = join(root, "scratch", "engine", randomBytes(6).toString("hex"));
    checkout = join(dir, "checkout");
    mkdirSync(join(checkout, "scripts"), { recursive: true });
    for (const name of ["Pulumi.yaml", "program.js", "package.json", "index.ts"]) {
      cpSync(join(root, name), join(checkout, name));
    }
    const settings = ["tsconfig.json", "tsconfig.build.json", "package-lock.json"];
    for (const name of [...settings, "components", "scripts/set-up"]) {
      cpSync(join(root, name), join(checkout, name), { recursive: true });
    }
    symlinkSync(join(root, "node_modules"), join(checkout, "node_modules"));
    engine = await openEngine({ directory: dir, program: checkout });
    await engine.init("dev");
    engine.configure("dev", { talosVersion: "1.13.0" });
  });

  after(() => {
    engine.remove();
  });

  it("is reported if it is missing", async () => {
    assert.match(await preview(), /The program is not built.*Run `npm run build`/);
  });

  it("is reported as stale if it was built from other sources", async () => {
    cpSync(join(projectRoot(), "dist"), join(checkout, "dist"), { recursive: true });
    writeFileSync(join(checkout, "dist", ".stamp-build"), "of other sources\n");
    assert.match(
      await preview(),
      /warning: The compiled program in dist\/ is older than its sources/,
    );
  });

  it("causes no warning if it is up to date", async () => {
    const { sourceStamp } = await loadSetUp("build");
    writeFileSync(join(checkout, "dist", ".stamp-build"), `${sourceStamp(checkout, "build")}\n`);
    assert.doesNotMatch(await preview(), /older than its sources|not built/);
    rmSync(join(checkout, "dist"), { recursive: true });
  });
});
