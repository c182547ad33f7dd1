import assert from "node:assert/strict";
import type { CreateClusterOptions } from "../../../../../simulator/cluster/create-cluster";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import { partitionsOf, platformOf } from "../../../../../simulator/cluster/node/hardware";
import type { ClusterOptions } from "../../../../../simulator/cluster/types";
import { smallSimulated } from "../fixtures/small-world";

const mebibyte = 1024 ** 2;

function sizes(options: CreateClusterOptions): Record<string, number> {
  const { sim, worker } = smallSimulated(options);
  const partitions = partitionsOf(sim, worker(1));
  return Object.fromEntries(partitions.map((each) => [each.label, each.sizeBytes / mebibyte]));
}

// v1.9.5 and v1.10.0 internal/pkg/partition/constants.go; v1.11.0 pkg/machinery/imager/quirks/partitions.go and
// quirks.go.
describe("partitionsOf", () => {
  it("has BOOT with GRUB, twice as large from 1.11 on", () => {
    const rest = { EFI: 100, BIOS: 1, META: 1, STATE: 100, EPHEMERAL: 40_960 };
    const grub = { bootloader: "grub" } as const;
    assert.deepEqual(sizes({ ...grub, talosVersion: "1.9.5" }), { ...rest, BOOT: 1000 });
    assert.deepEqual(sizes({ ...grub, talosVersion: "1.10.0" }), { ...rest, BOOT: 1000 });
    assert.deepEqual(sizes({ ...grub, talosVersion: "1.11.0" }), { ...rest, BOOT: 2000 });
    assert.deepEqual(sizes({ ...grub, talosVersion: "1.14.1" }), { ...rest, BOOT: 2000 });
  });

  it("has one large EFI partition with systemd-boot", () => {
    const rest = { META: 1, STATE: 100, EPHEMERAL: 40_960 };
    assert.deepEqual(sizes({ talosVersion: "1.10.0" }), { ...rest, EFI: 1101 });
    assert.deepEqual(sizes({ talosVersion: "1.13.0" }), { ...rest, EFI: 2101 });
  });

  it("puts one partition behind the other", () => {
    const { sim, worker } = smallSimulated();
    const partitions = partitionsOf(sim, worker(1));
    partitions.forEach((partition, position) => {
      const before = partitions[position - 1];
      const end = before === undefined ? mebibyte : before.offsetBytes + before.sizeBytes;
      assert.deepEqual([partition.offsetBytes, partition.index], [end, position + 1]);
    });
  });

  it("stays as it was made when Talos is upgraded", () => {
    const { sim, worker } = smallSimulated({ talosVersion: "1.10.0" });
    const before = partitionsOf(sim, worker(1));
    worker(1).running = { ...worker(1).running, talosVersion: "1.12.0" };
    assert.deepEqual(partitionsOf(sim, worker(1)), before);
  });

  it("shows a planted boot partition, whichever takes the boot assets", () => {
    for (const [bootloader, label] of [
      ["grub", "BOOT"],
      ["systemd-boot", "EFI"],
    ] as const) {
      const { sim, worker } = smallSimulated({ bootloader });
      plantDefect(sim, { kind: "small-boot-partition", node: worker(1).name, sizeBytes: 7 });
      const sizeOn = (number: number) =>
        partitionsOf(sim, worker(number)).find((each) => each.label === label)?.sizeBytes;
      assert.equal(sizeOn(1), 7);
      assert.notEqual(sizeOn(2), 7);
    }
  });
});

const factory = "factory.talos.dev";

const schematic = "ab".repeat(32);

function platformWith(image: string | undefined, options: Partial<ClusterOptions> = {}): string {
  const { sim, worker } = smallSimulated({ platform: "hcloud", schematic: undefined, ...options });
  const { running } = worker(1);
  return platformOf(sim, { running: { ...running, image: image ?? running.image } });
}

describe("platformOf", () => {
  it("is that of the disk image at first", () => {
    assert.equal(platformWith(undefined), "hcloud");
  });

  it("is that of the unified kernel image after an upgrade", () => {
    assert.equal(platformWith("ghcr.io/siderolabs/installer:v1.13.0"), "metal");
    assert.equal(platformWith(`${factory}/installer/${schematic}:v1.13.0`), "metal");
    assert.equal(platformWith(`${factory}/hcloud-installer/${schematic}:v1.13.0`), "hcloud");
  });

  it("stays with GRUB and below Talos 1.10", () => {
    const image = "ghcr.io/siderolabs/installer:v1.9.6";
    assert.equal(platformWith(image, { bootloader: "grub" }), "hcloud");
    assert.equal(platformWith(image, { talosVersion: "1.9.5" }), "hcloud");
  });
});
