import assert from "node:assert/strict";
import { findNamespace } from "../../../../cli/plan/settings-namespace";
import type { StoredCluster } from "../../../../provider/gate/stack-state";
import type { Fields } from "../../../../provider/model/fields";

const both = ["infra:talosVersion", "talos:talosVersion"];

const cases: readonly (readonly [string, readonly string[], Fields | undefined, string?])[] = [
  ["the last update", ["upgrade:drain"], { __settingsUse: { namespaces: ["talos"] } }, "talos"],
  [
    "most arguments",
    both,
    { __origins: { talosVersion: both, context: ["talos:context"] } },
    "talos",
  ],
  ["equal versions in two namespaces", both, { __origins: { talosVersion: both } }],
  ["the manual's prefix", ["infra:talosVersion", "upgrade:clusterStack"], undefined, "upgrade"],
  ["the credentials of a new stack", ["talos:talosconfigPath", "aws:profile"], undefined, "talos"],
  ["the settings of providers", ["aws:profile", "kubernetes:context"], undefined],
];

describe("findNamespace", () => {
  for (const [title, keys, inputs, expected] of cases)
    it(`finds ${expected ?? "none"} from ${title}`, () => {
      const own = Object.fromEntries(keys.map((key) => [key, "value"]));
      const clusters = inputs && [{ inputs, outputs: {} } as StoredCluster];
      assert.equal(findNamespace({ own, inherited: {} }, clusters), expected);
    });
});
