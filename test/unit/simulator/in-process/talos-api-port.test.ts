import assert from "node:assert/strict";
import { armFault } from "../../../../simulator/cluster/faults";
import { applyConfiguration } from "../../../../simulator/cluster/operations/apply-configuration";
import { startCluster } from "./start-world";

const address = "10.5.0.2";

describe("talosApiPort", () => {
  it("tells what the node runs", async () => {
    const { sim, ports, settle } = startCluster();
    const { talos } = ports;
    const node = sim.nodes.get("demo-control-plane-1");
    assert.deepEqual(await settle(talos.version(address)), {
      talosVersion: "1.12.0",
      platform: "metal",
      mode: "metal",
    });
    assert.equal(await settle(talos.bootId(address)), node?.bootId);
    assert.equal(await settle(talos.nodename(address)), "demo-control-plane-1");
    assert.equal(await settle(talos.systemUuid(address)), node?.uuid);
    assert.equal(await settle(talos.machineConfiguration(address)), node?.machineConfig);
    assert.deepEqual(await settle(talos.machineStatus(address)), {
      stage: "running",
      ready: true,
      unmetConditions: [],
    });
    assert.deepEqual(await settle(talos.securityState(address)), {
      secureBoot: false,
      bootedWithUki: true,
      bootedSigned: false,
    });
    assert.deepEqual(await settle(talos.diagnostics(address)), []);
    assert.deepEqual(await settle(talos.systemImages(address)), []);
    node?.images.system.add("ghcr.io/siderolabs/installer:v1.13.9");
    assert.equal((await settle(talos.systemImages(address))).length, 1);
    const services = await settle(talos.services(address));
    assert.ok(services.some(({ id, running, healthy }) => id === "etcd" && running && healthy));
  });

  it("shows the factory's virtual extension beside the real ones", async () => {
    const { ports, settle } = startCluster();
    const extensions = await settle(ports.talos.extensions(address));
    const schematic = extensions.find(({ name }) => name === "schematic");
    assert.match(schematic?.version ?? "", /^[0-9a-f]{64}$/);
    assert.equal(schematic?.author, "Image Factory (https://factory.talos.dev/)");
    assert.equal(extensions.length, 3);
    const plain = startCluster({ schematic: undefined });
    assert.deepEqual(await plain.settle(plain.ports.talos.extensions(address)), []);
  });

  it("shows etcd as the node's own member sees it, and only on control-plane nodes", async () => {
    const { sim, ports, settle } = startCluster();
    const { talos } = ports;
    const status = await settle(talos.etcdStatus(address));
    const leader = sim.etcd.leader ?? 0n;
    assert.equal(BigInt(`0x${status.leaderId}`), leader);
    assert.equal((await settle(talos.etcdMembers(address))).length, 3);
    assert.deepEqual(await settle(talos.etcdAlarms(address)), []);
    await assert.rejects(settle(talos.etcdStatus("10.5.0.5")), { kind: "unsupported" });
  });

  it("refuses as a learner does what is asked of one, its status apart", async () => {
    const { sim, ports, settle } = startCluster();
    const node = sim.nodes.get("demo-control-plane-2");
    assert.ok(node);
    armFault(sim, { kind: "etcd-learner", node: node.name });
    const { talos } = ports;
    assert.equal((await settle(talos.etcdStatus(node.address))).isLearner, true);
    const refused = { kind: "other", message: /etcdserver: rpc not supported for learner$/ };
    await assert.rejects(settle(talos.etcdMembers(node.address)), refused);
    await assert.rejects(settle(talos.etcdAlarms(node.address)), refused);
    const listed = await settle(talos.etcdMembers(address));
    assert.equal(listed.filter(({ isLearner }) => isLearner).length, 1);
  });

  it("names endpoints beside a node, and all where there is none", async () => {
    const three = startCluster();
    assert.deepEqual(await three.settle(three.ports.talos.endpointsBeside(address)), [
      "10.5.0.3",
      "10.5.0.4",
    ]);
    const one = startCluster({ controlPlanes: 1 });
    assert.deepEqual(await one.settle(one.ports.talos.endpointsBeside(address)), [address]);
  });

  it("discovers every member and hands out a kubeconfig", async () => {
    const { ports, settle } = startCluster();
    const members = await settle(ports.talos.members());
    assert.deepEqual(
      members.map(({ role }) => role),
      ["controlplane", "controlplane", "controlplane", "worker", "worker"],
    );
    assert.match(await settle(ports.talos.kubeconfig()), /https:\/\/10\.5\.0\.2:6443/);
    ports.talos.close();
  });
});

describe("talosInspectionPort", () => {
  it("reads partitions by name or address", async () => {
    const { ports, settle, sim } = startCluster();
    const [node] = sim.nodes.values();
    assert.ok(node);
    const volumes = await settle(ports.talosInspection.volumes(node.address));
    assert.deepEqual(
      volumes.map(({ label }) => label),
      ["EFI", "META", "STATE", "EPHEMERAL"],
    );
    assert.deepEqual(await settle(ports.talosInspection.volumes(node.name)), volumes);
  });

  it("tells of a staged configuration until a later one is applied", async () => {
    const { ports, settle, sim } = startCluster();
    const [node] = sim.nodes.values();
    assert.ok(node);
    for (const [mode, expected] of [
      ["staged", true],
      ["no-reboot", false],
    ] as const) {
      applyConfiguration(sim, node, {
        yaml: `${node.machineConfig}# ${mode}\n`,
        mode,
        dryRun: false,
      });
      const told: boolean = await settle(ports.talosInspection.isConfigurationStaged(node.address));
      assert.equal(told, expected);
    }
  });

  it("gives the manifests of what runs", async () => {
    const { ports, settle, sim } = startCluster();
    const manifests = await settle(ports.talosInspection.manifests());
    const names = manifests.map(({ kind, name }) => `${kind} ${name}`);
    for (const name of ["DaemonSet kube-proxy", "DaemonSet kube-flannel", "Deployment coredns"])
      assert.ok(names.includes(name), name);
    for (const { object, kind, namespace, name } of manifests) {
      const live = sim.kubernetes.get(kind, namespace, name);
      assert.deepEqual(live?.spec, object.spec, name);
    }
  });

  it("says that no node answers", async () => {
    const { ports, settle, sim } = startCluster();
    const worker = [...sim.nodes.values()].at(-1);
    assert.ok(worker);
    worker.isUp = false;
    await assert.rejects(settle(ports.talosInspection.volumes(worker.address)), {
      kind: "unreachable",
    });
    for (const node of sim.nodes.values()) node.isUp = false;
    await assert.rejects(settle(ports.talosInspection.manifests()), { kind: "unreachable" });
  });
});
