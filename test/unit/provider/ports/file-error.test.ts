import assert from "node:assert/strict";
import {
  codeOf,
  FileError,
  isDiskFull,
  lastErrorLines,
  unusableFile,
  withFileError,
} from "../../../../provider/ports/file-error";

const failing = (code: string) => Object.assign(new Error(`${code}: raw text`), { code });

describe("FileError", () => {
  it("translates Node.js error codes", () => {
    const full = new FileError("write", "/backups/a", failing("ENOSPC"));
    assert.equal(full.message, "cannot write /backups/a: the disk is full");
    assert.equal(full.code, "ENOSPC");
    assert.equal(full.path, "/backups/a");
    assert.match(new FileError("write", "/b", failing("EACCES")).message, /permission denied$/);
    assert.match(new FileError("write", "/b", failing("EROFS")).message, /read-only$/);
  });
  it("keeps the message for an unknown code", () => {
    assert.match(new FileError("read", "/b", failing("EWEIRD")).message, /EWEIRD: raw text$/);
  });
});

describe("withFileError", () => {
  it("passes the value on, and an inner FileError unchanged", async () => {
    assert.equal(await withFileError("read", "/a", () => Promise.resolve(1)), 1);
    const inner = new FileError("read", "/inner", failing("ENOENT"));
    await assert.rejects(
      withFileError("read", "/outer", () => Promise.reject(inner)),
      inner,
    );
    await assert.rejects(
      withFileError("read", "/outer", () => Promise.reject(failing("ENOENT"))),
      /read \/outer: .*no such file/,
    );
  });
});

describe("codeOf", () => {
  it("is empty for other errors", () => {
    assert.equal(codeOf(new Error("x")), "");
    assert.equal(codeOf("ENOENT"), "");
    assert.equal(codeOf(failing("ENOENT")), "ENOENT");
  });
});

describe("isDiskFull", () => {
  it("is true for a full disk and an exceeded quota", () => {
    for (const code of ["ENOSPC", "EDQUOT"]) assert.ok(isDiskFull(failing(code)));
    assert.ok(!isDiskFull(failing("EROFS")));
  });
});

const trace = `goroutine 1 [running]:
main.main()
\t/src/cmd/talosctl/main.go:12 +0x1d
`;

describe("lastErrorLines", () => {
  it("are the last lines", () => {
    assert.deepEqual(lastErrorLines("one\n\n two \nthree\n", 2), ["two", "three"]);
    assert.deepEqual(lastErrorLines("\n", 2), []);
  });

  it("are the reason of a Go panic, not its stack trace", () => {
    const panic = "panic: runtime error: invalid memory address or nil pointer dereference";
    const signal = "[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x1]";
    assert.deepEqual(lastErrorLines(`warning\n${panic}\n${signal}\n\n${trace}`, 1), [panic]);
    assert.deepEqual(lastErrorLines(`no such member\n\n${trace}`, 1), ["no such member"]);
    assert.deepEqual(lastErrorLines(trace, 4), []);
  });
});

const failure = (code: string, directory?: string): FileError =>
  new FileError("write", "/srv/a/b.yaml", Object.assign(new Error(code), { code }), directory);

describe("unusableFile", () => {
  it("names the file, the reason and the disk that needs space", () => {
    const { code, message } = unusableFile(failure("ENOSPC"));
    assert.equal(code, "FILE_UNUSABLE");
    assert.match(message, /Why: .*write \/srv\/a\/b\.yaml: .*full/);
    assert.match(message, /Do next: .*df -h \/srv\/a\..*pulumi up/);
  });

  it("names the given directory, and advises on permissions", () => {
    assert.match(unusableFile(failure("EDQUOT", "/srv")).message, /df -h \/srv\./);
    assert.match(unusableFile(failure("EACCES")).message, /permission denied.*ls -la \/srv\/a\./s);
  });
});
