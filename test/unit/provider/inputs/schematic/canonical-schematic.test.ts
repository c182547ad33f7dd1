import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fc from "fast-check";
import { parse } from "yaml";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import { rowsOf } from "../../../../support/rows-of";

function idOf(value: unknown): string {
  const schematic = parseSchematic(value);
  return typeof schematic === "string" ? schematic : schematic.id;
}

function yamlOf(value: unknown): string {
  const schematic = parseSchematic(value);
  return typeof schematic === "string" ? schematic : schematic.canonicalYaml;
}

describe("the id of a schematic", () => {
  // The ids are those of image-factory pkg/schematic/schematic_test.go; the last is SHA-256 of our own text.
  const golden = rowsOf(`
    {} | 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
    customization: {extraKernelArgs: [noapic, nolapic]} | 9cba8e32753f91a16c1837ab8abf356af021706ef284aef07380780177d9a06c
    overlay: {image: siderolabs/sbc-raspberrypi, name: rpi_generic} | ee21ef4a5ef808a9b7484cc0dda0f25075021691c8c09a276591eedb638ea1f9
    customization: {meta: [{key: 10, value: foo}]} | d308a2a5ee2277bed5fbaa104fcbc8d59122abfa737df987a95b4ca763459a7f
    customization: {secureboot: {includeWellKnownCertificates: true}} | fa8e05f142a851d3ee568eb0a8e5841eaf6b0ebc8df9a63df16ac5ed2c04f3e6
    customization: {systemExtensions: {officialExtensions: [siderolabs/amd-ucode]}} | 96f8c146a67c80daad900d3fc1a6976fe11062321eee9ab6ae2a6aea88b2d26e
    customization: {systemExtensions: {officialExtensions: [siderolabs/iscsi-tools, siderolabs/util-linux-tools]}} | 613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245
  `);
  for (const [schematic = "", id] of golden) {
    it(`matches the Image Factory: ${schematic}`, () => {
      assert.equal(idOf(schematic), id);
      assert.equal(idOf(parse(schematic)), id);
    });
  }

  it("depends on the order of extensions, but not on formatting", () => {
    const flow = idOf("customization: {systemExtensions: {officialExtensions: [a/x, a/y]}}");
    const block = idOf(
      "# mine\ncustomization:\n  systemExtensions:\n    officialExtensions:\n    - 'a/x'\n    - \"a/y\"\n",
    );
    const reversed = idOf("customization: {systemExtensions: {officialExtensions: [a/y, a/x]}}");
    assert.equal(flow, block);
    assert.notEqual(flow, reversed);
  });

  it("is the hash of the canonical text, and canonicalization is idempotent", () => {
    fc.assert(
      fc.property(
        fc.array(fc.string({ maxLength: 20 })),
        fc.array(fc.string({ unit: "binary", maxLength: 12 }), { maxLength: 4 }),
        (extraKernelArgs, officialExtensions) => {
          const schematic = parseSchematic({
            customization: { extraKernelArgs, systemExtensions: { officialExtensions } },
          });
          if (typeof schematic === "string") {
            assert.match(schematic, /character.*YAML/);
            return;
          }
          const { id, canonicalYaml, extensions } = schematic;
          assert.equal(id, createHash("sha256").update(canonicalYaml).digest("hex"));
          assert.deepEqual(extensions, officialExtensions);
          assert.deepEqual(parseSchematic(canonicalYaml), schematic);
        },
      ),
    );
  });
});

describe("the canonical text of a schematic", () => {
  it("has every field in the factory's order", () => {
    const schematic = {
      customization: {
        diskImage: { sectorSize: 4096 },
        secureboot: { includeWellKnownCertificates: true, enrollKeys: "force" },
        bootloader: "SD-BOOT",
        systemExtensions: { officialExtensions: ["siderolabs/gvisor"] },
        meta: [{ value: "a\nb\n", key: 0x0a }],
        extraKernelArgs: ["console=tty0"],
        embeddedMachineConfiguration: "machine: {}\n",
      },
      overlay: {
        options: { configTxtAppend: "dtparam=on", b: { z: 1, a: [true, null] } },
        name: "rpi_generic",
        image: "siderolabs/sbc-raspberrypi",
      },
    };
    assert.equal(
      yamlOf(schematic),
      `overlay:
    image: siderolabs/sbc-raspberrypi
    name: rpi_generic
    options:
        b:
            a:
                - true
                - null
            z: 1
        configTxtAppend: dtparam=on
customization:
    embeddedMachineConfiguration: |
        machine: {}
    extraKernelArgs:
        - console=tty0
    meta:
        - key: 10
          value: |
            a
            b
    systemExtensions:
        officialExtensions:
            - siderolabs/gvisor
    bootloader: sd-boot
    secureboot:
        enrollKeys: force
        includeWellKnownCertificates: true
    diskImage:
        sectorSize: 4096
`,
    );
  });

  it("omits empty, null and default values", () => {
    const empty = `overlay: {image: "", name: ~, options: {}}
customization:
  extraKernelArgs: [~]
  meta: []
  bootloader: none
  secureboot: {enrollKeys: "", includeWellKnownCertificates: no}
  diskImage: {sectorSize: 0}
`;
    assert.equal(yamlOf(empty), "customization: {}\n");
  });

  it("always has the image and name of a non-empty overlay", () => {
    assert.equal(
      yamlOf({ overlay: { name: "rpi_generic" } }),
      'overlay:\n    image: ""\n    name: rpi_generic\ncustomization: {}\n',
    );
  });

  it("keeps plain scalars in string fields verbatim", () => {
    assert.equal(
      yamlOf("customization: {extraKernelArgs: [1, 0x10, yes, 1.50]}"),
      'customization:\n    extraKernelArgs:\n        - "1"\n        - "0x10"\n        - "yes"\n        - "1.50"\n',
    );
  });
});

describe("an invalid schematic", () => {
  const circular: Record<string, unknown> = {};
  circular["overlay"] = { options: circular };
  const cases: readonly [string, unknown, RegExp][] = [
    ["an unknown field", { customisation: {} }, /unknown field customisation.* customization\?$/],
    [
      "a nested unknown field",
      { customization: { systemExtensions: { extensions: [] } } },
      /^customization\.systemExtensions .*unknown field extensions/,
    ],
    [
      "wrong types",
      {
        overlay: [],
        customization: {
          extraKernelArgs: "noapic",
          meta: [{ key: "10" }, { key: 256 }, 1],
          secureboot: { includeWellKnownCertificates: 1 },
          embeddedMachineConfiguration: {},
        },
      },
      new RegExp(
        [
          "^overlay [^;]*map[^;]*",
          "customization.embeddedMachineConfiguration [^;]*text",
          "customization.extraKernelArgs [^;]*list",
          String.raw`customization.meta\[0\].key [^;]* 0 to 255, unquoted`,
          String.raw`customization.meta\[1\].key [^;]*`,
          String.raw`customization.meta\[2\] [^;]*map[^;]*`,
          "customization.secureboot.includeWellKnownCertificates [^;]*true or false$",
        ].join("; "),
      ),
    ],
    [
      "an unknown boot loader",
      { customization: { bootloader: "lilo" } },
      /bootloader .* none, dual-boot, sd-boot, grub$/,
    ],
    ["an owner", { owner: "me" }, /^owner .*enterprise/],
    [
      "a duplicate key",
      "customization: {}\ncustomization: {}\n",
      /YAML: line 2, column 1 \(duplicate key\)$/,
    ],
    ["broken YAML", "customization: [\n", /^is not readable YAML: /],
    ["nothing", "", /^is empty$/],
    ["a comment only", "# nothing\n", /^is empty$/],
    ["two documents", "customization: {}\n---\ncustomization: {}\n", /more than one/],
    ["a text", "hello", /^must be a map.* customization$/],
    ["a list", [], /^must be a map.* customization$/],
    ["no value at all", undefined, /text or an object/],
    ["a function", () => 1, /text or an object/],
    ["a circular object", circular, /nested too deeply/],
    ["an alias", "overlay: &a {}\ncustomization: *a\n", /anchor or alias/],
    ["a tag", "customization: !x {}\n", /tag/],
    ["a control character", "customization: \u0007{}\n", /control character/],
    ["a date among the overlay's options", "overlay: {options: {a: 2001-12-14}}", /must be quoted/],
    ["a text too long", "#".repeat(1_000_001), /longer than 250000 /],
  ];
  for (const [title, value, expected] of cases) {
    it(`is rejected: ${title}`, () => {
      assert.match(idOf(value), expected);
    });
  }

  it("is reported without values, which may be secret", () => {
    const secret = "hunter2-secret";
    for (const text of [
      `customization: {embeddedMachineConfiguration: "${secret}`,
      `customization:\n  embeddedMachineConfiguration: [${secret}]\n`,
      `customization: {}\n"${secret}"\n`,
      `customization: {meta: [{key: ${secret}}]}`,
      `customization: *${secret}\n`,
    ]) {
      const problem = parseSchematic(text);
      assert.equal(typeof problem, "string", text);
      assert.ok(!JSON.stringify(problem).includes(secret), JSON.stringify(problem));
    }
  });
});

/** The options of an overlay as the factory would encode them, or the validation error. */
function optionsOf(value: unknown): string {
  const text = typeof value === "string" ? value.trim().replace(/^/gm, "    ") : undefined;
  const yaml = yamlOf(
    text === undefined ? { overlay: { options: value } } : `overlay:\n  options:\n${text}`,
  );
  const [, options = yaml] = /^ {4}options:\n([^]*)^customization/m.exec(yaml) ?? [];
  return options.replace(/^ {8}/gm, "");
}

describe("readOptions", () => {
  // Compared with go.yaml.in/yaml v4.0.0-rc.4: a map[string]any that is read and written again.
  it("encodes values by their resolved type", () => {
    assert.equal(
      optionsOf(`
z: 0x10
b: "0x10"
f: [1.50, 1e3, 1000000.5, 0.00001, 123456.5, .inf, -0, 1e21]
n: [~, null, "null", yes, TRUE]
m: {y10: a, y9: {}, "x": []}
`),
      `b: "0x10"
f:
    - 1.5
    - 1000
    - 1.0000005e+06
    - 1e-05
    - 123456.5
    - .inf
    - -0
    - 1e+21
m:
    x: []
    y9: {}
    y10: a
"n":
    - null
    - null
    - "null"
    - "yes"
    - true
z: 16
`,
    );
  });

  it("rejects what it cannot encode identically", () => {
    const cases: readonly [unknown, RegExp][] = [
      ["a: 2001-12-14", /must be quoted/],
      ["a: <<", /must be quoted/],
      ["1: a", /key that must be quoted/],
      [{ ["k".repeat(129)]: 1 }, /too long/],
      [{ "a\nb": 1 }, /several lines/],
      [{ a: "\uFEFF" }, /YAML does not allow/],
      [["a"], /map of options/],
    ];
    for (const [value, expected] of cases) assert.match(optionsOf(value), expected);
  });
});
