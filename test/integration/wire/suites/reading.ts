import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import * as semver from "semver";
import { parse } from "yaml";
import { jsonObjects, nodeAt, titleOf, useWireCluster, type WirePair } from "../wire-cluster";

/** All commands that only read. */
export function readingSuite(pair: WirePair): void {
  describe(`${titleOf(pair)} reads`, () => {
    const cluster = useWireCluster(pair);
    const address = (): string => nodeAt(cluster().controlPlanes, 0).address;
    const nodes = () => [...cluster().simulator.sim.nodes.values()];
    const read = async (command: string, ...args: readonly string[]): Promise<string> =>
      (await cluster().succeeds(command, ...args, "-n", address())).stdout;

    it("version of every node", async () => {
      const all = nodes().map((node) => node.address);
      const { stdout } = await cluster().succeeds(`version -n ${all.join(",")}`);
      const tags = stdout.match(new RegExp(`Tag: +v${pair.talos.replaceAll(".", "\\.")}`, "g"));
      // The client's own version appears once more if it is the same.
      assert.equal(tags?.length, 5 + (pair.client === pair.talos ? 1 : 0), stdout);
    });

    it("version --json with the platform", async () => {
      interface Version {
        readonly version: { readonly tag: string };
        readonly platform: { readonly name: string };
      }
      const [printed] = jsonObjects<Version>(await read("version --json"));
      assert.deepEqual([printed?.version.tag, printed?.platform.name], [`v${pair.talos}`, "metal"]);
    });

    it("get members", async () => {
      interface Member {
        readonly hostname: string;
        readonly machineType: string;
        readonly operatingSystem: string;
      }
      const members = await cluster().get<Member>("members", address());
      assert.deepEqual(
        members.map(({ spec }) => [spec.hostname, spec.machineType, spec.operatingSystem]),
        nodes().map(({ name, role }) => [name, role, `Talos (v${pair.talos})`]),
      );
    });

    it("get machineconfig as a complete document", async () => {
      const [config] = await cluster().get("machineconfig v1alpha1", address());
      // Always a text here, although only nodes from 1.12 on send it as one (run: talosctl 1.9.5 to 1.13.0).
      const { machine } = parse(String(config?.spec)) as {
        machine: { type: string; kubelet: { image: string } };
      };
      const kubelet = `ghcr.io/siderolabs/kubelet:v${pair.kubernetes.from}`;
      assert.deepEqual([machine.type, machine.kubelet.image], ["controlplane", kubelet]);
    });

    it("get extensions with the virtual one of the schematic", async () => {
      interface Extension {
        readonly metadata: { readonly name: string; readonly version: string };
      }
      const extensions = await cluster().get<Extension>("extensions", address());
      const schematic = extensions.find(({ spec }) => spec.metadata.name === "schematic");
      assert.equal(schematic?.spec.metadata.version, cluster().simulator.sim.options.schematic?.id);
      assert.equal(extensions.length, 3);
    });

    it("get services", async () => {
      const services = await cluster().get("services", address());
      const etcd = services.find(({ metadata }) => metadata.id === "etcd");
      assert.deepEqual(etcd?.spec, { running: true, healthy: true, unknown: false });
    });

    // Up to 1.10 the client requests mounts, which the simulator does not serve (v1.10.0 pkg/cluster/check/nodes.go).
    for (const isServer of semver.gte(pair.client, "1.11.0") ? [true, false] : [true])
      it(`health with --server=${isServer}`, async () => {
        const command = `health --server=${isServer} --wait-timeout 200s -n ${address()}`;
        const { stderr } = await cluster().succeeds(command);
        assert.match(stderr, /waiting for all k8s nodes to report schedulable: OK/);
      });

    it("etcd members, status and alarms", async () => {
      const members = await read("etcd members");
      for (const { id } of cluster().simulator.sim.etcd.members)
        assert.ok(members.includes(id.toString(16).padStart(16, "0")), members);
      const addresses = cluster().controlPlanes.map((node) => node.address);
      const status = await cluster().succeeds(`etcd status -n ${addresses.join(",")}`);
      assert.equal(status.stdout.trim().split("\n").length, 1 + 3);
      assert.equal(await read("etcd alarm list"), "");
    });

    it("an etcd snapshot with a valid checksum", async () => {
      const path = join(cluster().scratch, "etcd.db");
      const stdout = await read("etcd snapshot", path);
      assert.match(stdout, /snapshot info: hash [0-9a-f]{8}, revision \d+, total keys \d+/);
      const file = await readFile(path);
      const hash = createHash("sha256").update(file.subarray(0, -32)).digest();
      assert.deepEqual(file.subarray(-32), hash);
    });

    it("the kubeconfig", async () => {
      const path = join(cluster().scratch, "kubeconfig");
      await read("kubeconfig --merge=false --force", path);
      assert.equal(await readFile(path, "utf8"), cluster().simulator.kubeconfig);
    });

    it("services and one service", async () => {
      assert.match(await read("service"), /kubelet +Running +OK/);
      assert.match(await read("service etcd"), /ID +etcd/);
    });
  });
}
