import assert from "node:assert/strict";
import type { Fields } from "../../../../provider/model/fields";
import { PortError } from "../../../../provider/ports";
import {
  attachedVolumes,
  undetachableVolumes,
} from "../../../../provider/storage/attached-volumes";
import { readsFrom } from "../../../support/pods";
import { buildPodFacts } from "../run/pods";

/** A cluster that serves only these kinds. */
const clusterOf = (objects: Readonly<Record<string, readonly Fields[]>>) =>
  readsFrom(({ kind }) => Promise.resolve(objects[kind]));

describe("attachedVolumes", () => {
  it("lists the volumes that are still attached to the node", async () => {
    const attachment = (
      nodeName: string,
      attached: boolean,
      persistentVolumeName: string,
    ): Fields => ({
      spec: { nodeName, source: { persistentVolumeName } },
      status: { attached },
    });
    const VolumeAttachment = [
      attachment("w-1", true, "a"),
      attachment("w-1", false, "b"),
      attachment("w-2", true, "c"),
    ];
    assert.deepEqual(await attachedVolumes(clusterOf({ VolumeAttachment }), "w-1"), ["a"]);
    assert.deepEqual(await attachedVolumes(clusterOf({}), "w-1"), []);
  });

  it("excludes the volumes of pods that stay on the node", async () => {
    const VolumeAttachment = ["kept", "scratch", "leaving"].map((persistentVolumeName) => ({
      spec: { nodeName: "w-1", source: { persistentVolumeName } },
      status: { attached: true },
    }));
    const pod = (name: string, volume: Fields, metadata: Fields = {}) => ({
      metadata: { namespace: "shop", name, ...metadata },
      spec: { volumes: [{ name: "data", ...volume }] },
    });
    const Pod = [
      pod("db", { persistentVolumeClaim: { claimName: "db" } }),
      pod("cache", { ephemeral: {} }),
      pod("web", { persistentVolumeClaim: { claimName: "web" } }, { deletionTimestamp: "now" }),
    ];
    const PersistentVolume = [
      ["kept", "db"],
      ["scratch", "cache-data"],
      ["leaving", "web"],
    ].map(([name, claim]) => ({
      metadata: { name },
      spec: { claimRef: { namespace: "shop", name: claim } },
    }));
    const cluster = clusterOf({ VolumeAttachment, Pod, PersistentVolume });
    assert.deepEqual(await attachedVolumes(cluster, "w-1"), ["leaving"]);
    const restricted: typeof cluster = {
      ...cluster,
      objects: (selection) =>
        selection.kind === "PersistentVolume"
          ? Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" }))
          : cluster.objects(selection),
    };
    const all = ["kept", "scratch", "leaving"];
    assert.deepEqual(await attachedVolumes(restricted, "w-1"), all);
  });
});

describe("a volume that does not detach", () => {
  const cluster = clusterOf({
    VolumeAttachment: [
      {
        spec: { nodeName: "w-1", source: { persistentVolumeName: "a" } },
        status: { attached: true, detachError: { message: "device is busy" } },
      },
    ],
    PersistentVolume: [{ spec: { claimRef: { namespace: "default", name: "data" } } }],
  });

  it("is quoted with its error for its node, and only for the pods that need it", async () => {
    const of = (claim: string): Promise<readonly string[]> =>
      undetachableVolumes(cluster, [buildPodFacts({ mountedClaims: [claim] })]);
    assert.match((await attachedVolumes(cluster, "w-1")).join(), /device is busy/);
    assert.match((await of("data")).join(), /device is busy/);
    assert.deepEqual(await of("other"), []);
  });
});
