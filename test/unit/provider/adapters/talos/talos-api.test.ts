import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { pack } from "tar-stream";
import { stringify } from "yaml";
import { create } from "@bufbuild/protobuf";
import { ContainerdNamespace } from "../../../../../simulator/proto/generated/common_pb";
import {
  EtcdAlarmListResponseSchema,
  EtcdStatusResponseSchema,
  ImageListResponseSchema,
  type MachineService,
  ServiceListResponseSchema,
  VersionResponseSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import type { TalosApi } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  type OpenTalosInspection,
  talosApi,
  talosInspection,
} from "../../../../../provider/adapters/talos/talos-api";
import type { CertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import { grpcCode } from "../../../../../provider/adapters/talos/port-error";
import type { TalosAccess } from "../../../../../provider/adapters/talos/talosconfig";
import {
  accessTo,
  type FakeApid,
  type FakeApidOptions,
  type Handlers,
  startApid,
  talosAuthority,
} from "./fake-apid";

describe("talos api", () => {
  const configuration = "version: v1alpha1\nmachine:\n  type: controlplane\n";

  // Namespaces, types and ids as in Talos v1.13 pkg/machinery/resources.
  const resources = {
    "cluster/Members.cluster.talos.dev/cp-1":
      "addresses: [10.5.0.2]\nhostname: cp-1\nmachineType: controlplane\n",
    "cluster/Members.cluster.talos.dev/w-1":
      "addresses: [10.5.0.9]\nhostname: w-1\nmachineType: worker\n",
    "runtime/MachineStatuses.runtime.talos.dev/machine":
      "stage: running\nstatus:\n  ready: true\n  unmetConditions: []\n",
    "runtime/ExtensionStatuses.runtime.talos.dev/0":
      "image: 0.sqsh\nmetadata:\n  name: schematic\n  version: 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba\n  author: Image Factory\n",
    "runtime/Diagnostics.runtime.talos.dev/address-overlap":
      "message: overlap\ndetails: [10.0.0.0/8]\n",
    "runtime/SecurityStates.talos.dev/securitystate":
      "secureBoot: true\npcrSigningKeyFingerprint: 0C:1E\n",
    // Differs from the firmware's UUID, which Talos can override (v1.13.0 pkg/machinery/meta/constants.go, UUIDOverride).
    "hardware/SystemInformations.hardware.talos.dev/systeminformation":
      "manufacturer: QEMU\nuuid: 7a4a8b0e-0000-4000-8000-000000000001\n",
    "10.5.0.9 config/MachineConfigs.config.talos.dev/v1alpha1": configuration,
    "config/MachineConfigs.config.talos.dev/v1alpha1": stringify(configuration),
  };

  const nodename = (name: string) => `nodename: ${name}\nhostnameVersion: "1"\n`;

  async function archiveOf(text: string): Promise<Buffer> {
    const archive = pack();
    archive.entry({ name: "kubeconfig" }, text);
    archive.finalize();
    const parts: Uint8Array[] = [];
    for await (const part of archive) parts.push(part as Uint8Array);
    return gzipSync(Buffer.concat(parts));
  }

  /** Files by path; any other does not exist. */
  function readFrom(
    files: Readonly<Record<string, string>>,
  ): Handlers<typeof MachineService>["read"] {
    return (call) => {
      const { path } = call.request;
      const content = files[path];
      if (content === undefined) {
        call.emit("error", { code: grpcCode.notFound, details: `stat ${path}: no such file` });
        return;
      }
      call.write({ bytes: Buffer.from(content) });
      call.end();
    };
  }

  const machineId = "0e8b4a7a000040008000000000000003";

  const machine: Partial<Handlers<typeof MachineService>> = {
    version: (_call, done) => {
      const version = { version: { tag: "v1.13.0" }, platform: { name: "metal", mode: "metal" } };
      done(null, create(VersionResponseSchema, { messages: [version] }));
    },
    read: readFrom({
      "/proc/sys/kernel/random/boot_id": "boot-1\n",
      "/sys/class/dmi/id/product_uuid": "7a4a8b0e-0000-4000-8000-000000000002\n",
      "/etc/machine-id": machineId,
    }),
    serviceList: (_call, done) => {
      const service = { id: "etcd", state: "Running", health: { healthy: true } };
      done(null, create(ServiceListResponseSchema, { messages: [{ services: [service] }] }));
    },
    etcdStatus: (_call, done) => {
      const memberStatus = { memberId: 1n, leader: 2n, raftTerm: 3n, dbSize: 5n };
      done(null, create(EtcdStatusResponseSchema, { messages: [{ memberStatus }] }));
    },
    etcdAlarmList: (_call, done) => {
      const alarm = { memberAlarms: [{ memberId: 1n, alarm: 1 }] };
      done(null, create(EtcdAlarmListResponseSchema, { messages: [alarm] }));
    },
    imageList: (call) => {
      const isOfSystem = call.request.namespace === ContainerdNamespace.NS_SYSTEM;
      for (const name of isOfSystem ? ["a.test/installer:v1", "sha256:0a"] : []) {
        call.write(create(ImageListResponseSchema, { name }));
      }
      call.end();
    },
    kubeconfig: (call) => {
      void archiveOf("apiVersion: v1\nkind: Config\n").then((bytes) => {
        call.write({ bytes });
        call.end();
      });
    },
  };

  describe("talosApi", () => {
    let authority: CertificateAuthority;
    let first: FakeApid;
    let second: FakeApid;
    let api: TalosApi;

    before(async () => {
      authority = await talosAuthority();
      const at = (name: string) =>
        startApid({
          authority,
          machine,
          resources: {
            ...resources,
            "k8s/Nodenames.kubernetes.talos.dev/nodename": nodename(name),
            "10.5.0.2 k8s/Nodenames.kubernetes.talos.dev/nodename": nodename("cp-1"),
            "10.5.0.3 k8s/Nodenames.kubernetes.talos.dev/nodename": nodename("cp-2"),
          },
        });
      first = await at("cp-1");
      second = await at("cp-2");
      const access = await accessTo(authority, [first.endpoint, second.endpoint]);
      api = talosApi(access, { clock: systemClock });
    });
    after(() => {
      api.close();
      first.stop();
      second.stop();
    });

    it("reads members from any endpoint", async () => {
      assert.deepEqual(await api.members(), [
        { name: "cp-1", addresses: ["10.5.0.2"], role: "controlplane" },
        { name: "w-1", addresses: ["10.5.0.9"], role: "worker" },
      ]);
    });

    it("reads a machine", async () => {
      assert.equal((await api.version("10.5.0.2")).talosVersion, "1.13.0");
      assert.equal(await api.bootId("10.5.0.2"), "boot-1");
      assert.deepEqual(await api.services("10.5.0.2"), [
        {
          id: "etcd",
          state: "Running",
          running: true,
          healthy: true,
          lastEvent: "",
          lastEventAt: undefined,
        },
      ]);
      assert.equal((await api.machineStatus("10.5.0.2")).stage, "running");
      assert.equal(await api.nodename("10.5.0.3"), "cp-2");
      assert.equal(await api.systemUuid("10.5.0.2"), "7a4a8b0e-0000-4000-8000-000000000002");
      assert.deepEqual(await api.diagnostics("10.5.0.2"), ["overlap: 10.0.0.0/8"]);
      assert.deepEqual(await api.systemImages("10.5.0.2"), ["a.test/installer:v1", "sha256:0a"]);
      assert.deepEqual(await api.securityState("10.5.0.2"), {
        secureBoot: true,
        bootedWithUki: true,
        bootedSigned: true,
      });
      assert.deepEqual(
        (await api.extensions("10.5.0.2")).map(({ name }) => name),
        ["schematic"],
      );
    });

    it("reads the machine configuration of old and new nodes alike", async () => {
      assert.equal(await api.machineConfiguration("10.5.0.2"), configuration);
      assert.equal(await api.machineConfiguration("10.5.0.9"), configuration);
    });

    it("reads etcd", async () => {
      const status = await api.etcdStatus("10.5.0.2");
      assert.equal(status.leaderId, "0000000000000002");
      assert.deepEqual(await api.etcdAlarms("10.5.0.2"), ["NOSPACE 0000000000000001"]);
      await assert.rejects(api.etcdMembers("10.5.0.2"), { kind: "unsupported" });
    });

    it("unpacks the kubeconfig", async () => {
      assert.equal(await api.kubeconfig(), "apiVersion: v1\nkind: Config\n");
    });

    it("finds the endpoints of other nodes", async () => {
      assert.deepEqual(await api.otherEndpoints("10.5.0.2"), [second.endpoint.text]);
      assert.deepEqual(await api.otherEndpoints("10.5.0.3"), [first.endpoint.text]);
    });

    it("caches endpoint and node names", async () => {
      const before = first.calls.length + second.calls.length;
      await api.otherEndpoints("10.5.0.2");
      assert.equal(first.calls.length + second.calls.length, before);
    });
  });

  describe("talosApi with an older or broken node", () => {
    async function withApi(
      options: Omit<FakeApidOptions, "authority">,
      work: (api: TalosApi, apid: FakeApid) => Promise<void>,
    ): Promise<void> {
      const authority = await talosAuthority();
      const apid = await startApid({ authority, ...options });
      const api = talosApi(await accessTo(authority, [apid.endpoint]), { clock: systemClock });
      await work(api, apid).finally(() => {
        api.close();
        apid.stop();
      });
    }

    it("defaults missing facts and reports unreadable ones", () => {
      const resources = { "runtime/MachineStatuses.runtime.talos.dev/machine": "stage: [broken" };
      return withApi({ machine: { read: readFrom({}) }, resources }, async (api, apid) => {
        assert.equal(await api.systemUuid("n"), "");
        const state = { secureBoot: false, bootedWithUki: false, bootedSigned: false };
        assert.deepEqual(await api.securityState("n"), state);
        assert.deepEqual(await api.extensions("n"), []);
        assert.equal(await api.etcdMembership("n"), undefined);
        await assert.rejects(api.nodename("n"), { kind: "not-found" });
        await assert.rejects(api.machineStatus("n"), { kind: "other", message: /not valid YAML/ });
        assert.deepEqual(await api.otherEndpoints("n"), [apid.endpoint.text]);
      });
    });

    it("reads why etcd has no data", () => {
      const resources = {
        "etcd/EtcdMembershipStatuses.etcd.talos.dev/etcd": "phase: joining\nerror: 'failed: why'",
      };
      return withApi({ machine: {}, resources }, async (api) => {
        assert.deepEqual(await api.etcdMembership("n"), { phase: "joining", error: "failed: why" });
      });
    });

    it("falls back to the machine ID without a firmware UUID, as the kubelet does", () => {
      const read = readFrom({ "/etc/machine-id": `${machineId}\n` });
      return withApi({ machine: { read } }, async (api) => {
        assert.equal(await api.systemUuid("n"), machineId);
      });
    });
  });
});

describe("talosInspection", () => {
  // Talos v1.13 pkg/machinery/resources/block/discovered_volume.go and k8s/manifest.go.
  const volumes = "runtime/DiscoveredVolumes.block.talos.dev";
  const manifests = "controlplane/Manifests.kubernetes.talos.dev";
  const resources = {
    [`${volumes}/vda`]: "dev_path: /dev/vda\ntype: disk\nsize: 10737418240\nname: gpt\n",
    [`${volumes}/vda1`]:
      "dev_path: /dev/vda1\ntype: partition\nsize: 2203058176\nname: vfat\npartition_label: EFI\n",
    [`${volumes}/vda3`]:
      "type: partition\nsize: 104857600\nlabel: STATE-of-file-system\npartition_label: STATE\n",
    [`${manifests}/11-core-dns`]:
      "- apiVersion: v1\n  kind: ServiceAccount\n  metadata:\n    name: coredns\n    namespace: kube-system\n",
    [`${manifests}/10-kube-proxy`]:
      "- apiVersion: apps/v1\n  kind: DaemonSet\n  metadata:\n    name: kube-proxy\n    namespace: kube-system\n",
  };

  let apid: FakeApid;
  let broken: FakeApid;
  let access: TalosAccess;
  let inspection: OpenTalosInspection;
  let ofBroken: OpenTalosInspection;

  before(async () => {
    const authority = await talosAuthority();
    apid = await startApid({ authority, resources });
    broken = await startApid({
      authority,
      resources: { [`${manifests}/x`]: "- {", [`${volumes}/x`]: "{" },
    });
    access = await accessTo(authority, [apid.endpoint]);
    inspection = talosInspection(access, { clock: systemClock });
    ofBroken = talosInspection(await accessTo(authority, [broken.endpoint]), {
      clock: systemClock,
    });
  });

  after(() => {
    inspection.close();
    ofBroken.close();
    apid.stop();
    broken.stop();
  });

  it("reads partitions by label and skips disks", async () => {
    assert.deepEqual(await inspection.volumes("10.5.0.9"), [
      { label: "EFI", sizeBytes: 2_203_058_176 },
      { label: "STATE", sizeBytes: 104_857_600 },
    ]);
    assert.equal(apid.calls.at(-1), "list 10.5.0.9");
  });

  it("reads the objects of all manifests from any endpoint", async () => {
    const found = await inspection.manifests();
    assert.deepEqual(
      found.map(({ kind, name }) => `${kind} ${name}`),
      ["ServiceAccount coredns", "DaemonSet kube-proxy"],
    );
    assert.equal(apid.calls.at(-1), "list");
  });

  for (const [log, loader, expected] of [
    ["[talos] removing fallback entry", "114", true],
    ["[talos] removing fallback entry", undefined, true],
    ["[talos] removing fallback entry", "208", false],
    ["[talos] boot sequence: done", "114", false],
  ] as const) {
    it(`bootedWithUpgradeTag is ${expected} for "${log}" and boot loader ${loader}`, async () => {
      const authority = await talosAuthority();
      const machine: FakeApidOptions["machine"] = {
        dmesg: (call) => {
          call.write({ bytes: Buffer.from(log) });
          call.end();
        },
        read: (call) => {
          if (loader === undefined) return void call.emit("error", { code: grpcCode.notFound });
          call.write({ bytes: Buffer.from(`${loader}\n`) });
          call.end();
        },
      };
      const node = await startApid({ authority, machine });
      const own = talosInspection(await accessTo(authority, [node.endpoint]), {
        clock: systemClock,
      });
      try {
        assert.equal(await own.bootedWithUpgradeTag("n"), expected);
      } finally {
        own.close();
        node.stop();
      }
    });
  }

  it("reads the certificate's roles without a call", () => {
    const before = apid.calls.length;
    assert.deepEqual(inspection.access().roles, ["os:admin"]);
    assert.equal(apid.calls.length, before);
  });

  it("reports unreadable specs", async () => {
    const message = /the spec of \w+\.\w+\.talos\.dev is not valid YAML/;
    await assert.rejects(ofBroken.volumes("n"), { kind: "other", message });
    await assert.rejects(ofBroken.manifests(), { kind: "other", message });
  });
});

describe("loading the Talos API", () => {
  it("does not load gRPC on import", () => {
    const module = join(__dirname, "../../../../../provider/adapters/talos/talos-api.js");
    const script = `require(${JSON.stringify(module)}); console.log(Object.keys(require.cache).some((path) => path.includes("@grpc")))`;
    assert.equal(execFileSync(process.execPath, ["-e", script]).toString().trim(), "false");
  });
});
