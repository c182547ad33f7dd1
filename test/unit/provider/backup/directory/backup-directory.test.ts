import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import assert from "node:assert/strict";
import {
  assertCanHoldBackups,
  directoryError,
  withDirectoryErrors,
  prepareDirectory,
} from "../../../../../provider/backup/directory/backup-directory";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { FileError } from "../../../../../provider/ports/file-error";
import { EncryptionError } from "../../../../../provider/backup/ports";
import { tempDirectory, withTempDirectory } from "../../../../support/temp-directory";
import { sampleError } from "../../../../support/sample-error";

describe("assertCanHoldBackups", () => {
  let dir: string;

  beforeEach(() => {
    dir = tempDirectory();
  });

  it("accepts an existing or creatable directory without creating it", async () => {
    await assertCanHoldBackups(dir);
    await assertCanHoldBackups(join(dir, "a", "b"));
    assert.equal(existsSync(join(dir, "a")), false);
  });

  it("rejects a path that passes through a file", async () => {
    writeFileSync(join(dir, "file"), "");
    for (const path of [join(dir, "file"), join(dir, "file", "backups")]) {
      await assert.rejects(assertCanHoldBackups(path), /BACKUP_FOLDER_UNWRITABLE/);
    }
  });
});

describe("prepareDirectory", () => {
  it("creates an owner-only directory that git ignores", async () => {
    await withTempDirectory(async (dir) => {
      const directory = join(dir, "deep", "talos-backups");
      await prepareDirectory(systemFiles, directory);
      assert.equal(statSync(directory).mode & 0o777, 0o700);
      assert.equal(readFileSync(join(directory, ".gitignore"), "utf8"), "*\n");
      assert.deepEqual(readdirSync(directory), [".gitignore"]);
    });
  });

  it("keeps an existing .gitignore", async () => {
    await withTempDirectory(async (dir) => {
      writeFileSync(join(dir, ".gitignore"), "mine\n");
      await prepareDirectory(systemFiles, dir);
      assert.equal(readFileSync(join(dir, ".gitignore"), "utf8"), "mine\n");
    });
  });

  it("reports a file in the directory's path", async () => {
    await withTempDirectory(async (dir) => {
      const path = join(dir, "file");
      writeFileSync(path, "");
      await assert.rejects(prepareDirectory(systemFiles, join(path, "backups")), (error) => {
        assert.ok(error instanceof UpgradeError);
        assert.equal(error.code, "BACKUP_FOLDER_UNWRITABLE");
        assert.match(error.message, /file\/backups/);
        return true;
      });
    });
  });

  it("detects an existing directory that has become read-only", async () => {
    await withTempDirectory(async (dir) => {
      await prepareDirectory(systemFiles, dir);
      const readOnly = {
        ...systemFiles,
        writeText: (path: string) => {
          const cause = Object.assign(new Error("read-only"), { code: "EROFS" });
          return Promise.reject(new FileError("write", path, cause));
        },
      };
      await assert.rejects(prepareDirectory(readOnly, dir), /the file system is read-only/);
    });
  });
});

function failure(code: string): FileError {
  return new FileError("write", "/srv/backups/demo", Object.assign(new Error(code), { code }));
}

describe("directoryError", () => {
  it("maps a full disk or exceeded quota to DISK_FULL, with the file name", () => {
    for (const code of ["ENOSPC", "EDQUOT"]) {
      const error = directoryError("/srv/backups", failure(code));
      assert.equal(error.code, "DISK_FULL");
      assert.match(error.message, /\/srv\/backups: cannot write \/srv\/backups\/demo: /);
    }
  });

  it("maps other errors to BACKUP_FOLDER_UNWRITABLE, with the reason", () => {
    const error = directoryError("/srv/backups", failure("EROFS"));
    assert.equal(error.code, "BACKUP_FOLDER_UNWRITABLE");
    assert.match(error.message, /the file system is read-only/);
    assert.match(directoryError("/srv", "odd").message, /odd/);
  });
});

describe("withDirectoryErrors", () => {
  const failing = (error: Error) => withDirectoryErrors("/srv", () => Promise.reject(error));

  it("returns the result", async () => {
    assert.equal(await withDirectoryErrors("/srv", () => Promise.resolve(7)), 7);
  });

  it("distinguishes file errors from encryption errors, and passes UpgradeError through", async () => {
    await assert.rejects(failing(new Error("EIO")), /\/srv: EIO[^]*BACKUP_FOLDER_UNWRITABLE$/);
    await assert.rejects(failing(new EncryptionError("no key")), /no key[^]*BACKUP_NOT_SEALED$/);
    const ours = sampleError("BACKUP_FAILED");
    await assert.rejects(failing(ours), (error) => error === ours);
  });
});
