import assert from "node:assert/strict";
import { hostSettingsDigest } from "../../../../provider/model/inventory";

describe("hostSettingsDigest", () => {
  const base = "machine:\n  token: a\n";
  for (const [title, configuration, isSame] of [
    ["the installer image", `${base}  install: {image: b}`, true],
    ["a Kubernetes document", `${base}---\nkind: KubeletConfig`, true],
    ["the format", "# comment\nmachine: {token: a}", true],
    ["the network", `${base}  network: {nameservers: [10.0.0.1]}`, false],
    ["a network document", `${base}---\nkind: BondConfig`, false],
    ["the salt", "machine: {token: b}", false],
  ] as const) {
    it(`${isSame ? "ignores" : "depends on"} ${title}`, () => {
      assert.equal(hostSettingsDigest(configuration) === hostSettingsDigest(base), isSame);
    });
  }
});
