import assert from "node:assert/strict";
import {
  emptySchematic,
  findImage,
  isFactoryRepository,
  isPublished,
  pinned,
  withoutDigest,
} from "../../../../../simulator/cluster/factory/registry";
import { talosReleases } from "../../../../../simulator/cluster/factory/releases";
import { armFault } from "../../../../../simulator/cluster/faults";
import { imageOf, smallCluster } from "../fixtures/small-cluster";

describe("isPublished", () => {
  const repository = `metal-installer/${emptySchematic}`;

  it("looks in the named registry, or in any if none is named", () => {
    const { sim } = smallCluster();
    const published = (registry: string | undefined, name: string, tag: string): boolean =>
      isPublished(sim, { registry, repository: name, tag });
    assert.equal(published("factory.talos.dev", repository, "v1.13.0"), true);
    assert.equal(published("factory.example.org", repository, "v1.13.0"), false);
    assert.equal(published(undefined, repository, "v1.13.0"), true);
    assert.equal(published(undefined, "kube-apiserver", "v1.35.1"), true);
    assert.equal(published("ghcr.io", "siderolabs/installer", "v1.13.0"), true);
    assert.equal(published("ghcr.io", "siderolabs/installer", "v1.14.0"), false);
    assert.equal(published(undefined, "siderolabs/installer", "v1.99.0"), false);
  });

  it("hides a missing image under every host of the factory", () => {
    const { sim } = smallCluster();
    const clear = armFault(sim, {
      kind: "image-missing",
      reference: `factory.talos.dev/${repository}:v1.13.0`,
    });
    const question = { registry: undefined, repository, tag: "v1.13.0" };
    assert.equal(isPublished(sim, question), false);
    clear();
    assert.equal(isPublished(sim, question), true);
  });
});

describe("isFactoryRepository", () => {
  it("recognizes factory repository names (image-factory docs/api.md)", () => {
    for (const name of [
      "installer",
      "installer-secureboot",
      "aws-installer",
      "metal-installer-secureboot",
    ])
      assert.equal(isFactoryRepository(`${name}/${emptySchematic}`), true, name);
    assert.equal(isFactoryRepository("siderolabs/installer"), false);
    assert.equal(isFactoryRepository(`mirror/metal-installer/${emptySchematic}`), false);
  });
});

describe("findImage", () => {
  const { sim } = smallCluster();
  const schematic = sim.options.schematic?.id ?? "";

  it("finds an installer with the extensions of its schematic", () => {
    const found = findImage(sim, imageOf(sim, "1.13.0"));
    assert.ok(found?.kind === "installer");
    assert.equal(found.system.talosVersion, "1.13.0");
    assert.deepEqual(found.system.extensions, sim.options.schematic?.extensions);
  });

  it("finds the empty schematic, without extensions", () => {
    const found = findImage(sim, `factory.talos.dev/metal-installer/${emptySchematic}:v1.13.0`);
    assert.ok(found?.kind === "installer");
    assert.deepEqual(found.system.extensions, []);
  });

  it("recognizes Secure Boot images by name, and accepts a digest", () => {
    const name = `factory.talos.dev/metal-installer-secureboot/${schematic}:v1.13.0`;
    const found = findImage(sim, `${name}@sha256:${"a".repeat(64)}`);
    assert.ok(found?.kind === "installer");
    assert.equal(found.secureBoot, true);
    assert.equal(found.system.image, name);
  });

  const kubernetes: [string, string][] = [
    ["registry.k8s.io/kube-apiserver:v1.35.1", "kube-apiserver"],
    ["ghcr.io/siderolabs/kubelet:v1.35.1", "kubelet"],
  ];
  for (const [reference, component] of kubernetes)
    it(`finds ${reference}`, () => {
      assert.deepEqual(findImage(sim, reference), {
        kind: "kubernetes",
        component,
        version: "1.35.1",
      });
    });

  it("finds the plain installer up to 1.13 only (v1.14.0-rc.1 hack/release.toml)", () => {
    assert.equal(findImage(sim, "ghcr.io/siderolabs/installer:v1.13.9")?.kind, "installer");
    assert.equal(findImage(sim, "ghcr.io/siderolabs/installer:v1.14.0"), undefined);
  });

  const missing = [
    ["an unknown schematic", `factory.talos.dev/metal-installer/${"0".repeat(64)}:v1.13.0`],
    ["an impossible patch", `factory.talos.dev/metal-installer/${emptySchematic}:v1.12.99`],
    ["an impossible minor", `factory.talos.dev/metal-installer/${emptySchematic}:v1.50.0`],
    ["an unknown platform", `factory.talos.dev/toaster-installer/${emptySchematic}:v1.13.0`],
    ["a foreign factory", `factory.example.org/metal-installer/${emptySchematic}:v1.13.0`],
    ["an unreleased Kubernetes version", "registry.k8s.io/kube-apiserver:v1.99.0"],
    ["an invalid reference", "installer"],
  ];
  for (const [what, reference] of missing)
    it(`does not find ${what ?? ""}`, () => {
      assert.equal(findImage(sim, reference ?? ""), undefined);
    });

  it("does not find an image while a fault hides it", () => {
    const image = imageOf(sim, "1.12.1");
    const clear = armFault(sim, { kind: "image-missing", reference: image });
    assert.equal(findImage(sim, image), undefined);
    clear();
    assert.ok(findImage(sim, image));
  });
});

describe("pinned", () => {
  it("replaces the tag with a digest, which withoutDigest removes", () => {
    const name = pinned("mirror:5000/kubelet:v1.35.1");
    assert.match(name, /^mirror:5000\/kubelet@sha256:[0-9a-f]{64}$/);
    assert.notEqual(pinned("mirror:5000/kubelet:v1.35.2"), name);
    assert.equal(withoutDigest(name), "mirror:5000/kubelet");
  });
});

describe("talosReleases", () => {
  it("are the releases whose images exist", () => {
    const { sim } = smallCluster();
    const releases = talosReleases();
    assert.equal(new Set(releases).size, releases.length);
    for (const version of releases)
      assert.equal(findImage(sim, imageOf(sim, version))?.kind, "installer", version);
    assert.ok(!releases.includes("1.13.99"));
  });
});
