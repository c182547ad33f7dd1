import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { render } from "../../../../provider/errors/render";
import { machineConfigCommand } from "../../../../provider/model/lossy-talosctl";

describe("a printed command that changes a machine configuration", () => {
  for (const [client, nodes, isRun] of [
    ["1.12.0", ["1.11.5"], false],
    ["1.12.4", ["1.12.4", "1.10.9"], false],
    ["1.12.0-beta.1", [undefined], false],
    ["1.12.4", ["1.12.0"], true],
    ["1.12.5", ["1.11.5"], true],
    ["1.12.11", ["1.11.5"], true],
    ["1.11.2", ["1.11.5"], true],
  ] as const)
    it(`${isRun ? "runs" : "fails"} with talosctl ${client} on Talos ${nodes.join()}`, () => {
      const talosctl = `talosctl() { if [ $1 = version ]; then printf 'Client:\\n\\tTag: v${client}\\n'; else echo changed; fi; }`;
      const script = `${talosctl}; ${render(machineConfigCommand("patch", nodes, "-n 10.0.0.1"))}`;
      const { status, stdout } = spawnSync("sh", ["-c", script], { encoding: "utf8" });
      assert.deepEqual([status === 0, stdout.includes("changed")], [isRun, isRun]);
    });
});
