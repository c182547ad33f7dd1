import assert from "node:assert/strict";
import fc from "fast-check";
import { type Document, parse, parseAllDocuments, stringify } from "yaml";
import {
  maxYamlDepth,
  fromYaml,
  isDeeperThan,
  isTooDeep,
  maxFileLength,
  rejectCircular,
  yamlDocument,
  yamlDocuments,
  yamlValue,
} from "../../../../provider/model/parse-yaml";

const codesOf = (documents: readonly Document.Parsed[]) =>
  documents.map(({ errors }) => errors.map(({ code }) => code));

describe("yamlValue", () => {
  it("parses scalars according to the schema", () => {
    assert.deepEqual(yamlValue("a: 1.10\nb: [x]"), { a: 1.1, b: ["x"] });
    assert.deepEqual(yamlValue("a: 1.10", { schema: "failsafe" }), { a: "1.10" });
  });

  it("throws for invalid YAML and for a second document", () => {
    for (const text of ["a: b: c", "[", "a: *nobody", "a\n---\nb", "a: 1\na: 2"])
      assert.throws(() => yamlValue(text), text);
  });

  it("quotes nothing in its error", () => {
    assert.throws(
      () => yamlValue("secret: hidden: [x"),
      (error: Error) => !/secret|hidden/.test(error.message),
    );
  });
});

describe("yamlDocument", () => {
  it("reports the line of the first error", () => {
    assert.equal(yamlDocument("a: 1\nb: 2\n  a: 3\n").errors[0]?.linePos?.[0].line, 2);
    const [error] = yamlDocument("a: 1\nb: 2\na: 3\n").errors;
    assert.equal(error?.code, "DUPLICATE_KEY");
    assert.deepEqual(error.linePos?.[0], { line: 3, col: 1 });
  });

  // Both take quadratic time in the library. A short text is enough to show that they are off.
  it("turns off the library's duplicate key search and error positions", () => {
    const codes = yamlDocument("a: 1\na: 2\na: 3\n").errors.map(({ code }) => code);
    assert.deepEqual(codes, ["DUPLICATE_KEY"]);
    const positions = yamlDocument("&a &a &a &a").errors.map(
      ({ linePos }) => linePos !== undefined,
    );
    assert.deepEqual(positions, [true, ...positions.slice(1).map(() => false)]);
    assert.ok(positions.length > 1);
  });
});

describe("yamlDocuments", () => {
  it("finds the same duplicate keys as the library", () => {
    const scalar = fc.constantFrom(
      "a",
      '"a"',
      "1",
      "1.0",
      "0x1",
      "~",
      "null",
      "",
      "? [b]",
      "{c: d}",
    );
    const map = fc
      .array(fc.tuple(scalar, scalar), { maxLength: 4 })
      .map((pairs) => `{${pairs.map(([key, value]) => `${key} : ${value}`).join(", ")}}`);
    const text = fc
      .array(fc.tuple(scalar, fc.oneof(scalar, map)), { maxLength: 4 })
      .map((pairs) => pairs.map(([key, value]) => `${key} : ${value}\n`).join(""));
    fc.assert(
      fc.property(fc.array(text, { minLength: 1, maxLength: 3 }), (texts) => {
        const all = texts.join("---\n");
        const isGood = (codes: readonly (readonly string[])[]) =>
          codes.map((each) => each.length === 0);
        const ours = codesOf(yamlDocuments(all));
        const theirs = codesOf([...parseAllDocuments(all, { prettyErrors: false })]);
        assert.deepEqual(isGood(ours), isGood(theirs));
      }),
      { numRuns: 500 },
    );
  });
});

const read = (text: string) =>
  fromYaml(text, maxFileLength, (yaml) => rejectCircular(parse(yaml) as unknown));

const problem = (text: string): string => {
  const result = read(text);
  assert.equal(result.kind, "problem");
  return result.problem;
};

describe("fromYaml", () => {
  it("returns the parsed value", () => {
    assert.deepEqual(read("a: [1]"), { kind: "value", value: { a: [1] } });
  });

  it("describes the problem without quoting the text", () => {
    assert.equal(
      problem("a: secret: [b"),
      "is not readable YAML: line 1, column 4 (block as implicit key)",
    );
    assert.equal(problem("a: *nobody"), "is not readable YAML");
    assert.equal(problem("[".repeat(5_000)), "is nested too deeply");
    assert.equal(problem("#".repeat(maxFileLength + 1)), "is longer than 250000 characters");
  });

  it("rejects a circular value", () => {
    assert.equal(problem("a: &a [*a, *a]"), "is not readable YAML");
  });
});

describe("isDeeperThan", () => {
  it("counts nested lists and objects", () => {
    assert.equal(isDeeperThan(0, "text"), false);
    assert.equal(isDeeperThan(0, []), true);
    assert.equal(isDeeperThan(2, { a: [1, null] }), false);
    assert.equal(isDeeperThan(1, { a: [1, null] }), true);
  });

  it("terminates on circular values", () => {
    const circle: unknown[] = [];
    circle.push(circle, circle, { circle });
    assert.equal(isDeeperThan(1_000, circle), true);
  });
});

describe("isTooDeep", () => {
  // Node 20 aborted when the parser met 12,000 of these.
  it("notices every kind of nesting before the parser does", () => {
    for (const text of ["[", "{a: ", "- ", "? ", '{"a":[']) {
      assert.equal(isTooDeep(text.repeat(maxYamlDepth + 1)), true, text);
    }
    const block = Array.from(
      { length: maxYamlDepth + 1 },
      (_, depth) => `${" ".repeat(depth)}a:\n`,
    );
    assert.equal(isTooDeep(block.join("")), true);
  });

  it("does not confuse length with depth", () => {
    for (const text of ["- a\n", "a: [b]\n", "  - - c\nd:\n", "---\n", "------ \n", "{}"]) {
      assert.equal(isTooDeep(text.repeat(10 * maxYamlDepth)), false, text);
    }
  });

  it("accepts documents of ordinary depth", () => {
    fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 30 }), (value) => {
        assert.equal(isTooDeep(stringify(value)), false);
        assert.equal(isTooDeep(JSON.stringify(value)), false);
      }),
    );
  });
});
