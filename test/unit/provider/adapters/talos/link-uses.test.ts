import assert from "node:assert/strict";
import { parseSpec } from "../../../../../provider/adapters/talos/facts";
import {
  inventoryFacts,
  type InventoryResponses,
} from "../../../../../provider/adapters/talos/inventory-facts";
import type { Resource } from "../../../../../provider/adapters/talos/link-uses";
import { compareInventory } from "../../../../../provider/verify/compare-inventory";

const resource = (id: string, fields = ""): Resource => ({ id, spec: parseSpec(`{${fields}}`) });
const port = (name: string, fields = "", index = 2): Resource =>
  resource(
    name,
    `type: ether, index: ${index}, permanentAddr: m${index}, linkState: true, ${fields}`,
  );
const routed = (family: string): InventoryResponses => ({
  routes: [
    resource(
      "",
      `table: main, type: unicast, protocol: kernel, dst: a, outLinkName: eth1, family: ${family}`,
    ),
  ],
});
const device = (fields: string): InventoryResponses => ({
  configuration: `machine: { network: { interfaces: [{ interface: eth1, ${fields} }] } }`,
});
const operator = (link: string): InventoryResponses => ({
  operatorSpecs: [resource("", `operator: vip, linkName: ${link}, vip: { ip: 10.0.0.9 }`)],
});
const address = (layer: string): InventoryResponses => ({
  addressSpecs: [resource("", `address: 10.0.0.2/24, linkName: eth1, layer: ${layer}`)],
});
const vip = device("dhcp: true, vip: { ip: 10.0.0.9 }");
const vlan = { links: [port("eth1"), resource("own", "kind: vlan, linkIndex: 2")] };
const bridge = {
  links: [port("eth1", "slaveKind: bridge, masterIndex: 9"), resource("own", "index: 9")],
};
const ofTalos = { linkSpecs: [resource("own")] };

describe("a link that Talos has renamed from eth1 to enp2s0", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, before: InventoryResponses, after: InventoryResponses, string])[] = [
    ["nothing refers to it", {}, {}, "passes"],
    ["only defaults name it", device("dhcp: true, mtu: 1500"), {}, "passes"],
    ["a VIP names it", vip, {}, "fails"],
    ["a VIP document names it", { configuration: "{ kind: Layer2VIPConfig, name: 10.0.0.9, link: eth1 }" }, {}, "fails"],
    ["a link document names it", { configuration: "{ kind: LinkConfig, name: eth1, addresses: [{ address: a }] }" }, {}, "fails"],
    ["jumbo frames name it", device("mtu: 9000"), {}, "fails"],
    ["a route names it", device("routes: [{ network: 10.9.0.0/24 }]"), {}, "fails"],
    ["it keeps the old name as an alternative", vip, { links: [port("enp2s0", "altNames: [eth1]")] }, "passes"],
    ["another link has taken the name", vip, { links: [port("enp2s0"), port("eth1", "", 3)] }, "fails"],
    ["the selector of its VIP still matches", operator("eth1"), operator("enp2s0"), "passes"],
    ["that selector no longer matches", operator("eth1"), {}, "fails"],
    ["its operators cannot be read", operator("eth1"), { operatorSpecs: undefined }, "passes"],
    ["its static address is gone", address("configuration"), {}, "fails"],
    ["DHCP gives it another address", address("operator"), {}, "passes"],
    ["its IPv4 network is gone", routed("inet4"), {}, "fails"],
    ["no IPv6 prefix is advertised yet", routed("inet6"), {}, "warns"],
    ["its VLAN is gone", { ...vlan, ...ofTalos }, {}, "fails"],
    ["a CNI's VLAN is gone", vlan, {}, "warns"],
    ["it has left its bridge", { ...bridge, ...ofTalos }, {}, "fails"],
    ["it has left a CNI's bridge", bridge, {}, "warns"],
  ];
  for (const [title, before, after, expected] of rows)
    it(`${expected} if ${title}`, () => {
      const { configuration = "{}" } = before;
      const common = {
        configuration,
        routes: [],
        linkSpecs: [resource("lo")],
        addressSpecs: [],
        operatorSpecs: [],
      };
      const { failures, warnings } = compareInventory(
        inventoryFacts({ ...common, links: [port("eth1")], ...before }, 0),
        inventoryFacts({ ...common, links: [port("enp2s0")], ...after }, 0),
      );
      const results = [...failures.map(() => "fails"), ...warnings.map(() => "warns")];
      assert.equal(results.join() || "passes", expected);
    });
});
