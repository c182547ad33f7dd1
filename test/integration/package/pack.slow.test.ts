import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { projectRoot } from "../../../scripts/project-root";
import { buildCopy } from "../../unit/cli/rehearse/build-copy";
import { startS3Server } from "../../unit/provider/backup/stores/s3-server";
import { newProject } from "../engine/support/new-project";
import { openFixture } from "../engine/support/fixture";

const run = promisify(execFile);

interface Packed {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

describe("the package as npm packs it", function () {
  const dir = mkdtempSync(join(tmpdir(), "package-"));
  const installed = join(dir, "node_modules", "pulumi-talos-upgrade");
  let packed: Packed;

  const node = (...argv: readonly string[]) =>
    run(process.execPath, argv, { cwd: dir }).then(({ stdout }) => stdout.trim());

  const compile = (...flags: readonly string[]) => {
    const compiler = join(projectRoot(), "node_modules", "typescript", "bin", "tsc");
    return node(compiler, "--noEmit", "--strict", ...flags, "program.ts");
  };

  before(async () => {
    const pack = ["pack", "--json", "--ignore-scripts", "--pack-destination", dir];
    const { stdout } = await run("npm", pack, { cwd: projectRoot() });
    const result = JSON.parse(stdout) as readonly Packed[] | Record<string, Packed>;
    const [first] = Object.values(result);
    assert.ok(first);
    packed = first;
    writeFileSync(join(dir, "package.json"), '{ "name": "empty", "private": true }');
    // With --engine-strict, it fails if npm resolves any dependency to a version that has left this Node.js.
    const flags = [
      "--ignore-scripts",
      "--prefer-offline",
      "--no-audit",
      "--no-fund",
      "--engine-strict",
    ];
    await run("npm", ["install", join(dir, packed.filename), ...flags], { cwd: dir });
  });

  after(() => {
    rmSync(dir, { recursive: true, force: true });
  });

  it("contains the entry points, licence and README, and no tests", () => {
    const paths = packed.files.map(({ path }) => path);
    for (const wanted of [
      "LICENSE",
      "README.md",
      "dist/provider/shell.js",
      "dist/provider/index.d.ts",
      "stacks/template/.github/workflows/clusters.yml",
      "stacks/template/.gitlab-ci.yml",
    ]) {
      assert.ok(paths.includes(wanted), wanted);
    }
    const unexpected = paths.filter((path) =>
      /^(?:dist\/)?(?:test|scripts|scratch|contributing|simulator\/(?:processes|talos-api|control))\/|\.map$/.test(
        path,
      ),
    );
    assert.deepEqual(unexpected, []);
  });

  it("contains no local path and no private key", () => {
    for (const { path } of packed.files) {
      const text = readFileSync(join(installed, path), "utf8");
      for (const local of [projectRoot(), `${homedir()}/`, dir]) {
        assert.ok(!text.includes(local), `${path} names ${local}`);
      }
      assert.doesNotMatch(text, /-----BEGIN [A-Z ]*PRIVATE KEY-----\n[A-Za-z0-9+/]{20}/, path);
    }
  });

  it("includes the simulator for the rehearse command", async () => {
    writeFileSync(join(dir, "cluster.json"), JSON.stringify({ ...buildCopy(), workloads: [] }));
    const command = join(installed, "dist", "cli", "pulumi-talos-upgrade.js");
    const output = await node(command, "rehearse", "--from", "cluster.json", "--runs", "2");
    assert.match(output, /^Ready[^]*Simulated upgrade \(2 runs\)\n {2}Duration: +~\d+ min/);
  });

  it("has a template whose project installs this package and previews at once", async () => {
    const fixture = await openFixture({ sim: { controlPlanes: 3, workers: 0 } });
    const cwd = join(fixture.engine.directory, "clusters");
    const env = { ...fixture.engine.environment, npm_config_prefer_offline: "true" };
    const read = (file: string) => readFileSync(join(cwd, file), "utf8");
    try {
      await newProject(
        fixture,
        { template: join(installed, "stacks", "template"), cwd, env },
        { talosVersion: "1.13.0" },
      );
      const { kubernetesVersion } = fixture.simulator.sim.options;
      for (const line of ["context: demo", "talosVersion: 1.13.0", `Version: ${kubernetesVersion}`])
        assert.ok(read("Pulumi.canary.yaml").includes(line), line);
      assert.ok(!read("Pulumi.yaml").includes(installed), "the template's path is kept");
      const { stdout } = await run("pulumi", ["preview", "--diff"], { cwd, env });
      assert.match(stdout, /demo-control-plane-3/, "the plan is not shown");
      assert.match(read(".gitignore"), /^node_modules[^]*^\/upgrade\*\.html$/m);
      assert.doesNotMatch(read("package.json"), /postinstall/);
      assert.match(read("package.json"), /"pulumi-talos-upgrade": "file:vendor\//);

      const preset = JSON.parse(read("renovate.json")) as { packageRules: object[] };
      const own = { matchFileNames: ["Pulumi.lab.yaml"], enabled: false };
      const stale = { description: "pulumi-talos-upgrade: old", allowedVersions: "<1.9.0" };
      const edited = { ...preset, labels: ["talos"], packageRules: [own, stale] };
      writeFileSync(join(cwd, "renovate.json"), JSON.stringify(edited));
      await run("npm", ["run", "update-package", "--", join(dir, packed.filename)], { cwd, env });
      const packageRules = [...preset.packageRules, own];
      assert.deepEqual(JSON.parse(read("renovate.json")), { ...edited, packageRules });
    } finally {
      fixture.close();
    }
  });

  it("writes to S3 with the version of the AWS SDK that npm has chosen for this Node.js", async () => {
    const server = await startS3Server();
    try {
      const store = join(installed, "dist/provider/backup/stores/s3-store.js");
      const program = `
        const store = await require(${JSON.stringify(store)}).openS3Store(
          ${JSON.stringify(await server.newBucket())},
          { clock: { now: Date.now }, variables: process.env },
        );
        await store.write("backup", require("node:stream").Readable.from([Buffer.from("stored")]), {});
        console.log(await require("node:stream/consumers").text(store.read("backup")));
        await store.close();`;
      const { accessKeyId, secretAccessKey } = server.credentials;
      const env = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey };
      const { stdout } = await run(process.execPath, ["-e", `(async () => {${program}})()`], {
        cwd: dir,
        env,
      });
      assert.equal(stdout, "stored\n");
    } finally {
      await server.close();
    }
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

  it("resolves its runtime from the program's directory, and responds to the engine", async () => {
    const program = `
      const { createRequire } = require("node:module");
      const { v1 } = createRequire(process.cwd() + "/_.js")("pulumi-talos-upgrade/runtime");
      v1.check({}, { talosVersion: "latest" }).then(({ failures }) =>
        console.log(failures.map(({ reason }) => reason).sort().join(" ")));`;
    assert.match(await node("-e", program), /kubernetesVersion.*talosVersion/s);
  });

  it("has types that a strict program compiles against", async () => {
    writeFileSync(
      join(dir, "program.ts"),
      `import { TalosClusterVersion } from "pulumi-talos-upgrade";
       const cluster = new TalosClusterVersion("c", { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
       export const plan = cluster.plan;
       // @ts-expect-error -- misspelt on purpose
       new TalosClusterVersion("d", { talosVersoin: "1.13.0" });`,
    );
    await compile("--module", "nodenext", "--skipLibCheck");
  });

  it("has a program in its manual that compiles", async () => {
    const page = readFileSync(join(installed, "docs/languages.md"), "utf8");
    const [, program = ""] = /```typescript\n(.*?)```/s.exec(page) ?? [];
    assert.match(program, /new ClusterUpgrade/);
    const existing = `
      import type { Output, Resource } from "@pulumi/pulumi";
      type Credentials = Record<"caCertificate" | "clientCertificate" | "clientKey", string>;
      declare const secrets: { clientConfiguration: Output<Credentials> };
      declare const endpoints: string[];
      declare const bootstrap: Resource;`;
    writeFileSync(join(dir, "program.ts"), existing + program);
    await compile("--module", "nodenext", "--skipLibCheck");
  });

  const components = `
    import { ClusterUpgrade } from "pulumi-talos-upgrade/components";
    export const { plan } = new ClusterUpgrade("c", { talosVersion: "1.13.0" });`;

  it("has types that compile with Pulumi's template settings, which also check libraries", async () => {
    writeFileSync(join(dir, "program.ts"), components);
    await compile("--module", "nodenext", "--target", "es2020");
  });

  it("exposes its component types under Pulumi's default module resolution", async () => {
    writeFileSync(join(dir, "program.ts"), components);
    const resolution = ["--moduleResolution", "node10", "--ignoreDeprecations", "6.0"];
    await compile("--module", "commonjs", "--skipLibCheck", ...resolution);
  });
});
