import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { render } from "../../../../../provider/errors/render";
import type { Node } from "../../../../../provider/model/node";
import type { Request } from "../../../../../provider/model/request";
import {
  formatImageReference,
  parseImageReference,
  vanillaSchematic,
} from "../../../../../provider/model/images";
import {
  installerImage,
  retag,
  tagProblem,
} from "../../../../../provider/plan/images/installer-image";
import { buildRequest, allowing } from "../../../../support/request-builder";
import { rowsOf } from "../../../../support/rows-of";
import { buildNode } from "../../../../support/snapshot-builder";
import { assertLike } from "../../../../support/assert-like";

const own = "ab".repeat(32);
const other = "cd".repeat(32);
const digest = `sha256:${"ef".repeat(32)}`;
const ids: Readonly<Record<string, string>> = {
  OWN: own,
  OTHER: other,
  VANILLA: vanillaSchematic,
  DIGEST: digest,
};

interface Case {
  readonly node?: Partial<Node>;
  readonly image?: string | undefined;
  readonly request?: Partial<Request>;
  readonly to?: string;
}

/** The image, or the code of the refusal. */
function imageOf({ node = {}, image, request = {}, to = "1.13.0" }: Case): string {
  const install = { image, extraKernelArgs: [], grubUseUkiCmdline: false };
  const chosen = installerImage(
    buildNode({ role: "worker", number: 1 }, { install, ...node }),
    buildRequest(request),
    to,
  );
  return typeof chosen === "string" ? chosen : chosen.code;
}

const factoryNode: Partial<Node> = { schematic: { id: own, factory: "factory.talos.dev" } };

/** Table keywords that set node or request fields. Any other word is the platform. */
const facts: Readonly<Record<string, Partial<Node>>> = {
  plain: { schematic: undefined },
  "other-schematic": { schematic: { id: other, factory: "factory.talos.dev" } },
  "factory.local:8443": { schematic: { id: own, factory: "factory.local:8443" } },
  "no-factory": { schematic: { id: own, factory: undefined } },
  "secure-boot": { secureBoot: true },
  "booted-signed": { bootedSigned: true },
  grub: { bootedWithUki: false },
  "image-arguments": {
    install: { image: undefined, extraKernelArgs: [], grubUseUkiCmdline: true },
  },
  extensions: { extensions: [{ name: "iscsi-tools", version: "v0.2.0" }] },
};
const requests: Readonly<Record<string, Partial<Request>>> = {
  OTHER: { schematicId: other },
  "factory.new": { factory: "factory.new" },
};

// The image in the machine configuration, the node, the request, the version, and the image that the node gets.
const rows = rowsOf(`
  keeps registry and name of its own image | factory.talos.dev/metal-installer/OWN:v1.12.0 | | | | factory.talos.dev/metal-installer/OWN:v1.13.0
  keeps a mirror, drops the old digest | registry.local:5000/mirror/talos/metal-installer/OWN:v1.12.0@DIGEST | | | | registry.local:5000/mirror/talos/metal-installer/OWN:v1.13.0
  keeps a mirror's own name | registry.local/boot-images/OWN:v1.12.0 | | | | registry.local/boot-images/OWN:v1.13.0
  keeps the short name on metal | factory.talos.dev/installer/OWN:v1.9.5 | | | | factory.talos.dev/installer/OWN:v1.13.0
  replaces the short name elsewhere, where it would mean metal | factory.talos.dev/installer/OWN:v1.9.5 | aws | | | factory.talos.dev/aws-installer/OWN:v1.13.0
  keeps it elsewhere below 1.10, when it was not tied to a platform | factory.talos.dev/installer/OWN:v1.9.5 | aws | | 1.9.6 | factory.talos.dev/installer/OWN:v1.9.6
  uses the running platform, not the configured one | factory.local/metal-installer/OWN:v1.12.0 | nocloud | | | factory.local/nocloud-installer/OWN:v1.13.0
  keeps Secure Boot although the written image lacks it | factory.talos.dev/metal-installer/OWN:v1.12.0 | secure-boot | | | factory.talos.dev/metal-installer-secureboot/OWN:v1.13.0
  keeps a configured signed image although the firmware enforces nothing | factory.local/metal-installer-secureboot/OWN:v1.12.0 | | | | factory.local/metal-installer-secureboot/OWN:v1.13.0
  also if another schematic is configured, and on another platform | factory.local/metal-installer-secureboot/OTHER:v1.12.0 | aws | | | factory.talos.dev/aws-installer-secureboot/OWN:v1.13.0
  stays with signed images where one has booted | factory.local/metal-installer/OWN:v1.12.0 | booted-signed | | | factory.local/metal-installer-secureboot/OWN:v1.13.0
  keeps the short name of Secure Boot | factory.talos.dev/installer-secureboot/OWN:v1.12.0 | secure-boot | | | factory.talos.dev/installer-secureboot/OWN:v1.13.0
  uses factory and platform if another schematic is configured | registry.local/metal-installer/OTHER:v1.12.0 | factory.local:8443 digital-ocean | | | factory.local:8443/digital-ocean-installer/OWN:v1.13.0
  uses the public factory if nothing else is known | | no-factory | | | factory.talos.dev/metal-installer/OWN:v1.13.0
  does not treat a bare schematic path as a factory image | registry.local/OWN:v1.12.0 | | | | factory.talos.dev/metal-installer/OWN:v1.13.0
  takes another schematic from the same registry | registry.local/mirror/metal-installer/OWN:v1.12.0 | | OTHER | | registry.local/mirror/metal-installer/OTHER:v1.13.0
  keeps a mirror after a first hop with another schematic | registry.local/mirror/metal-installer/OWN:v1.12.0 | other-schematic | | | registry.local/mirror/metal-installer/OTHER:v1.13.0
  takes another factory | registry.local/mirror/metal-installer/OWN:v1.12.0 | | factory.new | | factory.new/metal-installer/OWN:v1.13.0
  with its own name for it, not a mirror's | registry.local/boot-images/OWN:v1.12.0 | | factory.new | | factory.new/metal-installer/OWN:v1.13.0
  keeps extensions | | extensions | | | factory.talos.dev/metal-installer/OWN:v1.13.0
  is the public one below 1.14 | | plain | | | ghcr.io/siderolabs/installer:v1.13.0
  stays in its private registry | registry.local:5000/siderolabs/installer:v1.12.0 | plain | | | registry.local:5000/siderolabs/installer:v1.13.0
  also from 1.14 on | registry.local:5000/siderolabs/installer:v1.13.0 | plain | | 1.14.0 | registry.local:5000/siderolabs/installer:v1.14.0
  keeps a board vendor's suffix | ghcr.io/board-vendor/installer:v1.9.5-rk3588 | plain | | | ghcr.io/board-vendor/installer:v1.13.0-rk3588
  keeps a tag without v, drops a pre-release and the digest | registry.local/installer:1.12.0-rc.1@DIGEST | plain | | | registry.local/installer:1.13.0
  gets a tag in place of a digest | registry.local/installer@DIGEST | plain | | | registry.local/installer:v1.13.0
  is the factory's from 1.14 on | ghcr.io/siderolabs/installer:v1.13.0 | plain aws | | 1.14.0 | factory.talos.dev/aws-installer/VANILLA:v1.14.0
  is made for its platform where the public one would make it metal | | plain hcloud | | | factory.talos.dev/hcloud-installer/VANILLA:v1.13.0
  is the public one below 1.10, which is made for no platform | | plain hcloud | | 1.9.6 | ghcr.io/siderolabs/installer:v1.9.6
  is the public one with GRUB, which gets the real platform | | plain hcloud grub | | | ghcr.io/siderolabs/installer:v1.13.0
  unless GRUB takes the arguments of the image | | plain aws grub image-arguments | | | factory.talos.dev/aws-installer/VANILLA:v1.13.0
  ignores a configured factory image that it does not run | factory.talos.dev/metal-installer/OTHER:v1.12.0 | plain | | | ghcr.io/siderolabs/installer:v1.13.0
  comes from the requested factory | | plain | factory.new | | factory.new/metal-installer/VANILLA:v1.13.0
  is refused if it would lose extensions | | plain extensions | | | EXTENSIONS_WOULD_BE_LOST
  is the requested schematic's although there are extensions | | plain extensions | OTHER | | factory.talos.dev/metal-installer/OTHER:v1.13.0
  is refused with Secure Boot, where no public image boots | | plain secure-boot | | | INSTALLER_UNKNOWN
  is its own signed one with Secure Boot | registry.local/signed-installer:v1.12.0 | plain secure-boot | | | registry.local/signed-installer:v1.13.0
`);

// The requested image, the node's properties, and the image that it gets.
const given = rowsOf(`
  gets the version's tag     | registry.local:5000/installer | | registry.local:5000/installer:v1.13.0
  keeps the version's tag    | registry.local/installer:v1.13.0 | | registry.local/installer:v1.13.0
  keeps a digest next to the tag   | registry.local/installer:v1.13.0@DIGEST | | registry.local/installer:v1.13.0@DIGEST
  is refused with another version | registry.local/installer:v1.12.0 | | INSTALLER_IMAGE_WRONG
  is refused with a word for a tag | registry.local/installer:latest | | INSTALLER_IMAGE_WRONG
  is refused with a digest alone | registry.local/installer@DIGEST | | INSTALLER_IMAGE_WRONG
  is refused if it is not a reference | https://registry.local/installer | | INSTALLER_IMAGE_WRONG
  is refused unsigned with Secure Boot | ghcr.io/siderolabs/installer | secure-boot | INSTALLER_UNSIGNED
  also from a factory        | factory.talos.dev/installer/OTHER | secure-boot | INSTALLER_UNSIGNED
  also from a mirror         | registry.local:5000/mirror/metal-installer/OTHER:v1.13.0 | secure-boot | INSTALLER_UNSIGNED
  is accepted if it is signed   | factory.talos.dev/installer-secureboot/OTHER | secure-boot | factory.talos.dev/installer-secureboot/OTHER:v1.13.0
  also for a platform        | factory.talos.dev/metal-installer-secureboot/OTHER | secure-boot | factory.talos.dev/metal-installer-secureboot/OTHER:v1.13.0
  is accepted if its name is not a factory name | registry.local/installer | secure-boot | registry.local/installer:v1.13.0
  also with a schematic      | registry.local/boot-images/OTHER | secure-boot | registry.local/boot-images/OTHER:v1.13.0
  may be unsigned without Secure Boot | factory.talos.dev/metal-installer/OTHER | | factory.talos.dev/metal-installer/OTHER:v1.13.0
`);

const idsIn = (text: string) => text.replace(/[A-Z_]+/g, (name) => ids[name] ?? name);

describe("the image of a node", () => {
  for (const [
    title = "",
    written = "",
    traits = "",
    requested = "",
    to = "",
    expected = "",
  ] of rows) {
    it(title, () => {
      const words = traits.split(" ").filter((word) => word !== "");
      const node = words.map((word) => facts[word] ?? { platform: word });
      const image = imageOf({
        image: written === "" ? undefined : idsIn(written),
        node: Object.assign({}, factoryNode, ...node) as Partial<Node>,
        request: requests[requested] ?? {},
        to: to === "" ? "1.13.0" : to,
      });
      assert.equal(image, idsIn(expected));
    });
  }
});

describe("a requested image", () => {
  for (const [title = "", image = "", traits = "", expected = ""] of given) {
    it(title, () => {
      const request = { installerImage: idsIn(image) };
      assert.equal(imageOf({ node: facts[traits] ?? {}, request }), idsIn(expected));
    });
  }

  it("is tagged with each hop's version, and keeps its digest only on the last hop", () => {
    const request = {
      talosVersion: "1.14.0",
      installerImage: `registry.local/installer:v1.14.0@${digest}`,
    };
    assert.equal(imageOf({ request, to: "1.13.0" }), "registry.local/installer:v1.13.0");
    assert.equal(imageOf({ request, to: "1.14.0" }), request.installerImage);
  });
});

describe("extensions", () => {
  const runs: Partial<Node> = {
    ...factoryNode,
    extensions: [
      { name: "gvisor", version: "20250505.0" },
      { name: "v4l-uvc", version: "v1.12.0" },
    ],
  };
  const customization = (...extensions: string[]): Partial<Request> => ({
    schematicId: other,
    schematic: { id: other, canonicalYaml: "", extensions },
  });
  /** The complete message of the refusal. */
  const refusalOf = (node: Partial<Node>, request: Partial<Request>): string => {
    const chosen = installerImage(
      buildNode({ role: "worker", number: 1 }, node),
      buildRequest(request),
      "1.13.0",
    );
    return typeof chosen === "string" ? chosen : render(chosen.message);
  };

  it("that a customization keeps or adds are not lost, under any name", () => {
    const request = customization(
      "siderolabs/gvisor",
      "siderolabs/v4l-uvc-drivers",
      "siderolabs/zfs",
    );
    assert.equal(
      imageOf({ node: runs, request }),
      `factory.talos.dev/metal-installer/${other}:v1.13.0`,
    );
  });

  it("that a customization lacks are listed next to those that it contains", () => {
    assertLike(
      refusalOf(runs, { ...customization("siderolabs/gvisor"), allow: allowing("downgrade") }),
      "… demo-worker-1 runs: gvisor, v4l-uvc. " +
        `factory.talos.dev/metal-installer/${other}:v1.13.0 contains: siderolabs/gvisor. ` +
        "…\n  officialExtensions: [siderolabs/gvisor, siderolabs/v4l-uvc-drivers]\nTo … " +
        `allow: ["downgrade", "generic-image:v4l-uvc"] … pulumi config set allow '["downgrade","generic-image:v4l-uvc"]'`,
    );
  });

  it("are lost with the public image, the vanilla schematic and without a schematic", () => {
    const lost = "EXTENSIONS_WOULD_BE_LOST";
    assert.equal(imageOf({ node: runs, request: { schematicId: vanillaSchematic } }), lost);
    for (const installerImage of [
      "ghcr.io/siderolabs/installer",
      "mirror.local/ghcr/siderolabs/installer",
    ])
      assert.equal(imageOf({ node: runs, request: { installerImage } }), lost);
    assert.equal(imageOf({ node: { ...runs, schematic: undefined } }), lost);
  });

  it("may be lost if generic-image is allowed", () => {
    const allow = allowing(...(runs.extensions ?? []).map(({ name }) => `generic-image:${name}`));
    assert.equal(
      imageOf({ node: { ...runs, schematic: undefined }, request: { allow } }),
      "ghcr.io/siderolabs/installer:v1.13.0",
    );
    assert.equal(
      imageOf({ node: runs, request: { ...customization(), allow } }),
      `factory.talos.dev/metal-installer/${other}:v1.13.0`,
    );
  });

  it("are not checked if the image's contents are unknown", () => {
    for (const installerImage of [
      "registry.local/own-installer",
      `factory.local/metal-installer/${other}`,
    ])
      assert.match(imageOf({ node: runs, request: { installerImage } }), /:v1\.13\.0$/);
  });
});

describe("the vanilla schematic", () => {
  it("is the SHA-256 of an empty customization", () => {
    // image-factory pkg/schematic/schematic.go: the id is the hash of the canonical YAML.
    const hash = createHash("sha256").update("customization: {}\n").digest("hex");
    assert.equal(vanillaSchematic, hash);
  });
});

function reference(text: string) {
  const parsed = parseImageReference(text);
  assert.ok(parsed !== undefined, text);
  return parsed;
}

describe("retag", () => {
  const cases = rowsOf(`
    host:5000/a:v1.12.0         | host:5000/a:v1.13.0
    host:5000/a                 | host:5000/a:v1.13.0
    host/a:1.12.0               | host/a:1.13.0
    host/a:v1.9.5-rk3588        | host/a:v1.13.0-rk3588
    host/a:v1.13.0-rc.1         | host/a:v1.13.0
    host/a:v1.13.0-rc.1-rk3588  | host/a:v1.13.0-rk3588
    host/a:latest               | host/a:v1.13.0
    host/a:v1.12.0@DIGEST       | host/a:v1.13.0
    host/a@DIGEST               | host/a:v1.13.0
  `);
  for (const [from = "", to = ""] of cases) {
    it(`retags ${from} as ${to}`, () => {
      assert.equal(formatImageReference(retag(reference(idsIn(from)), "1.13.0")), to);
    });
  }
});

describe("tagProblem", () => {
  it("accepts the version with or without v, a vendor suffix, or no tag", () => {
    for (const text of ["a", "a:v1.13.0", "a:1.13.0", "a:v1.13.0-rk3588", `a:v1.13.0@${digest}`])
      assert.equal(tagProblem(reference(text), "1.13.0"), undefined, text);
  });

  it("rejects another version, a pre-release, a non-version tag and a bare digest", () => {
    for (const text of ["a:v1.12.0", "a:v1.13.0-rc.1", "a:latest", "a:v1.13"])
      assert.equal(tagProblem(reference(text), "1.13.0"), "its tag is not v1.13.0", text);
    assert.match(tagProblem(reference(`a@${digest}`), "1.13.0") ?? "", /^a digest alone/);
  });
});

describe("the installer image of a custom build", () => {
  const refused = "INSTALLER_CUSTOM_BUILD";
  const build = "ghcr.io/talos-rpi5/installer";
  const official = "ghcr.io/siderolabs/installer";
  const builtBy = (factory: string) => ({ schematic: { id: own, factory } });
  const cases: readonly (readonly [title: string, given: Case, expected: string])[] = [
    ["no configured image", {}, refused],
    ["the official image", { image: `${official}:v1.12.0` }, refused],
    ["a mirror of it", { image: "mirror.test/siderolabs/installer:v1.12.0" }, refused],
    ["a schematic of the public factory", { node: builtBy("factory.talos.dev") }, refused],
    ["a requested factory", { request: { factory: "mirror.test" } }, refused],
    [
      "a requested schematic",
      { image: `${build}:v1.12.0`, request: { schematicId: own } },
      refused,
    ],
    [
      "its own factory",
      { node: builtBy("factory.test") },
      `factory.test/metal-installer/${own}:v1.13.0`,
    ],
    ["its own repository", { image: `${build}:v1.12.0-rpi5` }, `${build}:v1.13.0-rpi5`],
    ["a tag that names a commit", { image: `${build}:v1.12.0-1-g0abc-dirty` }, `${build}:v1.13.0`],
    ["installerImage", { request: { installerImage: official } }, `${official}:v1.13.0`],
  ];
  for (const [title, given, expected] of cases) {
    it(`with ${title} is ${expected}`, () => {
      const node = { buildSuffix: "-dirty", schematic: undefined, extensions: [], ...given.node };
      assert.equal(imageOf({ ...given, node }), expected);
    });
  }
});

describe("the refusal of a custom build", () => {
  for (const [impliesUkiCmdline, offersPatch] of [
    [undefined, true],
    [true, false],
  ] as const)
    it(`offers ${offersPatch ? "a" : "no"} patch of machine.install if that ${offersPatch ? "exists" : "is missing"}`, () => {
      const install = {
        image: undefined,
        extraKernelArgs: [],
        grubUseUkiCmdline: false,
        ...(impliesUkiCmdline && { impliesUkiCmdline }),
      };
      const custom = { buildSuffix: "-dirty", schematic: undefined, extensions: [], install };
      const refusal = installerImage(
        buildNode({ role: "worker", number: 1 }, custom),
        buildRequest(),
        "1.13.0",
      );
      assert.equal(JSON.stringify(refusal).includes("patch machineconfig"), offersPatch);
    });
});
