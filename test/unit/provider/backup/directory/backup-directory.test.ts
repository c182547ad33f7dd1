import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { tmpdir } from "node:os";
import assert from "node:assert/strict";
import {
  assertCanHoldBackups,
  folderError,
  inFolder,
  prepareFolder,
} from "../../../../../provider/backup/directory/backup-directory";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { FileError } from "../../../../../provider/ports/file-error";
import { SealingError } from "../../../../../provider/backup/ports";
import { withFolder } from "../support";

describe("assertCanHoldBackups", () => {
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "backup-folder-test-"));
  });

  afterEach(() => {
    rmSync(folder, { recursive: true });
  });

  it("accepts a folder, and one that can be made, without making it", async () => {
    await assertCanHoldBackups(folder);
    await assertCanHoldBackups(join(folder, "a", "b"));
    assert.equal(existsSync(join(folder, "a")), false);
  });

  it("refuses a path that leads through a file", async () => {
    writeFileSync(join(folder, "file"), "");
    for (const path of [join(folder, "file"), join(folder, "file", "backups")]) {
      await assert.rejects(assertCanHoldBackups(path), /BACKUP_FOLDER_UNWRITABLE/);
    }
  });
});

describe("prepareFolder", () => {
  it("makes a folder for its owner alone that ignores itself in git", async () => {
    await withFolder(async (folder) => {
      const directory = join(folder, "deep", "talos-backups");
      await prepareFolder(systemFiles, directory);
      assert.equal(statSync(directory).mode & 0o777, 0o700);
      assert.equal(readFileSync(join(directory, ".gitignore"), "utf8"), "*\n");
      assert.deepEqual(readdirSync(directory), [".gitignore"]);
    });
  });

  it("keeps a .gitignore that is there", async () => {
    await withFolder(async (folder) => {
      writeFileSync(join(folder, ".gitignore"), "mine\n");
      await prepareFolder(systemFiles, folder);
      assert.equal(readFileSync(join(folder, ".gitignore"), "utf8"), "mine\n");
    });
  });

  it("tells of a file where the folder should be", async () => {
    await withFolder(async (folder) => {
      const path = join(folder, "file");
      writeFileSync(path, "");
      await assert.rejects(prepareFolder(systemFiles, join(path, "backups")), (error) => {
        assert.ok(error instanceof UpgradeError);
        assert.equal(error.code, "BACKUP_FOLDER_UNWRITABLE");
        assert.match(error.message, /file\/backups/);
        return true;
      });
    });
  });

  it("notices a folder that can no longer be written although all is there", async () => {
    await withFolder(async (folder) => {
      await prepareFolder(systemFiles, folder);
      const readOnly = {
        ...systemFiles,
        writeText: (path: string) => {
          const cause = Object.assign(new Error("read-only"), { code: "EROFS" });
          return Promise.reject(new FileError("write", path, cause));
        },
      };
      await assert.rejects(prepareFolder(readOnly, folder), /the file system is read-only/);
    });
  });
});

function failure(code: string): FileError {
  return new FileError("write", "/srv/backups/demo", Object.assign(new Error(code), { code }));
}

describe("folderError", () => {
  it("knows a full disk and a used-up quota, and tells which file did not fit", () => {
    for (const code of ["ENOSPC", "EDQUOT"]) {
      const error = folderError("/srv/backups", failure(code));
      assert.equal(error.code, "DISK_FULL");
      assert.match(
        error.message,
        /does not fit into \/srv\/backups: cannot write \/srv\/backups\/demo: /,
      );
    }
  });

  it("tells the reason of everything else", () => {
    const error = folderError("/srv/backups", failure("EROFS"));
    assert.equal(error.code, "BACKUP_FOLDER_UNWRITABLE");
    assert.match(error.message, /the file system is read-only/);
    assert.match(folderError("/srv", "odd").message, /odd/);
  });
});

describe("inFolder", () => {
  const failing = (error: Error) => inFolder("/srv", () => Promise.reject(error));

  it("gives what the work gives", async () => {
    assert.equal(await inFolder("/srv", () => Promise.resolve(7)), 7);
  });

  it("tells a folder that fails from an encryption that does, and leaves our own errors as they are", async () => {
    await assert.rejects(failing(new Error("EIO")), /\/srv: EIO[^]*BACKUP_FOLDER_UNWRITABLE$/);
    await assert.rejects(failing(new SealingError("no key")), /no key[^]*BACKUP_NOT_SEALED$/);
    const ours = new UpgradeError("BACKUP_FAILED");
    await assert.rejects(failing(ours), (error) => error === ours);
  });
});
