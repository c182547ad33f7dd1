import assert from "node:assert/strict";
import { parseSpec, resourceKinds } from "../../../../../provider/adapters/talos/facts";
import { inventoryFacts } from "../../../../../provider/adapters/talos/inventory-facts";

const resources = (specs: Readonly<Record<string, string>>) =>
  Object.entries(specs).map(([id, fields]) => ({ id, spec: parseSpec(`{${fields}}`) }));
const main = "table: main, type: unicast";

describe("inventoryFacts", () => {
  it("lists the physical links, with what uses them", () => {
    const links = resources({
      lo: "type: loopback",
      lxc1: "type: ether, kind: veth, linkIndex: 6",
      vlan: "type: ether, kind: vlan, linkIndex: 5",
      bonded: "type: ether, slaveKind: bond, linkState: true",
      bridged: "type: ether, slaveKind: bridge, operationalState: up",
      trunk: "type: ether, index: 5",
      idle: "type: ether, index: 6",
      routed: "type: ether",
      multipath: "type: ether",
    });
    const routes = resources({
      subnet: `${main}, dst: 10.0.0.0/24, outLinkName: routed`,
      ecmp: `${main}, nextHops: [{outLinkName: multipath}]`,
      linkLocal: `${main}, dst: "fe80::/64", outLinkName: idle`,
      vip: "table: local, type: local, dst: 10.0.0.9/32, outLinkName: idle",
    });
    assert.deepEqual(
      inventoryFacts({ links, routes }, 0).links?.map(
        ({ name, use, hasCarrier }) => `${name} ${use} ${hasCarrier}`,
      ),
      [
        "bonded bond true",
        "bridged other true",
        "trunk other false",
        "idle none false",
        "routed other false",
        "multipath other false",
      ],
    );
  });

  it("lists the default routes of the main table", () => {
    const routes = resources({
      dhcp: `${main}, family: inet4, protocol: boot`,
      advertised: `${main}, family: inet6, protocol: ra`,
      kubespan: "table: 180, type: unicast, family: inet4, protocol: static",
    });
    assert.deepEqual(inventoryFacts({ routes }, 0).defaultRoutes, [
      { family: "IPv4", isLearned: false },
      { family: "IPv6", isLearned: true },
    ]);
  });

  it("requests no routes to other nodes", () => {
    const own = [
      "inet4/10.0.0.1//1024",
      "inet4//10.0.0.0/24/0",
      "eth0/inet6/fe80::1//1024",
      "/inet6///1",
    ];
    const others = ["inet4/10.244.1.0/10.244.1.0/24/0", "local/inet4//10.96.0.1/32/0"];
    const pattern = new RegExp(resourceKinds.ownRoutes.idPattern);
    assert.deepEqual(
      [...own, ...others].filter((id) => pattern.test(id)),
      own,
    );
  });

  it("reads the resolvers in both forms", () => {
    for (const yaml of ["dnsServers: [10.0.0.1]", "nameServers: [{addr: 10.0.0.1}]"])
      assert.deepEqual(inventoryFacts({ resolvers: parseSpec(yaml) }, 0).resolvers, ["10.0.0.1"]);
  });

  const crash = "Error running Containerd(ext-a), going to restart forever: exit code 1";
  for (const [state, msg, seconds, expected] of [
    ["Running", "Started task", 1, "running"],
    ["Running", crash, 6, "restarted"],
    ["Running", crash, 600, "running"],
    ["Waiting", crash, 1, "down"],
    [
      "Waiting",
      "Runner Containerd(ext-a) exited without error, going to restart it",
      1,
      "finished",
    ],
    ["Finished", "Service finished successfully", 1, "finished"],
  ] as const) {
    it(`takes a service that is ${state} ${seconds} s after "${msg}" as ${expected}`, () => {
      const events = { events: [{ msg, ts: { seconds: 0n } }] };
      const services = ["ext-a", "etcd"].map((id) => ({ id, state, events, health: undefined }));
      assert.deepEqual(inventoryFacts({ services: { services } }, seconds * 1_000).services, [
        { id: "ext-a", state: expected },
      ]);
    });
  }

  for (const [runs, upSeconds, expected] of [
    [[1], 10, "restarted"],
    [[1, 1, 1], 30, "running"],
    [[1, 1, 1], 1, "down"],
    [[60], 61, "restarted"],
    [[60], 120, "running"],
    [[60, 60, 60], 59, "down"],
    [[300, 300], 299, "restarted"],
    [[300, 300, 300], 299, "down"],
    [[1, 1, 300], 60, "restarted"],
    [[900, 900, 900], 120, "running"],
  ] as const)
    it(`takes a service as ${expected} that is up for ${upSeconds} s after runs of ${runs.join(", ")} s`, () => {
      const events = [];
      let seconds = 0;
      for (const run of runs) {
        events.push({ msg: "Started task", ts: { seconds: BigInt(seconds) } });
        events.push({ msg: crash, ts: { seconds: BigInt(seconds + run) } });
        seconds += run + 5;
      }
      const services = [{ id: "ext-a", state: "Running", events: { events }, health: undefined }];
      const facts = inventoryFacts({ services: { services } }, (seconds + upSeconds) * 1_000);
      assert.equal(facts.services?.[0]?.state, expected);
    });

  it("omits what Talos has not reported", () => {
    const devices = resources({ "0000:01:00.0": "class_id: 0x02" });
    const facts = inventoryFacts({ links: [], routes: [], devices }, 0);
    assert.equal(JSON.stringify(facts), '{"defaultRoutes":[]}');
  });
});
