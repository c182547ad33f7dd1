import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { projectRoot } from "../../../scripts/project-root";
import { buildCopy } from "../../unit/cli/rehearse/build-copy";

const run = promisify(execFile);

interface Packed {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

describe("the package as npm packs it", function () {
  const folder = mkdtempSync(join(tmpdir(), "package-"));
  const installed = join(folder, "node_modules", "pulumi-talos-upgrade");
  let packed: Packed;

  const node = (...argv: readonly string[]) =>
    run(process.execPath, argv, { cwd: folder }).then(({ stdout }) => stdout.trim());

  const compile = (...flags: readonly string[]) => {
    const compiler = join(projectRoot(), "node_modules", "typescript", "bin", "tsc");
    return node(compiler, "--noEmit", "--strict", ...flags, "program.ts");
  };

  before(async () => {
    const pack = ["pack", "--json", "--ignore-scripts", "--pack-destination", folder];
    const { stdout } = await run("npm", pack, { cwd: projectRoot() });
    const answer = JSON.parse(stdout) as readonly Packed[] | Record<string, Packed>;
    const [first] = Object.values(answer);
    assert.ok(first);
    packed = first;
    writeFileSync(join(folder, "package.json"), '{ "name": "empty", "private": true }');
    const flags = ["--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"];
    await run("npm", ["install", join(folder, packed.filename), ...flags], { cwd: folder });
  });

  after(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  it("holds what users import, its licence and its README, and no tests", () => {
    const paths = packed.files.map(({ path }) => path);
    for (const wanted of [
      "LICENSE",
      "README.md",
      "dist/provider/shell.js",
      "dist/provider/index.d.ts",
    ]) {
      assert.ok(paths.includes(wanted), wanted);
    }
    const strangers = paths.filter((path) =>
      /(?:^|\/)(?:test|scripts|scratch|simulator\/(?:processes|talos-api|control))\/|\.map$/.test(
        path,
      ),
    );
    assert.deepEqual(strangers, []);
  });

  it("holds no path of this machine and no key", () => {
    for (const { path } of packed.files) {
      const text = readFileSync(join(installed, path), "utf8");
      for (const place of [projectRoot(), `${homedir()}/`, folder]) {
        assert.ok(!text.includes(place), `${path} names ${place}`);
      }
      assert.doesNotMatch(text, /-----BEGIN [A-Z ]*PRIVATE KEY-----\n[A-Za-z0-9+/]{20}/, path);
    }
  });

  it("has the simulator for rehearsals", async () => {
    writeFileSync(join(folder, "cluster.json"), JSON.stringify({ ...buildCopy(), workloads: [] }));
    const command = join(installed, "dist", "cli", "pulumi-talos-upgrade.js");
    const told = await node(command, "rehearse", "--from", "cluster.json", "--stories", "2");
    assert.match(told, /^Ready[^]*Simulated upgrade \(2 runs\)\n {2}Duration: +~\d+ min/);
  });

  it("is imported by CommonJS", async () => {
    const program = `
      const { TalosClusterVersion } = require("pulumi-talos-upgrade");
      const { ClusterUpgrade } = require("pulumi-talos-upgrade/components");
      console.log(typeof TalosClusterVersion, typeof ClusterUpgrade);`;
    assert.equal(await node("-e", program), "function function");
  });

  it("is imported by ES modules", async () => {
    const program = `
      import { TalosClusterVersion } from "pulumi-talos-upgrade";
      import { ClusterUpgrade } from "pulumi-talos-upgrade/components";
      console.log(typeof TalosClusterVersion, typeof ClusterUpgrade);`;
    assert.equal(await node("--input-type=module", "-e", program), "function function");
  });

  it("finds its runtime as the shell does, from the program's folder, and answers the engine", async () => {
    const program = `
      const { createRequire } = require("node:module");
      const { v1 } = createRequire(process.cwd() + "/_.js")("pulumi-talos-upgrade/runtime");
      v1.check({}, { talosVersion: "latest" }).then(({ failures }) =>
        console.log(failures.map(({ reason }) => reason).sort().join(" ")));`;
    assert.match(await node("-e", program), /kubernetesVersion.*talosVersion/);
  });

  it("brings types that a strict program compiles against", async () => {
    writeFileSync(
      join(folder, "program.ts"),
      `import { TalosClusterVersion } from "pulumi-talos-upgrade";
       const cluster = new TalosClusterVersion("c", { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
       export const plan = cluster.plan;
       // @ts-expect-error -- misspelt on purpose
       new TalosClusterVersion("d", { talosVersoin: "1.13.0" });`,
    );
    await compile("--module", "nodenext", "--skipLibCheck");
  });

  it("has a program in its README that compiles, and exports only what a saved plan leaves open", async () => {
    const readme = readFileSync(join(installed, "README.md"), "utf8");
    const [, program = ""] = /```typescript\n(.*?)```/s.exec(readme) ?? [];
    assert.match(program, /new TalosClusterVersion/);
    // `pulumi up --plan` rejects exports that differ from the plan, so the program may export only this output,
    // which is unknown before an upgrade.
    assert.deepEqual(program.match(/\bexport .*/g), [
      "export const lastUpgrade = cluster.lastUpgrade;",
    ]);
    writeFileSync(join(folder, "program.ts"), program);
    await compile("--module", "nodenext", "--skipLibCheck");
  });

  const components = `
    import { ClusterUpgrade } from "pulumi-talos-upgrade/components";
    export const { plan } = new ClusterUpgrade("c", { talosVersion: "1.13.0" });`;

  it("brings types that compile with the settings of Pulumi's template, which examines libraries too", async () => {
    writeFileSync(join(folder, "program.ts"), components);
    await compile("--module", "nodenext", "--target", "es2020");
  });

  it("brings the types of its components to programs that resolve modules as Pulumi does by default", async () => {
    writeFileSync(join(folder, "program.ts"), components);
    const resolution = ["--moduleResolution", "node10", "--ignoreDeprecations", "6.0"];
    await compile("--module", "commonjs", "--skipLibCheck", ...resolution);
  });
});
