import assert from "node:assert/strict";
import {
  readVolumeClients,
  type VolumeClients,
} from "../../../../provider/disruption/volume-servers";
import type { Fields } from "../../../../provider/model/fields";
import { PortError } from "../../../../provider/ports";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { buildPodFacts } from "../run/pods";

const server = buildPodFacts({ uid: "server", labels: { app: "files" } });
const client = buildPodFacts({ uid: "client", mountedClaims: ["data"] });
const service = {
  metadata: { namespace: "default", name: "files" },
  spec: { selector: { app: "files" }, clusterIPs: ["10.96.0.7", "fd00::7"] },
  status: { loadBalancer: { ingress: [{ ip: "192.0.2.7" }] } },
};
const external = {
  metadata: { namespace: "default", name: "nas" },
  spec: { clusterIP: "10.96.0.8" },
};

function read(spec: object, pods: readonly PodFacts[]): Promise<VolumeClients> {
  const objects: Readonly<Record<string, readonly Fields[]>> = {
    Service: [service, external],
    PersistentVolumeClaim: [{ spec: { volumeName: "data" } }],
    PersistentVolume: [{ spec }],
  };
  return readVolumeClients({ objects: ({ kind }) => Promise.resolve(objects[kind]) }, pods);
}

describe("readVolumeClients", () => {
  const nfs = (host: string): object => ({ nfs: { server: host } });
  for (const [volume, isServed] of [
    [nfs("10.96.0.7"), true],
    [nfs("[fd00::7]"), true],
    [nfs("192.0.2.7"), true],
    [nfs("files.default"), true],
    [nfs("files-0.files.default.svc.cluster.local"), true],
    [{ csi: { volumeAttributes: { server: "files.default.svc" } } }, true],
    [{ csi: { volumeAttributes: { source: "//files.default.svc.cluster.local/share" } } }, true],
    [{ iscsi: { targetPortal: "10.96.0.7:3260" } }, true],
    [nfs("10.96.0.70"), false],
    [nfs("10.96.0.8"), false],
    [nfs("profiles.default.svc"), false],
    [nfs("files.default.example.org"), false],
    [{ hostPath: {} }, false],
  ] as const)
    it(`${JSON.stringify(volume)} is served by the pod: ${isServed}`, async () => {
      const expected = isServed ? [["server", new Set(["client"])]] : [];
      assert.deepEqual([...(await read(volume, [server, client]))], expected);
    });

  it("lets one of the pods that serve each other go first", async () => {
    const pods = ["a", "b"].map((uid) => ({ ...server, uid, mountedClaims: ["data"] }));
    assert.deepEqual([...(await read(nfs("10.96.0.7"), pods))], [["a", new Set(["b"])]]);
  });

  it("finds no order without the permission to read volumes", async () => {
    const objects = (): Promise<never> =>
      Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" }));
    assert.equal((await readVolumeClients({ objects }, [server, client])).size, 0);
  });
});
