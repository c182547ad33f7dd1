import assert from "node:assert/strict";
import fc from "fast-check";
import {
  extensionName,
  extensionsWithout,
  formatImageReference,
  formatInstallerName,
  installerContents,
  installerNameIn,
  isSchematicId,
  parseImageReference,
  parseInstallerName,
  parseInstallerPath,
  runsImage,
  schematicIn,
} from "../../../../provider/model/images";
import { rowsOf } from "../../../support/rows-of";
import { vanillaSchematicId } from "../../../support/snapshot-builder";

const digest = `sha256:${"ab".repeat(32)}`;

describe("parseImageReference", () => {
  // The first component is a registry only if it looks like a host. A dash means undefined.
  const rows = rowsOf(`
    registry.local:5000/kube-apiserver:v1.34.1 | registry.local:5000 kube-apiserver v1.34.1 -
    registry.local:5000/kube-apiserver     | registry.local:5000 kube-apiserver - -
    registry.k8s.io/kube-proxy:v1.35.0@DIGEST | registry.k8s.io kube-proxy v1.35.0 DIGEST
    siderolabs/installer:v1.13.0           | - siderolabs/installer v1.13.0 -
    localhost/installer:v1.13.0            | localhost installer v1.13.0 -
    [fd00::1]:5000/installer               | [fd00::1]:5000 installer - -
                                           | none
    https://factory.talos.dev/installer    | none
    Installer:v1                           | none
    a b                                    | none
    installer:                             | none
    installer:v1:v2                        | none
    installer@sha256:short                 | none
    installer@DIGEST@DIGEST                | none
    /installer                             | none
  `);
  for (const [text = "", expected = ""] of rows) {
    it(`finds ${expected} in "${text}"`, () => {
      const found = parseImageReference(text.replaceAll("DIGEST", digest));
      const { registry, repository, tag, digest: hash } = found ?? {};
      const parts = [registry, repository, tag, hash].map((part) => part ?? "-").join(" ");
      assert.equal(found === undefined ? "none" : parts, expected.replace("DIGEST", digest));
    });
  }

  it("never throws", () => {
    fc.assert(
      fc.property(fc.string(), (text) => {
        parseImageReference(text);
      }),
    );
  });

  it("round-trips with formatImageReference", () => {
    const part = fc.stringMatching(/^[a-z0-9]{1,8}$/);
    const references = fc.record({
      registry: fc.option(fc.constantFrom("ghcr.io", "registry.local:5000", "localhost"), {
        nil: undefined,
      }),
      repository: fc.array(part, { minLength: 1, maxLength: 3 }).map((parts) => parts.join("/")),
      tag: fc.option(fc.constantFrom("v1.13.0", "latest"), { nil: undefined }),
      digest: fc.option(fc.constant(digest), { nil: undefined }),
    });
    fc.assert(
      fc.property(references, (reference) => {
        fc.pre(!/^localhost(?:\/|$)/.test(reference.repository));
        assert.deepEqual(parseImageReference(formatImageReference(reference)), { ...reference });
      }),
    );
  });
});

describe("extensionName", () => {
  // What a node reports and what a factory lists: image-factory internal/profile/profile.go, ExtensionNameAlias.
  const aliases = rowsOf(`
    iscsi-tools              | siderolabs/iscsi-tools
    gasket                   | siderolabs/gasket-driver
    talos-vmtoolsd           | siderolabs/vmtoolsd-guest-agent
    nvidia-container-toolkit | siderolabs/nvidia-container-toolkit-lts
    nvidia-fabricmanager     | siderolabs/nvidia-fabric-manager-lts
    nvidia-container-toolkit-production | siderolabs/nvidia-container-toolkit-new-feature
    i915-ucode               | siderolabs/i915
  `);
  it("is the same for the name that a node reports and the one that a factory lists", () => {
    for (const [reported = "", listed = ""] of aliases)
      assert.equal(extensionName(reported), extensionName(listed), reported);
    assert.notEqual(extensionName("i915"), extensionName("amdgpu"));
  });
});

describe("extensionsWithout", () => {
  it("returns the missing extensions as written", () => {
    assert.deepEqual(extensionsWithout(["a/zfs", "gvisor"], ["siderolabs/gvisor"]), ["a/zfs"]);
    assert.deepEqual(extensionsWithout([], ["gvisor"]), []);
  });

  it("accepts the replacement of an extension, but only for that driver branch", () => {
    const replaced = [{ name: "nonfree-lts", replacement: "open-lts", since: "1.15.0" }];
    const names = ["siderolabs/nonfree-lts", "nonfree-production"];
    assert.deepEqual(extensionsWithout(names, ["open-lts"], replaced), ["nonfree-production"]);
    assert.deepEqual(extensionsWithout(names, ["open-lts"]), names);
  });

  it("handles the names of inherited properties", () => {
    assert.equal(extensionName("constructor"), "constructor");
    assert.equal(extensionName("a/__proto__"), "__proto__");
  });
});

describe("isSchematicId", () => {
  it("distinguishes a SHA-256 from a name", () => {
    assert.ok(isSchematicId(vanillaSchematicId));
    for (const text of ["installer", vanillaSchematicId.slice(1), `${vanillaSchematicId}0`, ""]) {
      assert.ok(!isSchematicId(text), text);
    }
  });
});

describe("parseInstallerPath", () => {
  it("takes the schematic from the end, and leaves the path of other images as it is", () => {
    const repository = `a/b/installer/${vanillaSchematicId}`;
    const parts = ["a", "b", "installer"];
    assert.deepEqual(parseInstallerPath({ repository }), { parts, schematic: vanillaSchematicId });
    assert.deepEqual(parseInstallerPath({ repository: "siderolabs/installer" }), {
      parts: ["siderolabs", "installer"],
      schematic: undefined,
    });
  });
});

describe("schematicIn", () => {
  it("finds the id in every form of the factory's references, and nowhere else", () => {
    for (const [image, expected] of [
      [`factory.example:5000/installer/${vanillaSchematicId}:v1.13.0`, vanillaSchematicId],
      [`factory.example:5000/metal-installer/${vanillaSchematicId}:v1.13.0`, vanillaSchematicId],
      [`factory.example/aws-installer-secureboot/${vanillaSchematicId}`, vanillaSchematicId],
      [`factory.talos.dev/installer/${vanillaSchematicId}:v1.13.0@${digest}`, vanillaSchematicId],
      [`ghcr.io/siderolabs/installer:v1.13.0@${digest}`, undefined],
      ["", undefined],
      ["a b", undefined],
      [`/${vanillaSchematicId}@`, undefined],
    ] as const)
      assert.equal(schematicIn(image), expected, image);
  });
});

const names = [
  ["installer", { platform: undefined, secureBoot: false }],
  ["installer-secureboot", { platform: undefined, secureBoot: true }],
  ["metal-installer", { platform: "metal", secureBoot: false }],
  ["digital-ocean-installer-secureboot", { platform: "digital-ocean", secureBoot: true }],
] as const;

describe("the name of an installer", () => {
  for (const [text, name] of names) {
    it(`${text} round-trips`, () => {
      assert.deepEqual(parseInstallerName(text), name);
      assert.equal(formatInstallerName(name), text);
    });
  }

  it("is undefined for a mirror's custom name", () => {
    for (const text of ["talos", "installer-old", "metalinstaller", ""]) {
      assert.equal(parseInstallerName(text), undefined, text);
    }
  });
});

describe("installerNameIn", () => {
  const nameIn = (image: string) => {
    const reference = parseImageReference(image);
    return reference && installerNameIn(reference);
  };

  it("reads the component before the schematic, also behind a proxy", () => {
    const image = `proxy.example/factory/aws-installer/${vanillaSchematicId}:v1.13.0`;
    assert.deepEqual(nameIn(image), { platform: "aws", secureBoot: false });
  });

  it("is undefined for an image that does not come from a factory", () => {
    for (const image of ["ghcr.io/siderolabs/installer:v1.13.0", `a.example/${vanillaSchematicId}`])
      assert.equal(nameIn(image), undefined);
  });
});

const schematic = "ab".repeat(32);

describe("installerContents", () => {
  // Vendors add a suffix to versions, and mirrors a path to images. A dash means undefined.
  const rows = rowsOf(`
    factory.talos.dev/metal-installer/ID:v1.13.0 | 1.13.0 ID
    mirror.local:5000/factory/metal-installer/ID:v1.13.0 | 1.13.0 ID
    factory.talos.dev/metal-installer/ID:v1.13.0@DIGEST | 1.13.0 ID
    registry.local/installer:v1.13.0-rk3588 | 1.13.0 -
    registry.local/installer:1.13.0      | 1.13.0 -
    registry.local/installer:v1.14.0-rc.1 | 1.14.0-rc.1 -
    registry.local/installer             | - -
    registry.local/installer:latest      | - -
    ::                                   | - -
                                         | - -
  `);
  for (const [image = "", expected = ""] of rows) {
    it(`are ${expected} in "${image}"`, () => {
      const contents = installerContents(image.replace("ID", schematic).replace("DIGEST", digest));
      const { version = "-", schematic: id = "-" } = contents;
      assert.equal(`${version} ${id}`, expected.replace("ID", schematic));
    });
  }
});

describe("runsImage", () => {
  const node = { talosVersion: "1.13.0", schematic: { id: schematic, factory: undefined } };

  it("compares the version, and the schematic where the image names one", () => {
    assert.ok(runsImage(node, `factory.talos.dev/metal-installer/${schematic}:v1.13.0`));
    assert.ok(runsImage(node, "ghcr.io/siderolabs/installer:v1.13.0"));
    assert.ok(!runsImage(node, `factory.talos.dev/metal-installer/${schematic}:v1.13.1`));
    assert.ok(!runsImage(node, `factory.talos.dev/metal-installer/${"cd".repeat(32)}:v1.13.0`));
    assert.ok(!runsImage(node, "registry.local/installer:latest"));
  });
});
