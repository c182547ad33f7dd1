import assert from "node:assert/strict";
import {
  backupDirectory,
  validateBackup,
  type InputContext,
  temporaryFolders,
} from "../../../../../provider/backup/directory/validate-directory";
import { rowsOf } from "../../../../support/rows-of";
import { inputContext } from "../../inputs/least-inputs";

describe("backupDirectory", () => {
  it("lies beside the program by default, and a relative one too", () => {
    assert.equal(backupDirectory(undefined, inputContext), "/srv/program/talos-backups");
    assert.equal(backupDirectory("../backups", inputContext), "/srv/backups");
    assert.equal(backupDirectory("/mnt/backups", inputContext), "/mnt/backups");
  });
});

const programs: Readonly<Record<string, Partial<InputContext>>> = {
  "in /srv/program": {},
  "in /tmp": { programDirectory: "/tmp/program" },
  "in a build": { projectDirectory: "/srv/program", programDirectory: "/srv/program/dist" },
  "in a folder called build": { programDirectory: "/opt/build/program" },
  "below its project": { projectDirectory: "/srv", programDirectory: "/srv/infra" },
};

/** The context of one of these programs, or of one in a job that sets a variable. */
function contextOf(program: string): InputContext {
  const [name = "", value] = program.split("=");
  if (value !== undefined) return { ...inputContext, environment: { [name]: value } };
  return { ...inputContext, ...(programs[program] ?? assert.fail(program)) };
}

describe("findBackupMistakes", () => {
  // A program or its job, backup.directory, and what the mistake says of it.
  const rows = rowsOf(`
    in /srv/program | |
    in /srv/program | /mnt/backups |
    in /srv/program | /tmpfiles    |
    in /srv/program | /tmp/backups | /tmp/backups lies in /tmp, which the system cleans
    in /srv/program | /var/tmp     | lies in /var/tmp
    in /srv/program | ../../tmp/x  | lies in /tmp
    in /tmp         |              | lies in /tmp
    in /srv/program | .            | holds the program itself
    in /srv/program | /srv         | holds the program itself
    in /srv/program | /            | holds the program itself
    CI=true         |              | is required where CI is set
    CI=true         | /mnt/backups |
    CI=             | |
    CI=0            | |
    CI=false        | |
    CI=False        | |
    TF_BUILD=True             | | is required where TF_BUILD is set
    CODEBUILD_BUILD_ARN=arn   | | is required where CODEBUILD_BUILD_ARN is set
    PULUMI_CI_SYSTEM=Some     | | is required where PULUMI_CI_SYSTEM is set
    BUILDER_OUTPUT=/out       | | is required where BUILDER_OUTPUT is set
    HARNESS_BUILD_ID=7        | | is required where HARNESS_BUILD_ID is set
    TF_VAR_spacelift_run_id=7 | | is required where TF_VAR_spacelift_run_id is set
    in a build | | /srv/program/dist/talos-backups lies in /srv/program/dist, which the next clean build removes; write backup: { directory: "../talos-backups" }, and move the old backups there
    in a build | ../talos-backups            |
    in /srv/program | node_modules/.cache/backups | lies in /srv/program/node_modules,
    in a folder called build | |
    below its project | |
    below its project | /mnt/build/backups |
    below its project | out/backups        |
    below its project | ../dist/backups    |
  `);
  for (const [program = "", directory = "", reason = ""] of rows) {
    it(`says of ${directory || "the default folder"} ${program}: ${reason || "nothing"}`, () => {
      const given = directory === "" ? {} : { directory };
      const found = validateBackup(given, contextOf(program));
      assert.equal(found.length, reason === "" ? 0 : 1);
      assert.ok((found[0]?.reason ?? "").includes(reason), found[0]?.reason);
    });
  }

  const s3 = { kind: "s3", bucket: "backups", directory: "/tmp" };
  // A program or its job, backup.stores, and which of them are wrong.
  const stores: readonly [string, readonly unknown[], readonly number[]][] = [
    ["CI=true", [s3], []],
    ["in a build", [s3], []],
    ["in a build", [{ kind: "folder", directory: "backups" }], [0]],
    [
      "in /srv/program",
      [
        ...["/mnt/backups", "/tmp/backups", ".", 7].map((directory) => ({
          kind: "folder",
          directory,
        })),
        s3,
        "nothing",
      ],
      [1, 2],
    ],
  ];
  for (const [program, given, wrong] of stores) {
    it(`looks at the folders among ${String(given.length)} stores ${program}`, () => {
      assert.deepEqual(
        validateBackup({ stores: given }, contextOf(program)).map(({ property }) => property),
        wrong.map((index) => `backup.stores[${String(index)}].directory`),
      );
    });
  }
});

describe("temporaryFolders", () => {
  it("names each known folder once", () => {
    assert.deepEqual(temporaryFolders({ XDG_RUNTIME_DIR: "/run/user/1000", TMPDIR: "" }, "/tmp"), [
      "/tmp",
      "/run/user/1000",
      "/var/tmp",
      "/dev/shm",
      "/run",
      "/var/run",
    ]);
  });
});
