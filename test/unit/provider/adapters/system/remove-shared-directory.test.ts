import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { removeSharedDirectory } from "../../../../../provider/adapters/system/remove-shared-directory";
import { tempDirectory } from "../../../../support/temp-directory";

const failWith = (code: string) => () => {
  throw Object.assign(new Error(code), { code });
};

describe("removeSharedDirectory", () => {
  let directory: string;
  beforeEach(() => {
    directory = tempDirectory();
    fs.writeFileSync(join(directory, "snapshot"), "secret");
  });
  afterEach(() => mock.restoreAll());

  for (const [title, firstAttempt] of [
    ["removed", () => undefined],
    ["added", failWith("ENOTEMPTY")],
  ] as const)
    it(`continues after another process has ${title} an entry`, () => {
      const { mock: removals } = mock.method(fs, "rmSync");
      removals.mockImplementationOnce(firstAttempt);
      removeSharedDirectory(directory);
      assert.equal(removals.callCount(), 2);
      assert.equal(fs.existsSync(directory), false);
    });

  it("gives up on a directory that it may not remove", () => {
    mock.method(fs, "rmSync", failWith("EACCES"));
    removeSharedDirectory(directory);
    assert.equal(fs.existsSync(directory), true);
  });
});
