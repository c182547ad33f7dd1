import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { parse } from "yaml";
import { kubernetesApi } from "../../../../provider/adapters/kubernetes/kubernetes-api";
import { hasLifecycleApi } from "../../../../provider/model/plan";
import type { KubernetesApi, TalosApi } from "../../../../provider/ports";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { readEnvironment } from "../../../../provider/adapters/system/environment";
import { parseTalosconfig } from "../../../../provider/adapters/talos/talosconfig";
import { talosApi } from "../../../../provider/adapters/talos/talos-api";
import { explainFailure } from "../../../../provider/adapters/talosctl/exec";
import { talosctl } from "../../../../provider/adapters/talosctl/talosctl";
import {
  jsonObjects,
  nodeAt,
  talosctlBinary,
  titleOf,
  useWireCluster,
  type WireCluster,
  type WirePair,
} from "../wire-cluster";

/** The adapters must read the same as the real talosctl prints. */
export function adaptersSuite(pair: WirePair): void {
  describe(`The adapters compared with ${titleOf(pair)}`, () => {
    const cluster = useWireCluster(pair);
    let opened: TalosApi | undefined;
    const api = (): TalosApi => (opened ??= openTalosApi(cluster().simulator.talosconfig));

    after(() => opened?.close());

    talosReads(cluster, api);
    talosRefusals(cluster, api);
    kubernetesCalls(cluster, api);
    commands(pair, cluster, api);
  });
}

function openTalosApi(text: string): TalosApi {
  const parsed = parseTalosconfig(text, { now: Date.now() });
  assert.equal(parsed.kind, "access");
  return talosApi(parsed.access, { clock: systemClock, callTimeoutMs: 60_000 });
}

function talosReads(cluster: () => WireCluster, api: () => TalosApi): void {
  const first = () => nodeAt(cluster().controlPlanes, 0);

  it("read the same members", async () => {
    interface Member {
      readonly addresses: readonly string[];
      readonly machineType: string;
    }
    const members = await cluster().get<Member>("members", first().address);
    assert.deepEqual(
      await api().members(),
      members.map(({ metadata, spec }) => ({
        name: metadata.id,
        addresses: spec.addresses,
        role: spec.machineType,
        nodeId: (spec as { nodeId?: string }).nodeId,
      })),
    );
    assert.equal(members.length, 5);
  });

  it("read the same version and platform of every node", async () => {
    for (const { address } of cluster().simulator.sim.nodes.values()) {
      const { stdout } = await cluster().succeeds(`version --json -n ${address}`);
      const [printed] = jsonObjects<{ version: { tag: string }; platform: object }>(stdout);
      const { talosVersion, platform, mode } = await api().version(address);
      assert.deepEqual({ name: platform, mode }, printed?.platform);
      assert.equal(`v${talosVersion}`, printed?.version.tag);
    }
  });

  it("read the same machine configuration, extensions, services and stage", async () => {
    const node = first().address;
    const [configuration] = await cluster().get<string>("machineconfig v1alpha1", node);
    assert.deepEqual(
      parse(await api().machineConfiguration(node)),
      parse(configuration?.spec ?? ""),
    );

    interface Extension {
      readonly metadata: { name: string; version: string; author: string };
    }
    const extensions = await cluster().get<Extension>("extensions", node);
    assert.deepEqual(
      await api().extensions(node),
      extensions.map(({ spec: { metadata } }) => {
        const { name, version, author } = metadata;
        return { name, version, author };
      }),
    );

    interface Service {
      readonly running: boolean;
      readonly healthy: boolean;
    }
    const services = await cluster().get<Service>("services", node);
    assert.deepEqual(
      byId(
        (await api().services(node)).map(({ id, running, healthy }) => ({ id, running, healthy })),
      ),
      byId(
        services.map(({ metadata, spec }) => ({
          id: String(metadata.id),
          running: spec.running,
          healthy: spec.healthy,
        })),
      ),
    );

    interface Status {
      readonly stage: string;
      readonly status: { readonly ready: boolean };
    }
    const [status] = await cluster().get<Status>("machinestatus", node);
    const { stage, ready } = await api().machineStatus(node);
    assert.deepEqual([stage, ready], [status?.spec.stage, status?.spec.status.ready]);
  });

  it("read the same images", async () => {
    const { address, running } = nodeAt(cluster().workers, 0);
    const image = running.image.replace(/:v[^:]+$/, `:v${running.talosVersion}`);
    const namespace = ["--namespace", "system", "-n", address] as const;
    await cluster().succeeds(`image pull ${image}`, ...namespace);
    const { stdout } = await cluster().succeeds("image list", ...namespace);
    const rows = stdout.trim().split("\n").slice(1);
    const names = rows.map((row) => row.trim().split(/\s+/)[1]);
    assert.deepEqual(await api().systemImages(address), names);
    assert.ok(names.includes(image), stdout);
  });

  it("read the same containers and logs", async () => {
    const { address } = nodeAt(cluster().controlPlanes, 0);
    const { stdout } = await cluster().succeeds("containers -k", "-n", address);
    const containers = await api().containers(address);
    // The static pods and kube-proxy.
    assert.equal(containers.length, 4);
    for (const { id, image, state } of containers) {
      assert.match(stdout, new RegExp(`${id} +${image} .*CONTAINER_${state.toUpperCase()}`));
      const log = await cluster().succeeds(`logs -k ${id}`, "-n", address);
      const text = await api().containerLog(address, id);
      assert.ok(text !== "" && log.stdout.includes(text.trim()), log.stdout);
    }
  });

  it("read the same kernel log and service log", async () => {
    const { address } = nodeAt(cluster().controlPlanes, 0);
    for (const [command, text] of [
      ["dmesg", await api().kernelLog(address)],
      ["logs etcd", await api().serviceLog(address, "etcd")],
    ] as const) {
      const { stdout } = await cluster().succeeds(command, "-n", address);
      assert.ok(text !== "" && stdout.includes(text.trim()), stdout);
    }
  });

  it("read the same name, UUID and security state", async () => {
    const node = nodeAt(cluster().workers, 0).address;
    const [name] = await cluster().get<{ nodename: string }>("nodename", node);
    assert.equal(await api().nodename(node), name?.spec.nodename);
    const [system] = await cluster().get<{ uuid: string }>("systeminformation", node);
    assert.equal(await api().systemUuid(node), system?.spec.uuid);
    interface Security {
      readonly secureBoot: boolean;
      readonly bootedWithUKI?: boolean;
    }
    const [security] = await cluster().get<Security>("securitystate", node);
    assert.deepEqual(await api().securityState(node), {
      secureBoot: security?.spec.secureBoot,
      bootedWithUki: security?.spec.bootedWithUKI ?? false,
      bootedSigned: false,
    });
    assert.deepEqual(await api().diagnostics(node), []);
  });

  it("read the boot id that a node has", async () => {
    const node = first();
    const { stdout } = await cluster().succeeds(
      `read /proc/sys/kernel/random/boot_id -n ${node.address}`,
    );
    assert.equal(await api().bootId(node.address), stdout.trim());
    assert.notEqual(stdout.trim(), "");
  });

  it("read the same etcd members and status", async () => {
    const node = first().address;
    const members = await cluster().succeeds(`etcd members -n ${node}`);
    const status = await cluster().succeeds(`etcd status -n ${node}`);
    const read = await api().etcdMembers(node);
    assert.equal(read.length, 3);
    for (const { id, name, peerUrls } of read) {
      const row = members.stdout.split("\n").find((line) => line.includes(` ${id} `)) ?? "";
      assert.ok(row.includes(` ${name} `) && row.includes(peerUrls.join(",")), members.stdout);
    }
    const { memberId, leaderId, raftTerm, isLearner } = await api().etcdStatus(node);
    const row = status.stdout.split("\n")[1] ?? "";
    for (const text of [memberId, leaderId, String(raftTerm), String(isLearner)]) {
      assert.ok(row.includes(` ${text} `), `${text} is not in ${row}`);
    }
    assert.deepEqual(await api().etcdAlarms(node), []);
  });

  it("find the endpoints other than a given node", async () => {
    const { endpoints } = cluster().simulator;
    for (const { name, address } of cluster().controlPlanes) {
      const others = [...endpoints].filter(([node]) => node !== name);
      assert.deepEqual(
        await api().otherEndpoints(address),
        others.map(([, endpoint]) => endpoint),
      );
    }
    const worker = nodeAt(cluster().workers, 0).address;
    assert.deepEqual(await api().otherEndpoints(worker), [...endpoints.values()]);
  });
}

function byId<Item extends { readonly id: string }>(items: readonly Item[]): Item[] {
  return items.toSorted((a, b) => a.id.localeCompare(b.id));
}

function talosRefusals(cluster: () => WireCluster, api: () => TalosApi): void {
  it("report an unknown node, and etcd on a worker", async () => {
    await assert.rejects(api().version("10.99.99.99"), { kind: "unreachable" });
    await assert.rejects(api().etcdStatus(nodeAt(cluster().workers, 0).address), {
      kind: "unsupported",
    });
  });

  it("report that a reader may not read the machine configuration", async () => {
    const reader = openTalosApi(await cluster().simulator.sign({ roles: ["os:reader"] }));
    try {
      const node = nodeAt(cluster().controlPlanes, 0).address;
      await reader.version(node);
      await assert.rejects(reader.machineConfiguration(node), { kind: "not-permitted" });
    } finally {
      reader.close();
    }
  });

  it("report a certificate from an unknown CA", async () => {
    const untrusted = openTalosApi(await cluster().simulator.sign({ isByStranger: true }));
    try {
      await assert.rejects(untrusted.members(), { kind: "not-permitted" });
    } finally {
      untrusted.close();
    }
  });
}

function kubernetesCalls(cluster: () => WireCluster, api: () => TalosApi): void {
  let kubernetes: KubernetesApi;
  before(async () => {
    kubernetes = kubernetesApi(await api().kubeconfig(), { clock: systemClock });
  });

  it("extract the same kubeconfig as talosctl", async () => {
    const path = join(cluster().scratch, "kubeconfig-of-talosctl");
    const node = nodeAt(cluster().controlPlanes, 0).address;
    await cluster().succeeds("kubeconfig", path, "--merge=false", "-n", node);
    assert.deepEqual(parse(await api().kubeconfig()), parse(await readFile(path, "utf8")));
  });

  it("see the same nodes on both sides", async () => {
    const nodes = await kubernetes.nodes();
    const members = await api().members();
    assert.deepEqual(
      nodes.map(({ name, addresses, role }) => ({ name, addresses, role })).toSorted(byName),
      members.map(({ name, addresses, role }) => ({ name, addresses, role })).toSorted(byName),
    );
    for (const { name, addresses, systemUuid, ready } of nodes) {
      assert.equal(systemUuid, await api().systemUuid(addresses[0] ?? ""), name);
      assert.equal(ready, true, name);
      assert.equal(
        await api().nodeId(addresses[0] ?? ""),
        members.find((member) => member.name === name)?.nodeId,
      );
    }
    const { kubernetes: objects } = cluster().simulator.sim;
    const identity = objects.get("Namespace", undefined, "kube-system")?.metadata.uid;
    assert.equal(await kubernetes.clusterUid(), identity);
  });

  it("see the control plane's pods and the workloads", async () => {
    const pods = await kubernetes.systemPods();
    const apiServers = pods.filter(({ labels }) => labels["k8s-app"] === "kube-apiserver");
    assert.equal(apiServers.length, 3);
    assert.ok(apiServers.every(({ isMirror, ready }) => isMirror && ready));
    const proxy = await kubernetes.workload("DaemonSet", "kube-system", "kube-proxy");
    assert.deepEqual(proxy, { desired: 5, ready: 5 });
    assert.equal(await kubernetes.workload("Deployment", "kube-system", "absent"), undefined);
  });

  it("cordon a node with an annotation and restore it", async () => {
    const node = nodeAt(cluster().workers, 1).name;
    const read = async () => (await kubernetes.nodes()).find(({ name }) => name === node);
    await kubernetes.patchNode(node, {
      unschedulable: true,
      annotations: { "test/annotation": "run" },
    });
    const cordoned = await read();
    assert.equal(cordoned?.unschedulable, true);
    assert.equal(cordoned.annotations["test/annotation"], "run");
    await kubernetes.patchNode(node, {
      unschedulable: false,
      annotations: { "test/annotation": null },
    });
    const restored = await read();
    assert.equal(restored?.unschedulable, false);
    assert.equal(restored.annotations["test/annotation"], undefined);
  });

  it("annotate a node without touching its cordon", async () => {
    const node = nodeAt(cluster().workers, 1).name;
    const read = async () => (await kubernetes.nodes()).find(({ name }) => name === node);
    const before = (await read())?.unschedulable;
    await kubernetes.annotateNode(node, { "test/annotation": "run" });
    assert.equal((await read())?.annotations["test/annotation"], "run");
    assert.equal((await read())?.unschedulable, before);
    await kubernetes.annotateNode(node, { "test/annotation": null });
    assert.equal((await read())?.annotations["test/annotation"], undefined);
  });

  it("evict what a PDB allows, and report the PDB that blocks an eviction", async () => {
    const [pdb] = await kubernetes.pdbs();
    assert.ok(pdb);
    assert.deepEqual([pdb.name, pdb.pods.length, pdb.disruptionsAllowed], ["web", 3, 1]);
    const nodes = await kubernetes.nodes();
    const all = (await Promise.all(nodes.map(({ name }) => kubernetes.podsOnNode(name)))).flat();
    const covered = all.filter(({ name }) => pdb.pods.includes(name));
    const [first, second] = covered;
    assert.ok(first && second && covered.length === 3);
    // Evicts both at once. The PDB allows only one until its replacement is ready.
    const results = await Promise.all([kubernetes.evict(first), kubernetes.evict(second)]);
    const refused = results.find(({ kind }) => kind === "refused");
    assert.deepEqual(results.map(({ kind }) => kind).toSorted(), ["accepted", "refused"]);
    assert.ok(refused?.kind === "refused");
    assert.match(refused.reason, /disruption budget web needs 2 healthy pods/);
  });
}

function byName(left: { readonly name: string }, right: { readonly name: string }): number {
  return left.name.localeCompare(right.name);
}

function commands(pair: WirePair, cluster: () => WireCluster, api: () => TalosApi): void {
  const open = async (talosconfigPath: string) => {
    const binary = await talosctlBinary(pair.client);
    assert.ok("path" in binary);
    return talosctl({
      path: binary.path,
      talosconfigPath,
      context: undefined,
      environment: readEnvironment().variables,
    });
  };

  it("run talosctl version, health and etcd snapshot", async () => {
    const client = await open(cluster().simulator.talosconfigPath);
    const node = nodeAt(cluster().controlPlanes, 0).address;
    assert.equal(await client.version(), pair.client);
    const lines: string[] = [];
    const health = await client.health(node, {
      deadlineMs: 30_000,
      onLine: (line) => lines.push(line),
    });
    assert.equal(health.exitCode, 0, health.stderr);
    assert.ok(lines.some((line) => line.includes("all k8s nodes to report ready: OK")));
    const file = join(cluster().scratch, "etcd.db");
    const saved = await client.etcdSnapshot(node, file, { deadlineMs: 30_000 });
    assert.equal(saved.exitCode, 0, saved.stderr);
    assert.match(saved.stdout, new RegExp(`saved to .* \\(${statSync(file).size} bytes\\)`));
    assert.equal(statSync(file).mode & 0o777, 0o600);
  });

  it("explain talosctl's error for an image that does not exist", async () => {
    const client = await open(cluster().simulator.talosconfigPath);
    const result = await client.upgrade(
      {
        node: nodeAt(cluster().workers, 0).address,
        image: "registry.example.org/no/installer:v1.13.0",
        legacy: false,
        rebootMode: "default" as const,
        endpoints: [...cluster().simulator.endpoints.values()].slice(1),
      },
      { deadlineMs: 30_000 },
    );
    assert.notEqual(result.exitCode, 0);
    assert.match(
      explainFailure(result) ?? "",
      /has no image|is not an installer image/,
      result.stderr,
    );
  });

  if (!hasLifecycleApi(pair.talos) || !hasLifecycleApi(pair.client)) return;

  it("install from the in-memory containerd of a node with enforcing SELinux", async () => {
    const client = await open(cluster().simulator.talosconfigPath);
    const { name, address } = nodeAt(cluster().workers, 0);
    const node = cluster().simulator.sim.nodes.get(name) ?? assert.fail();
    node.isSelinuxEnforcing = true;
    assert.equal((await api().securityState(address)).isSelinuxEnforcing, true);
    const [{ image }, deadlineMs] = [node.running, 60_000];
    const pulled = await client.pullImage(address, image, { deadlineMs, namespace: "inmem" });
    assert.equal(pulled.exitCode, 0, pulled.stderr);
    assert.equal((await api().install(address, image, { deadlineMs })).kind, "refused");
    const result = await api().install(address, image, { deadlineMs, isInMemory: true });
    assert.ok(result.kind === "exited" && result.exitCode === 0, JSON.stringify(result));
  });
}
