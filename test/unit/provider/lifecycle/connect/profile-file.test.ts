import assert from "node:assert/strict";
import {
  lstatSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, relative } from "node:path";
import {
  completedByProfile,
  judgeProfileSchematic,
  placeOf,
  readProfileVersions,
  writeProfileVersions,
} from "../../../../../provider/lifecycle/connect/profile-file";
import { unknownValue } from "../../../../../provider/inputs/unknown-values";
import type { Request } from "../../../../../provider/model/request";
import { systemFiles } from "../../../../../provider/adapters/system/files";

const text = "# ours\ntalos:\n  version: v1.12.0\n  kubernetes_version: '1.34.1'\n";

const disk = { files: systemFiles, placeOf };

describe("the profile file", () => {
  let folder: string;
  let profile: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "profile-test-"));
    profile = join(folder, "profile.yaml");
    writeFileSync(profile, text, { mode: 0o640 });
  });

  afterEach(() => {
    rmSync(folder, { recursive: true });
  });

  it("is not looked for where its content stands in the place of its path, or the path is not known yet", async () => {
    for (const given of [{ profile: text }, { profile: unknownValue }])
      assert.deepEqual(await completedByProfile(given, systemFiles), given);
  });

  it("is read and written through ~, which stays in the inputs", async () => {
    const path = `~/${relative(homedir(), profile)}`;
    await writeProfileVersions(path, { talosVersion: "1.13.0" }, disk);
    assert.deepEqual(await completedByProfile({ profile: path }, systemFiles), {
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

  it("gives the versions that the arguments leave out, and no other", async () => {
    const complete = (given: Readonly<Record<string, unknown>>) =>
      completedByProfile({ profile, ...given }, systemFiles);
    const both = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
    assert.deepEqual(await complete({}), { profile, ...both });
    const mine = { talosVersion: "1.13.0" };
    assert.deepEqual(await complete(mine), { profile, ...both, ...mine });
    const os = { upgradeType: "os" };
    assert.deepEqual(await complete(os), { profile, ...os, talosVersion: "1.12.0" });
    assert.deepEqual(await completedByProfile({ nodes: ["a"] }, systemFiles), { nodes: ["a"] });
  });

  it("says that its schematic is ignored where another one counts", async () => {
    const [named, other] = ["61".repeat(32), "0".repeat(64)];
    const withSchematic = `${text}  factory: { schematic_id: "${named}" }\n`;
    const node = (name: string, id: string) => ({ name, schematic: { id, factory: undefined } });
    const judge = async (
      request: Pick<Request, "schematicId" | "installerImage">,
      ...nodes: Parameters<typeof judgeProfileSchematic>[1]
    ) => {
      const findings = await judgeProfileSchematic({ profile, ...request }, nodes, systemFiles);
      return findings.map(({ message }) => message.replace(/^.*ignored/, "ignored")).join();
    };
    const kept = { schematicId: undefined, installerImage: undefined };
    const nodes = [node("a", named), node("b", other), { name: "c", schematic: undefined }];
    assert.equal(await judge(kept, ...nodes), "");
    writeFileSync(profile, withSchematic);
    assert.equal(await judge(kept, ...nodes), "ignored: b, c keep their own.");
    assert.equal(await judge(kept, node("a", named)), "");
    assert.equal(await judge({ ...kept, schematicId: named }, ...nodes), "");
    for (const asked of [
      { schematicId: other },
      { installerImage: "ghcr.io/siderolabs/installer" },
    ])
      assert.match(
        await judge({ ...kept, ...asked }, ...nodes),
        /^ignored, because your arguments/,
      );
    assert.deepEqual(
      await judgeProfileSchematic({ ...kept, profile: undefined }, nodes, systemFiles),
      [],
    );
  });

  it("gives its schematic only to those who ask for it", async () => {
    const schematicId = "613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245";
    writeFileSync(profile, `${text}  factory: { schematic_id: ${schematicId} }\n`);
    const given = { profile, talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
    assert.deepEqual(await completedByProfile(given, systemFiles), given);
    for (const profileSchematic of [true, "true"]) {
      const asked = { ...given, profileSchematic };
      assert.deepEqual(await completedByProfile(asked, systemFiles), { ...given, schematicId });
      // Which of the two is meant, nobody can know: it is told as a mistake.
      const twice = { ...asked, schematicId: "0".repeat(64) };
      assert.deepEqual(await completedByProfile(twice, systemFiles), twice);
    }
    writeFileSync(profile, text);
    const asked = { ...given, profileSchematic: true };
    await assert.rejects(completedByProfile(asked, systemFiles), /names no schematic/);
  });

  it("is written through a link, with its mode and everything else of it kept", async () => {
    const link = join(folder, "link.yaml");
    symlinkSync(profile, link);
    await writeProfileVersions(link, { talosVersion: "1.13.0" }, disk);
    assert.equal(readFileSync(profile, "utf8"), text.replace("1.12.0", "1.13.0"));
    assert.equal(statSync(profile).mode & 0o777, 0o640);
    assert.ok(lstatSync(link).isSymbolicLink());
  });

  it("keeps the encoding in which Windows has saved it", async () => {
    const marked = `\ufeff${text.replaceAll("\n", "\r\n")}`;
    const after = marked.replace("1.12.0", "1.13.0");
    const utf16 = (content: string) => Buffer.from(content, "utf16le");
    for (const [before, expected] of [
      [utf16(marked), utf16(after)],
      [utf16(marked).swap16(), utf16(after).swap16()],
      [Buffer.from(marked), Buffer.from(after)],
    ] as const) {
      writeFileSync(profile, before);
      assert.equal((await readProfileVersions(profile, systemFiles)).talosVersion, "1.12.0");
      await writeProfileVersions(profile, { talosVersion: "1.13.0" }, disk);
      assert.deepEqual(readFileSync(profile), expected);
    }
  });

  it("must be there and be a file", async () => {
    await assert.rejects(
      readProfileVersions(join(folder, "absent"), systemFiles),
      /PROFILE_UNUSABLE/,
    );
    await assert.rejects(readProfileVersions(folder, systemFiles), /PROFILE_UNUSABLE/);
  });
});
