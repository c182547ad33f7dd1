import assert from "node:assert/strict";
import { documentKinds } from "../../../simulator/cluster/machine-configuration/layout";
import { sample } from "../../support/sample";
import { type Pick, referenceClusters } from "./clusters";
import { scenarioOf, upgrades, upgradeUnattended } from "./upgrade-cluster";

/** Takes the last choice, which is the least common one and includes every blocker. */
const unusual: Pick = (...choices) => (choices.at(-1) ?? assert.fail())[1];

const blockersOf: Readonly<Record<string, readonly string[]>> = {
  "single node": ["webhook-blocks-upgrade"],
  "three control planes": ["drain-blocked-by-budget", "manifest-downgrade"],
  boards: ["INSTALLER_CUSTOM_BUILD"],
};

const layouts = {
  "the new documents": { controlplane: documentKinds, worker: documentKinds },
  "mixed layouts": { controlplane: ["KubeAPIServerConfig", "KubeProxyConfig"] },
} as const;

for (const reference of referenceClusters)
  describe(`the reference cluster "${reference.name}"`, () => {
    // The least common form covers the legacy API.
    for (const api of sample(1, ["lifecycle", "legacy"] as const))
      it(`is upgraded unattended through the ${api} API`, async () => {
        const scenario = scenarioOf(reference, upgrades[api]);
        assert.match(await scenario.cluster.preview(scenario.request), /^hop 1 of/m);
        assert.deepEqual(await upgradeUnattended(scenario), []);
      });

    for (const [layout, documents] of sample(1, Object.entries(layouts)))
      it(`is upgraded on Talos 1.14 with ${layout}`, async () => {
        const options = { ...reference.options, documents };
        // The remedy for a custom build depends on the layout.
        const pick = reference.name === "boards" ? unusual : undefined;
        const scenario = scenarioOf({ ...reference, options }, upgrades.documents, pick);
        assert.deepEqual(await upgradeUnattended(scenario), pick ? blockersOf["boards"] : []);
      });

    it("is upgraded in its least common form, after the printed remedy of each blocker", async () => {
      const blockers = await upgradeUnattended(scenarioOf(reference, upgrades.legacy, unusual));
      assert.deepEqual(blockers.toSorted(), blockersOf[reference.name] ?? []);
    });
  });
