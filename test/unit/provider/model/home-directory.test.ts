import assert from "node:assert/strict";
import { homedir } from "node:os";
import { join } from "node:path";
import { resolvePath } from "../../../../provider/model/home-directory";

describe("resolvePath", () => {
  for (const [path, expected] of [
    ["~", homedir()],
    ["~/.talos/config", join(homedir(), ".talos/config")],
    ["~ann/config", "/srv/~ann/config"],
    ["./~/config", "/srv/~/config"],
    ["/etc/~/config", "/etc/~/config"],
  ] as const) {
    it(`resolves ${path}`, () => {
      assert.equal(resolvePath("/srv", path), expected);
    });
  }
});
