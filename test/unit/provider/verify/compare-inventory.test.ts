import assert from "node:assert/strict";
import type {
  ExtensionService,
  Inventory,
  PhysicalLink,
} from "../../../../provider/model/inventory";
import { compareInventory, describeLoss } from "../../../../provider/verify/compare-inventory";

function port(index: number, changes: Partial<PhysicalLink> = {}): PhysicalLink {
  const identity = { name: `eth${index}`, mac: `m${index}`, busPath: `0000:0${index}:00.0` };
  return { ...identity, hasCarrier: true, use: "other", ...changes };
}
const link = (changes: Partial<PhysicalLink> = {}): Inventory => ({ links: [port(1, changes)] });
const device = (driver: string): Inventory => ({
  links: [],
  devices: [{ busPath: port(1).busPath, driver }],
});
const service = (state: ExtensionService["state"], id = "ext-nut"): Inventory => ({
  services: [{ id, state }],
  extensions: ["nut"],
});
const dns = (...resolvers: string[]): Inventory => ({ resolvers });
const routes = (...families: ("IPv4" | "IPv6")[]): Inventory => ({
  defaultRoutes: families.map((family) => ({ family, isLearned: false })),
});
const down = { hasCarrier: false } as const;
const running = service("running");

const table: readonly (readonly [string, Inventory, Inventory, string])[] = [
  ["a used link without carrier", link(), link(down), "fails carrier"],
  ["an unused port without carrier", link({ use: "none" }), link(down), "warns carrier"],
  ["a link that was down before", link(down), link(down), ""],
  ["a renamed link", link(), link({ name: "enp1s0" }), ""],
  ["a renamed link without carrier", link(), link({ name: "a", ...down }), "fails carrier"],
  ["a random address", link(), link({ name: "a", mac: "b", ...down }), "fails carrier"],
  ["a new name, address and bus", link(), { links: [port(2)] }, ""],
  [
    "swapped names",
    { links: [port(1), port(2, down)] },
    { links: [port(2, { name: "eth1", ...down }), port(1, { name: "eth2" })] },
    "",
  ],
  [
    "a lost link whose name another has taken",
    { links: [port(1), port(2)] },
    { ...device(""), links: [port(2, { name: "eth1" })] },
    "fails link",
  ],
  ["a card without its driver", link(), device(""), "fails link"],
  ["an unused card without its driver", link({ use: "none" }), device(""), "warns link"],
  ["a card in a pod or a virtual machine", link(), device("vfio-pci"), "warns link"],
  ["a removed virtual function", link(), { links: [], devices: [] }, "warns link"],
  ["a missing card, with unknown drivers", link(), { links: [] }, "warns link"],
  ["a missing USB adapter", link({ busPath: "2-1:1.0" }), { links: [] }, "fails link"],
  ["a missing bond member", link({ use: "bond" }), device("igb"), "fails link"],
  ["a link that has left its bond", link({ use: "bond" }), link(), "fails bond-member"],
  ["a link whose uses an earlier release did not record", link(), link({ use: "none" }), ""],
  ["a family without default route", routes("IPv4", "IPv6"), routes("IPv4"), "fails default-route"],
  ["one of two default routes", routes("IPv4", "IPv4"), routes("IPv4"), "warns default-route"],
  [
    "a route that is not advertised yet",
    { defaultRoutes: [{ family: "IPv6", isLearned: true }] },
    routes(),
    "warns default-route",
  ],
  ["all resolvers replaced", dns("10.0.0.1"), dns("1.1.1.1"), "fails resolvers"],
  ["one of two resolvers", dns("10.0.0.1", "::1"), dns("::1"), "warns resolvers"],
  ["the built-in resolvers replaced", dns("1.1.1.1", "8.8.8.8"), dns("::1"), "warns resolvers"],
  ["no resolver at all", dns("1.1.1.1"), dns(), "fails resolvers"],
  ["a service that is down", running, service("down"), "fails extension-service"],
  ["a one-shot service", running, service("finished"), ""],
  ["a service that has restarted", running, service("restarted"), "fails service-restart"],
  ["a service that was crashing before", service("restarted"), service("down"), ""],
  [
    "a service that is not loaded",
    running,
    { ...running, services: [] },
    "fails extension-service",
  ],
  ["a dropped extension", running, { services: [], extensions: [] }, "warns extension-service"],
  ["a renamed service", running, service("running", "ext-ups"), "warns extension-service"],
  ["a device without its driver", device("i915"), device(""), "warns driver"],
  ["another driver", device("i915"), device("xe"), ""],
  ["a new search domain", { searchDomains: [] }, { searchDomains: ["lan"] }, "warns search-domain"],
  ["search domains that were not reported", {}, { searchDomains: ["lan"] }, ""],
  ["changed settings", link(), { ...link(down), settings: "b" }, "warns carrier"],
  [
    "unknown settings",
    { ...link(), settings: undefined },
    { ...link(down), settings: undefined },
    "warns carrier",
  ],
];

describe("compareInventory", () => {
  for (const [title, before, after, expected] of table) {
    it(`${title}: ${expected || "passes"}`, () => {
      const result = compareInventory({ settings: "a", ...before }, { settings: "a", ...after });
      const failures = result.failures.map(({ kind }) => `fails ${kind}`);
      const warnings = result.warnings.map(({ kind }) => `warns ${kind}`);
      assert.equal([...failures, ...warnings].join(), expected);
      for (const loss of [...result.failures, ...result.warnings])
        assert.ok(describeLoss(loss).includes(loss.name));
    });
  }

  it("names what could not be read on either side, and finds no loss in it", () => {
    const all = { ...link(), ...routes("IPv4"), ...dns("::1"), ...running, settings: "a" };
    assert.deepEqual(compareInventory(all, all), { failures: [], warnings: [], unchecked: [] });
    for (const part of Object.keys(all)) {
      const partial = { ...all, [part]: undefined };
      for (const result of [compareInventory(all, partial), compareInventory(partial, all)])
        assert.deepEqual([result.failures, result.warnings, result.unchecked.length], [[], [], 1]);
    }
  });
});
