import assert from "node:assert/strict";
import { parseScenario } from "../../../../scripts/demo/scenario";
import { patchOf } from "../../../../scripts/demo/run-rehearsal";

describe("patchOf", () => {
  for (const [from, to, patch] of [
    ["1.12.0/1.34.1", "1.13.0/1.35.1", "1.12.1/1.34.2"],
    // Not beyond what is requested.
    ["1.12.0/1.34.1", "1.12.0/1.35.1", "1.12.0/1.34.2"],
    ["1.13.0/1.34.1", "1.13.4/1.34.1", "1.13.1/1.34.1"],
    // The newest patch that there is.
    ["1.11.6/1.34.1", "1.12.0/1.34.2", "1.11.6/1.34.2"],
  ] as const)
    it(`goes to ${patch} on the way from ${from} to ${to}`, () => {
      const { talosVersion, kubernetesVersion } = patchOf(
        parseScenario(["--from", from, "--to", to]),
      );
      assert.equal(`${talosVersion}/${kubernetesVersion}`, patch);
    });
});
