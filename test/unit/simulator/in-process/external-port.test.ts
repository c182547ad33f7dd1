import assert from "node:assert/strict";
import { PortError } from "../../../../provider/ports";
import type { ImageFactory } from "../../../../provider/ports/images";
import {
  imageFactoryPort,
  imageRegistryPort,
} from "../../../../simulator/in-process/external-port";
import { createLifeline } from "../../../../simulator/in-process/lifeline";
import { armFault } from "../../../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { imageOf, smallSimulated } from "../cluster/fixtures/small-world";

function start(): {
  sim: SimulatedCluster;
  factory: ImageFactory;
  play: <T>(asked: Promise<T>) => Promise<T>;
} {
  const { sim, play } = smallSimulated();
  return { sim, play, factory: imageFactoryPort(sim, createLifeline(sim)) };
}

const host = "factory.talos.dev";

describe("imageFactoryPort", () => {
  it("answers as the factory does over HTTP", async () => {
    const { sim, factory, play } = start();
    assert.ok((await play(factory.versions(host))).includes("1.13.0"));
    assert.ok((await play(factory.extensions(host, "1.13.0"))).length > 0);
    const id = await play(factory.createSchematic(host, "customization: {bootloader: grub}"));
    assert.match((await play(factory.schematic(host, id))) ?? "", /bootloader: grub/);
    assert.equal(await play(factory.schematic(host, "0".repeat(64))), undefined);
    assert.ok(sim.schematics.has(id));
  });

  it("refuses in the words of the ports", async () => {
    const { factory, play } = start();
    const kindOf = async (asked: Promise<unknown>): Promise<unknown> =>
      play(asked).catch((error: unknown) => (error instanceof PortError ? error.kind : error));
    assert.equal(await kindOf(factory.extensions(host, "1.99.0")), "not-found");
    assert.equal(await kindOf(factory.createSchematic(host, "a: 1")), "other");
    assert.equal(await kindOf(factory.versions("factory.example.org")), "unreachable");
  });

  it("cannot be reached while that fault is armed", async () => {
    const { sim, factory, play } = start();
    const clear = armFault(sim, { kind: "factory-unreachable" });
    await assert.rejects(play(factory.versions(host)), /cannot be reached/);
    clear();
    assert.ok((await play(factory.versions(host))).length > 0);
  });
});

describe("imageRegistryPort", () => {
  it("tells which images are there", async () => {
    const { sim, play } = smallSimulated();
    const registry = imageRegistryPort(sim, createLifeline(sim));
    const exists = (image: string): Promise<boolean> => play(registry.exists(image));
    assert.equal(await exists(imageOf(sim, "1.13.0")), true);
    assert.equal(await exists(imageOf(sim, "1.13.99")), false);
    assert.equal(await exists("registry.k8s.io/kube-apiserver:v1.35.1"), true);
    assert.equal(await exists("ghcr.io/siderolabs/installer:v1.14.0"), false);
    assert.equal(await exists("ghcr.io/siderolabs/installer"), false);
    armFault(sim, { kind: "image-missing", reference: imageOf(sim, "1.13.0") });
    assert.equal(await exists(imageOf(sim, "1.13.0")), false);
  });

  it("cannot be reached while that fault is armed", async () => {
    const { sim, play } = smallSimulated();
    const registry = imageRegistryPort(sim, createLifeline(sim));
    armFault(sim, { kind: "factory-unreachable" });
    await assert.rejects(play(registry.exists(imageOf(sim, "1.13.0"))), {
      kind: "unreachable",
      message: /^factory\.talos\.dev cannot be reached/,
    });
  });
});
