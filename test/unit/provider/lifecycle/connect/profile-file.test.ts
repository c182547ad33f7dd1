import assert from "node:assert/strict";
import { lstatSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join, relative } from "node:path";
import {
  applyProfile,
  checkProfileSchematic,
  resolveFile,
  readProfileVersions,
  writeProfileVersions,
} from "../../../../../provider/lifecycle/connect/profile-file";
import { unknownValue } from "../../../../../provider/inputs/unknown-values";
import type { Request } from "../../../../../provider/model/request";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { buildOverride, buildRequest } from "../../../../support/request-builder";
import { tempDirectory } from "../../../../support/temp-directory";

const text = "# ours\ntalos:\n  version: v1.12.0\n  kubernetes_version: '1.34.1'\n";

const disk = { files: systemFiles, resolveFile };

describe("the profile file", () => {
  let directory: string;
  let profile: string;

  beforeEach(() => {
    directory = tempDirectory();
    profile = join(directory, "profile.yaml");
    writeFileSync(profile, text, { mode: 0o640 });
  });

  it("is not read if the argument is file content or is unknown", async () => {
    for (const given of [{ profile: text }, { profile: unknownValue }])
      assert.deepEqual(await applyProfile(given, systemFiles), given);
  });

  it("keeps its placeholders, whose values are read and written in talenv.yaml", async () => {
    const talconfig = 'talosVersion: "${talosVersion}"\nkubernetesVersion: ${KUBERNETES_VERSION}\n';
    const talenv = join(directory, "talenv.yaml");
    writeFileSync(profile, talconfig);
    await assert.rejects(readProfileVersions(profile, systemFiles), /config set profile/);
    writeFileSync(talenv, "talosVersion: v1.12.0\nKUBERNETES_VERSION: v1.34.1\n");
    const written = await writeProfileVersions(profile, { talosVersion: "1.13.0" }, disk);
    assert.equal(written, (await resolveFile(talenv)).path);
    assert.deepEqual(await applyProfile({ profile }, systemFiles), {
      profile,
      talosVersion: "1.13.0",
      kubernetesVersion: "1.34.1",
    });
    assert.equal(readFileSync(profile, "utf8"), talconfig);
    writeFileSync(profile, talconfig.replace("{talosVersion}", "{other}"));
    await assert.rejects(readProfileVersions(profile, systemFiles), /PROFILE_UNUSABLE/);
  });

  it("is read and written through ~, which stays in the inputs", async () => {
    const path = `~/${relative(homedir(), profile)}`;
    await writeProfileVersions(path, { talosVersion: "1.13.0" }, disk);
    assert.deepEqual(await applyProfile({ profile: path }, systemFiles), {
      profile: path,
      talosVersion: "1.13.0",
      kubernetesVersion: "1.34.1",
    });
  });

  it("is read", async () => {
    assert.deepEqual(await readProfileVersions(profile, systemFiles), {
      talosVersion: "1.12.0",
      kubernetesVersion: "1.34.1",
    });
  });

  it("provides only the versions that the arguments omit", async () => {
    const complete = (given: Readonly<Record<string, unknown>>) =>
      applyProfile({ profile, ...given }, systemFiles);
    const both = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
    assert.deepEqual(await complete({}), { profile, ...both });
    const mine = { talosVersion: "1.13.0" };
    assert.deepEqual(await complete(mine), { profile, ...both, ...mine });
    const os = { upgradeType: "os" };
    assert.deepEqual(await complete(os), { profile, ...os, talosVersion: "1.12.0" });
    assert.deepEqual(await applyProfile({ nodes: ["a"] }, systemFiles), { nodes: ["a"] });
  });

  it("warns that its schematic is ignored if another one applies", async () => {
    const [named, other] = ["61".repeat(32), "0".repeat(64)];
    const withSchematic = `${text}  factory: { schematic_id: "${named}" }\n`;
    const node = (name: string, id?: string) => ({
      name,
      address: "",
      labels: {},
      schematic: id === undefined ? undefined : { id, factory: undefined },
    });
    const check = async (
      request: Partial<Request>,
      ...nodes: Parameters<typeof checkProfileSchematic>[1]
    ) => {
      const findings = await checkProfileSchematic(
        buildRequest({ profile, ...request }),
        nodes,
        systemFiles,
      );
      return findings.map(({ message }) => message.replace(/^.*ignored/, "ignored")).join();
    };
    const kept = { schematicId: undefined, installerImage: undefined };
    const nodes = [node("a", named), node("b", other), node("c")];
    assert.equal(await check(kept, ...nodes), "");
    writeFileSync(profile, withSchematic);
    assert.equal(await check(kept, ...nodes), "ignored: b, c keep their own.");
    assert.equal(await check(kept, node("a", named)), "");
    const overrides = [buildOverride({ nodes: ["b", "c"], schematicId: other })];
    assert.equal(await check({ overrides }, ...nodes), "");
    assert.equal(await check({ ...kept, schematicId: named }, ...nodes), "");
    for (const args of [{ schematicId: other }, { installerImage: "ghcr.io/siderolabs/installer" }])
      assert.match(await check({ ...kept, ...args }, ...nodes), /^ignored, because your arguments/);
    assert.deepEqual(await checkProfileSchematic(buildRequest(), nodes, systemFiles), []);
  });

  it("provides its schematic only with profileSchematic", async () => {
    const schematicId = "613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245";
    writeFileSync(profile, `${text}  factory: { schematic_id: ${schematicId} }\n`);
    const given = { profile, talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
    assert.deepEqual(await applyProfile(given, systemFiles), given);
    for (const profileSchematic of [true, "true"]) {
      const args = { ...given, profileSchematic };
      assert.deepEqual(await applyProfile(args, systemFiles), { ...given, schematicId });
      // Ambiguous, so it is left for validation to reject.
      const twice = { ...args, schematicId: "0".repeat(64) };
      assert.deepEqual(await applyProfile(twice, systemFiles), twice);
    }
    writeFileSync(profile, text);
    const args = { ...given, profileSchematic: true };
    await assert.rejects(applyProfile(args, systemFiles), /names no schematic/);
  });

  describe("with a schematic for one node", () => {
    const id = "ab".repeat(32);
    const url = `talosImageURL: factory.talos.dev/installer/${id}`;
    // prettier-ignore
    const rows = [
      [`nodes: [{ hostname: w-1, ${url} }]`, undefined, true],
      [`nodes: [{ hostname: w-1, ${url} }]`, id, false],
      [`nodes: [{ hostname: w-2, ${url} }]`, undefined, false],
      [`worker: { ${url} }\nnodes: [{ ipAddress: "192.0.2.9, 192.0.2.1" }]`, undefined, true],
      [`controlPlane: { ${url} }\nnodes: [{ hostname: w-1 }]`, undefined, false],
      ["nodes: [{ hostname: w-1, schematic: { customization: { extraKernelArgs: [quiet] } } }]", undefined, true],
      ["nodes: [{ hostname: w-1, schematic: { customization: {} } }]", undefined, false],
      [`nodes: [{ host: w-1, schematicId: ${id} }]`, undefined, true],
    ] as const;
    for (const [content, runs, warns] of rows)
      it(`${warns ? "warns of" : "accepts"} ${JSON.stringify(content)} on ${runs ?? "no schematic"}`, async () => {
        writeFileSync(profile, `talosVersion: v1.12.0\nkubernetesVersion: v1.34.1\n${content}`);
        const schematic = runs === undefined ? undefined : { id: runs, factory: undefined };
        const nodes = [{ name: "w-1", address: "192.0.2.1", labels: {}, schematic }];
        const request = buildRequest({
          profile,
          schematicId: undefined,
          installerImage: undefined,
        });
        assert.equal(
          (await checkProfileSchematic(request, nodes, systemFiles)).length,
          Number(warns),
        );
      });
  });

  describe("of topf", () => {
    const [common, own] = ["cd".repeat(32), "ab".repeat(32)];
    const nodes = [
      { name: "w-1", address: "", labels: {}, schematic: { id: own, factory: undefined } },
    ];
    const write = (content: string) => {
      writeFileSync(profile, `talosVersion: v1.12.0\nkubernetesVersion: v1.34.1\n${content}`);
    };
    const files = {
      "a node with its own schematic": `schematicId: ${common}\nnodes: [{ host: w-1, schematicId: ${own} }]`,
      "a node that merges its schematic in": `schematicId: ${common}\ndata: &gpu { schematicId: "@gpu.yaml" }\nnodes: [{ host: w-1, <<: *gpu }]`,
      "a schematic file": 'schematicId: "@schematic.yaml"',
    };

    for (const [title, content] of Object.entries(files))
      it(`gives no schematic to all nodes, and no warning, with ${title}`, async () => {
        write(content);
        const request = buildRequest({
          profile,
          schematicId: undefined,
          installerImage: undefined,
        });
        assert.deepEqual(await checkProfileSchematic(request, nodes, systemFiles), []);
        const args = { profile, profileSchematic: true };
        await assert.rejects(applyProfile(args, systemFiles), /PROFILE_UNUSABLE/);
      });

    it("provides the common schematic if the stack has overrides for the other nodes", async () => {
      write(files["a node with its own schematic"]);
      const overrides = [{ nodes: ["w-1"], schematicId: own }];
      const args = await applyProfile({ profile, profileSchematic: true, overrides }, systemFiles);
      assert.equal(args["schematicId"], common);
    });
  });

  it("is written through a symbolic link, keeping its mode and other content", async () => {
    const link = join(directory, "link.yaml");
    symlinkSync(profile, link);
    await writeProfileVersions(link, { talosVersion: "1.13.0" }, disk);
    assert.equal(readFileSync(profile, "utf8"), text.replace("1.12.0", "1.13.0"));
    assert.equal(statSync(profile).mode & 0o777, 0o640);
    assert.ok(lstatSync(link).isSymbolicLink());
  });

  it("keeps its byte order mark and its CRLF line endings", async () => {
    const windows = text.replaceAll("\n", "\r\n");
    writeFileSync(profile, `\ufeff${windows}`);
    assert.equal((await readProfileVersions(profile, systemFiles)).talosVersion, "1.12.0");
    await writeProfileVersions(profile, { talosVersion: "1.13.0" }, disk);
    assert.equal(readFileSync(profile, "utf8"), `\ufeff${windows.replace("1.12.0", "1.13.0")}`);
  });

  it("must exist and be a file", async () => {
    await assert.rejects(
      readProfileVersions(join(directory, "absent"), systemFiles),
      /PROFILE_UNUSABLE/,
    );
    await assert.rejects(readProfileVersions(directory, systemFiles), /PROFILE_UNUSABLE/);
  });
});
