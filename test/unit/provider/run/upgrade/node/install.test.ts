import assert from "node:assert/strict";
import { installationAfter } from "../../../../../../provider/run/upgrade/node/install";

const exited = (exitCode: number, output: string) =>
  ({ kind: "exited", exitCode, output }) as const;

describe("installationAfter", () => {
  for (const [result, expected] of [
    [exited(0, ""), "complete"],
    [exited(1, "Error: machine configuration is invalid: 1 error"), undefined],
    [exited(1, "Error: error loading machine configuration: unknown keys"), undefined],
    [exited(4, "pre-flight checks failed: host version is too old"), undefined],
    [exited(1, "error copying reader -> /boot/B/initramfs.xz: no space left on device"), undefined],
    [exited(1, "all pre-flight checks successful\nfailed to install grub"), "unconfirmed"],
    [exited(1, "copying a to b\nfailed to handle META partition"), "unconfirmed"],
    [exited(137, ""), "unconfirmed"],
    [{ kind: "refused", reason: "" }, undefined],
    [{ kind: "busy" }, "unconfirmed"],
    [{ kind: "disconnected", reason: "" }, "unconfirmed"],
  ] as const)
    it(`is ${expected} after ${JSON.stringify(result)}`, () => {
      assert.equal(installationAfter(result), expected);
    });
});
