import assert from "node:assert/strict";
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { execa } from "execa";
import { tempDirectory } from "../../../support/temp-directory";
import { program } from "../run-program";

const mebibyte = 1024 * 1024;

describe("patch", () => {
  const cwd = tempDirectory();

  before(() => {
    writeFileSync(join(cwd, "large.yaml"), "");
    truncateSync(join(cwd, "large.yaml"), 9 * mebibyte);
  });

  for (const flags of [["--for", "-"], ["--terraform"], ["--for", "large.yaml"]])
    it(`stops reading at the size limit with ${flags.join(" ")}`, async () => {
      let left = 64;
      function* chunks(): Generator<Buffer> {
        for (; left > 0; left -= 1) yield Buffer.alloc(mebibyte, " ");
      }
      const { exitCode, stderr } = await execa(
        process.execPath,
        [program, "patch", "--talosconfig", "absent", "--node", "127.0.0.1", ...flags],
        { cwd, input: Readable.from(chunks(), { objectMode: false }), reject: false },
      );
      assert.ok(left > 0, "the whole input was read");
      assert.equal(exitCode, 1);
      assert.match(stderr, /larger than 8 MiB/);
    });
});
