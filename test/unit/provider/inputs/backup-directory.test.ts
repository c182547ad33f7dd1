import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import {
  backupDirectory,
  validateBackup,
  type InputContext,
  temporaryDirectoriesOf,
} from "../../../../provider/inputs/backup-directory";
import { rowsOf } from "../../../support/rows-of";
import { inputContext } from "./minimal-inputs";
import { userDirectoriesIn } from "../../../support/user-directories";

describe("backupDirectory", () => {
  it("defaults to the user's state directory, and resolves relative paths against the program's directory", () => {
    assert.equal(backupDirectory(undefined, inputContext), "/home/operator/state/backups");
    assert.equal(backupDirectory("../backups", inputContext), "/srv/backups");
    assert.equal(backupDirectory("/mnt/backups", inputContext), "/mnt/backups");
  });
});

const programs: Readonly<Record<string, Partial<InputContext>>> = {
  "in /srv/program": {},
  "in /tmp": { programDirectory: "/tmp/program" },
  "of a user in /tmp": { userDirectories: userDirectoriesIn("/tmp/home") },
  "in a build": { projectDirectory: "/srv/program", programDirectory: "/srv/program/dist" },
  "in a directory named build": { programDirectory: "/opt/build/program" },
  "below its project": { projectDirectory: "/srv", programDirectory: "/srv/infra" },
};

/** The context of one of these programs, or of a CI job that sets a variable. */
function contextOf(program: string): InputContext {
  const [name = "", value] = program.split("=");
  if (value !== undefined) return { ...inputContext, environment: { [name]: value } };
  return { ...inputContext, ...(programs[program] ?? assert.fail(program)) };
}

describe("validateBackup", () => {
  // Program or CI variable, backup.directory, and the expected error.
  const rows = rowsOf(`
    in /srv/program | |
    in /srv/program | /mnt/backups |
    in /srv/program | /tmpfiles    |
    in /srv/program | /tmp/backups | /tmp/backups is in /tmp, which the system cleans
    in /srv/program | /var/tmp     | is in /var/tmp
    in /srv/program | ../../tmp/x  | is in /tmp
    in /tmp         |              |
    of a user in /tmp |            | is in /tmp
    in /srv/program | .            | contains the program itself
    in /srv/program | /srv         | contains the program itself
    in /srv/program | /            | contains the program itself
    CI=true         | |
    CI=true         | /tmp/backups | is in /tmp
    in a build | |
    in a build | talos-backups | /srv/program/dist/talos-backups is in /srv/program/dist, which the next clean build removes; move the existing backups to ~/talos-backups and run: pulumi config set --path backup.directory '~/talos-backups'
    in a build | ../talos-backups            |
    in /srv/program | node_modules/.cache/backups | is in /srv/program/node_modules,
    in a directory named build | |
    below its project | |
    below its project | /mnt/build/backups |
    below its project | out/backups        |
    below its project | ../dist/backups    |
  `);
  for (const [program = "", directory = "", reason = ""] of rows) {
    it(`${directory || "the default directory"} ${program}: ${reason || "valid"}`, () => {
      const given = directory === "" ? {} : { directory };
      const found = validateBackup(given, contextOf(program));
      assert.equal(found.length, reason === "" ? 0 : 1);
      assert.ok(render(found[0]?.reason ?? "").includes(reason), render(found[0]?.reason ?? ""));
    });
  }

  const s3 = { kind: "s3", bucket: "backups", directory: "/tmp" };
  // Program or CI variable, backup.stores, and the indexes of the invalid stores.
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
    it(`validates the directories among ${String(given.length)} stores ${program}`, () => {
      assert.deepEqual(
        validateBackup({ stores: given }, contextOf(program)).map(({ property }) => property),
        wrong.map((index) => `backup.stores[${String(index)}].directory`),
      );
    });
  }
});

describe("temporaryDirectoriesOf", () => {
  it("lists each known directory once", () => {
    assert.deepEqual(
      temporaryDirectoriesOf({ XDG_RUNTIME_DIR: "/run/user/1000", TMPDIR: "" }, "/tmp"),
      ["/tmp", "/run/user/1000", "/var/tmp", "/dev/shm", "/run", "/var/run"],
    );
  });
});
