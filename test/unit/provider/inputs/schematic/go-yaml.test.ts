import assert from "node:assert/strict";
import fc from "fast-check";
import {
  compareKeys,
  goScalar,
  type GoValue,
  goYaml,
  hasUnwritableCharacters,
  resolvePlainScalar,
} from "../../../../../provider/inputs/schematic/go-yaml";

const text = (value: string): GoValue => ({ kind: "text", text: value });

describe("goYaml", () => {
  // Columns compared with go.yaml.in/yaml v4.0.0-rc.4: yaml.Marshal of the same value.
  it("indents in steps of four, an item's content by two", () => {
    const list: GoValue = {
      kind: "list",
      items: [
        {
          kind: "map",
          entries: [
            ["a", text("x\ny")],
            ["b", { kind: "list", items: [text("1")] }],
          ],
        },
        { kind: "list", items: [text("p"), text("q\nr")] },
        { kind: "map", entries: [] },
        { kind: "list", items: [] },
      ],
    };
    assert.equal(
      goYaml({
        kind: "map",
        entries: [
          ["top", list],
          ["none", { kind: "verbatim", text: "null" }],
        ],
      }),
      `top:
    - a: |-
        x
        y
      b:
        - "1"
    - - p
      - |-
        q
        r
    - {}
    - []
none: null
`,
    );
  });

  it("writes an empty document as an empty map", () => {
    assert.equal(
      goYaml({ kind: "map", entries: [["customization", { kind: "map", entries: [] }]] }),
      "customization: {}\n",
    );
  });
});

// The expected output was compared with go.yaml.in/yaml v4.0.0-rc.4 (yaml.Marshal), which image-factory uses.
describe("goScalar", () => {
  const cases: readonly [string, string][] = [
    ["console=tty0", "console=tty0"],
    ["siderolabs/iscsi-tools", "siderolabs/iscsi-tools"],
    ["", '""'],
    ["~", '"~"'],
    ["null", '"null"'],
    ["true", '"true"'],
    ["yes", '"yes"'],
    ["Off", '"Off"'],
    ["oN", "oN"],
    ["10", '"10"'],
    ["08", '"08"'],
    ["1_000", '"1_000"'],
    ["0x1F", '"0x1F"'],
    ["0o17", '"0o17"'],
    ["0b2", "0b2"],
    ["1e3", '"1e3"'],
    ["1.2.3", "1.2.3"],
    [".5", '".5"'],
    [".inf", '".inf"'],
    ["1:20", '"1:20"'],
    ["1:90", "1:90"],
    ["2001-12-14", '"2001-12-14"'],
    ["2001-13-14", "2001-13-14"],
    ["2001-12-14T10:11:12Z", '"2001-12-14T10:11:12Z"'],
    ["<<", '"<<"'],
    ["a: b", "'a: b'"],
    ["a:b", "a:b"],
    ["a:", "'a:'"],
    ["a #b", "'a #b'"],
    ["a#b", "a#b"],
    ["- a", "'- a'"],
    ["-a", "-a"],
    ["-", "'-'"],
    ["---", "'---'"],
    ["[a]", "'[a]'"],
    ["a[b]", "a[b]"],
    ["'a'", "'''a'''"],
    ['"', "'\"'"],
    ["%a", "'%a'"],
    ["@a", "'@a'"],
    ["=", "="],
    [" a", "' a'"],
    ["a ", "'a '"],
    ["a\tb", '"a\\tb"'],
    ["a\rb", '"a\\rb"'],
    ["\u0001\u007f", '"\\x01\\x7F"'],
    ["é", "é"],
    ["\u{1F600}", '"\\U0001F600"'],
    ["a\nb", "|-\n    a\n    b"],
    ["a\nb\n", "|\n    a\n    b"],
    ["a\n\n", "|+\n    a\n"],
    [" a\nb", "|4-\n     a\n    b"],
    ["\n", '"\\n"'],
    ["a \nb", '"a \\nb"'],
    ["a\nb ", '"a\\nb "'],
    ["a\n\u{1F600}", '"a\\n\\U0001F600"'],
    ['"\\\n', '|\n    "\\'],
  ];
  for (const [text, expected] of cases) {
    it(`writes ${JSON.stringify(text)}`, () => {
      assert.equal(goScalar(text, 4), expected);
    });
  }

  it("detects characters that cannot be encoded", () => {
    for (const text of ["\uFEFFa", "a\u2028", "\u0085", "\uD800"]) {
      assert.equal(hasUnwritableCharacters(text), true, JSON.stringify(text));
    }
    assert.equal(hasUnwritableCharacters("a\n\u0000é\u{1F600}"), false);
  });
});

describe("resolvePlainScalar", () => {
  it("resolves numbers", () => {
    const integers: readonly [string, bigint][] = [
      ["0", 0n],
      ["-5", -5n],
      ["+7", 7n],
      ["1_000", 1000n],
      ["0x1F", 31n],
      ["017", 15n],
      ["0o17", 15n],
      ["0b101", 5n],
      ["18446744073709551615", 2n ** 64n - 1n],
    ];
    for (const [text, value] of integers) {
      assert.deepEqual(resolvePlainScalar(text), { kind: "integer", value }, text);
    }
    const floats: readonly [string, number][] = [
      ["1.", 1],
      [".5", 0.5],
      ["08", 8],
      ["-1e3", -1000],
      ["18446744073709551616", 18446744073709551616],
      ["-.inf", -Infinity],
      ["-0", -0],
    ];
    for (const [text, value] of floats) {
      assert.deepEqual(resolvePlainScalar(text), { kind: "float", value }, text);
    }
    assert.deepEqual(resolvePlainScalar(".nan"), { kind: "float", value: NaN });
  });

  it("resolves booleans, null, timestamps and merge keys", () => {
    assert.deepEqual(resolvePlainScalar("TRUE"), { kind: "boolean", value: true });
    assert.deepEqual(resolvePlainScalar("False"), { kind: "boolean", value: false });
    for (const text of ["", "~", "null"]) assert.equal(resolvePlainScalar(text).kind, "null", text);
    assert.equal(resolvePlainScalar("<<").kind, "merge");
    for (const text of [
      "2024-2-29",
      "2001-12-14T21:59:43.10-05:00",
      "2001-12-14t21:59:43Z",
      "2001-12-14 21:59:43.10",
    ]) {
      assert.equal(resolvePlainScalar(text).kind, "timestamp", text);
    }
  });

  it("resolves everything else to a string", () => {
    for (const text of [
      "yes",
      "a",
      "tRUE",
      "0x",
      "0b2",
      "0o8",
      "1e999",
      "--1",
      "1.2.3",
      "2023-2-29",
      "2001-12-14T25:00:00Z",
      "2001-12-14 21:59",
      "2001-12-14T10:00:00+99:00",
      "0xFFFFFFFFFFFFFFFFF",
    ]) {
      assert.equal(resolvePlainScalar(text).kind, "text", text);
    }
  });
});

describe("compareKeys", () => {
  // The same keys, sorted by go.yaml.in/yaml v4.0.0-rc.4.
  it("sorts numbers numerically and other characters before letters", () => {
    const go = [
      "a",
      "a-1",
      "a-x",
      "a0",
      "a1",
      "a1x",
      "a1-",
      "a01",
      "a2",
      "a2Z",
      "a10",
      "a10x",
      "a102",
      "aZ",
      "ax",
      "aé",
      "b",
    ];
    assert.deepEqual([...go].reverse().sort(compareKeys), go);
  });

  it("is antisymmetric, and zero only for equal keys", () => {
    fc.assert(
      fc.property(fc.string(), fc.string(), (left, right) => {
        assert.equal(compareKeys(left, right) === 0, left === right);
        assert.equal(Math.sign(compareKeys(left, right)), -Math.sign(compareKeys(right, left)) + 0);
      }),
    );
  });
});
