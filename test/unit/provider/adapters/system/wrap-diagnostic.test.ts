import assert from "node:assert/strict";
import { wrapDiagnostic } from "../../../../../provider/adapters/system/wrap-diagnostic";

const prose = "The pod is not ready, and the upgrade waits for it.";
const command = "  cp node_modules/pulumi-talos-upgrade/stacks/template/ci/up.mjs ci/";

describe("wrapDiagnostic", () => {
  for (const [title, text, layout, expected] of [
    ["leaves a log intact", prose, {}, prose],
    [
      "leaves room for Pulumi's indent and prefix",
      prose,
      { width: 34 },
      "The pod is not ready,\nand the upgrade waits for it.",
    ],
    [
      "starts a check failure below Pulumi's prefix",
      prose,
      { width: 34, startsOnOwnLine: true },
      "\nThe pod is not ready, and the\nupgrade waits for it.",
    ],
    ["keeps any command on one line", `Run:\n${command}`, { width: 34 }, `Run:\n${command}`],
  ] as const)
    it(title, () => {
      assert.equal(wrapDiagnostic(text, layout), expected);
    });
});
