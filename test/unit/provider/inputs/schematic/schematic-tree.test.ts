import assert from "node:assert/strict";
import {
  type Field,
  openField,
  readTree,
} from "../../../../../provider/inputs/schematic/schematic-tree";
import { assertLike } from "../../../../support/assert-like";

describe("readTree", () => {
  it("distinguishes quoted from plain scalars", () => {
    assert.deepEqual(readTree("a: 1\nb: '1'\nc: |\n  x\nd:\n10: !!str 2\n\"e\": [x]\n"), {
      kind: "map",
      entries: [
        { key: "a", isQuoted: false, value: { kind: "plain", text: "1" } },
        { key: "b", isQuoted: false, value: { kind: "text", text: "1" } },
        { key: "c", isQuoted: false, value: { kind: "text", text: "x\n" } },
        { key: "d", isQuoted: false, value: { kind: "plain", text: "" } },
        { key: "10", isQuoted: false, value: { kind: "text", text: "2" } },
        {
          key: "e",
          isQuoted: true,
          value: { kind: "list", items: [{ kind: "plain", text: "x" }] },
        },
      ],
    });
  });

  it("treats an object's strings as quoted and omits undefined values", () => {
    assert.deepEqual(readTree({ a: "1", b: 1, c: true, d: null, e: undefined }), {
      kind: "map",
      entries: [
        { key: "a", isQuoted: true, value: { kind: "text", text: "1" } },
        { key: "b", isQuoted: true, value: { kind: "plain", text: "1" } },
        { key: "c", isQuoted: true, value: { kind: "plain", text: "true" } },
        { key: "d", isQuoted: true, value: { kind: "plain", text: "null" } },
      ],
    });
  });

  it("rejects deep nesting in text and circular objects", () => {
    const circle: Record<string, unknown> = {};
    circle.self = circle;
    assert.equal(readTree(circle), "is nested too deeply");
    assert.equal(readTree(`${"[".repeat(40)}${"]".repeat(40)}`), "is nested too deeply");
  });

  it("rejects a key that is not a string", () => {
    assertLike(readTree("? [a]\n: b\n"), "… key … not text");
  });
});

function open(value: unknown): { field: Field; problems: string[] } {
  const tree = readTree(value);
  assert.ok(typeof tree !== "string");
  const problems: string[] = [];
  return { problems, field: openField(tree, "a", (problem) => problems.push(problem)) };
}

describe("a field of a schematic", () => {
  it("is parsed by its type, with Go's rules for quoting", () => {
    assert.equal(open("'x'").field.text(), "x");
    assert.equal(open("1.50").field.text(), "1.50");
    assert.equal(open("yes").field.boolean(), true);
    assert.equal(open("'off'").field.boolean(), false);
    assert.equal(open("0x10").field.integer(255n), 16n);
    assert.deepEqual(
      open("[a, ~, b]").field.list((item) => item.text()),
      ["a", "b"],
    );
  });

  it("is empty if it is null or absent", () => {
    for (const field of [open(null).field, open({ b: 1 }).field.group(["b", "c"])("c")]) {
      assert.equal(field.text(), "");
      assert.equal(field.boolean(), false);
      assert.equal(field.integer(1n), 0n);
      assert.deepEqual(
        field.list((item) => item),
        [],
      );
    }
  });

  it("reports errors with its path", () => {
    const wrong: [unknown, (field: Field) => unknown, string][] = [
      [[], (field) => field.text(), "a … text"],
      ["a\u2028b", (field) => field.text(), "a … character …"],
      ["maybe", (field) => field.boolean(), "a … true or false"],
      ["-1", (field) => field.integer(9n), "a … 0 to 9, unquoted"],
      ["10", (field) => field.integer(9n), "a … 0 to 9, unquoted"],
      ["x", (field) => field.list((item) => item), "a … list"],
      [["x"], (field) => field.list((item) => item.boolean()), "a[0] … true or false"],
      ["x", (field) => field.group(["b"])("b"), "a … map …"],
      [{ quite: 1 }, (field) => field.group(["b"]), "a.quite … unknown … b"],
    ];
    for (const [value, read, expected] of wrong) {
      const { field, problems } = open(value);
      read(field);
      assertLike(problems, [expected]);
    }
  });
});
