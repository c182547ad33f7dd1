import assert from "node:assert/strict";
import fc from "fast-check";
import {
  isSelected,
  parseLabelSelector,
  parseQuantity,
} from "../../../../provider/model/kubernetes-objects";
import { assertLike } from "../../../support/assert-like";

describe("parseQuantity", () => {
  it("rejects a long invalid number without backtracking", () => {
    assert.equal(parseQuantity(`${"9".repeat(500_000)}x`), undefined);
  });

  // Forms of Kubernetes' API reference, "Quantity".
  const forms: readonly (readonly [string, number])[] = [
    ["0", 0],
    ["3950m", 3.95],
    ["4", 4],
    ["0.5", 0.5],
    [".5", 0.5],
    ["1e3", 1000],
    ["12E2", 1200],
    ["1E", 1e18],
    ["128974848", 128_974_848],
    ["129M", 129e6],
    ["123Mi", 123 * 2 ** 20],
    ["1.5Gi", 1.5 * 2 ** 30],
    ["100u", 1e-4],
    ["-1k", -1000],
  ];
  for (const [text, value] of forms)
    it(`reads ${text}`, () => {
      assert.equal(parseQuantity(text), value);
    });

  it("does not read anything else", () => {
    for (const text of ["", "Mi", "1 Gi", "1KB", "1.2.3", "abc", "1mi"])
      assert.equal(parseQuantity(text), undefined, text);
  });

  it("reads every whole number with every binary suffix", () => {
    const suffixes = ["Ki", "Mi", "Gi", "Ti"] as const;
    fc.assert(
      fc.property(fc.nat(4096), fc.constantFrom(...suffixes), (number, suffix) => {
        const power = 10 * (suffixes.indexOf(suffix) + 1);
        return parseQuantity(`${String(number)}${suffix}`) === number * 2 ** power;
      }),
    );
  });
});

// Semantics: Kubernetes documentation, Labels and Selectors; policy/v1 PodDisruptionBudgetSpec.selector.
describe("isSelected", () => {
  const labels = { app: "web", tier: "front" };

  it("matches nothing without a selector and everything with an empty one", () => {
    assert.equal(isSelected(undefined, labels), false);
    assert.equal(isSelected({}, labels), true);
    assert.equal(isSelected({}, {}), true);
  });

  const expressions: readonly (readonly [string, string, readonly string[], boolean])[] = [
    ["app", "In", ["web", "api"], true],
    ["app", "In", ["api"], false],
    ["none", "In", ["web"], false],
    ["app", "NotIn", ["api"], true],
    ["app", "NotIn", ["web"], false],
    ["none", "NotIn", ["web"], true],
    ["app", "Exists", [], true],
    ["none", "Exists", [], false],
    ["none", "DoesNotExist", [], true],
    ["app", "DoesNotExist", [], false],
    ["app", "Gt", ["1"], false],
  ];
  for (const [key, operator, values, expected] of expressions) {
    it(`${key} ${operator} [${values.join()}] is ${String(expected)}`, () => {
      const matchExpressions = [{ key, operator, values: [...values] }];
      assert.equal(isSelected({ matchExpressions }, labels), expected);
    });
  }

  it("requires every label and every expression", () => {
    const matchLabels = { app: "web" };
    const met = { key: "tier", operator: "Exists" };
    const unmet = { key: "tier", operator: "DoesNotExist" };
    assert.equal(isSelected({ matchLabels, matchExpressions: [met] }, labels), true);
    assert.equal(isSelected({ matchLabels, matchExpressions: [met, unmet] }, labels), false);
    assert.equal(
      isSelected({ matchLabels: { app: "api" }, matchExpressions: [met] }, labels),
      false,
    );
  });

  it("matches objects that have all matchLabels", () => {
    const dictionary = fc.dictionary(
      fc.constantFrom<string>("a", "b", "c"),
      fc.constantFrom("1", "2"),
    );
    fc.assert(
      fc.property(dictionary, dictionary, (wanted, own) => {
        const isSubset = Object.entries({ ...own, ...wanted }).every(
          ([key, value]) => own[key] === value,
        );
        assert.equal(isSelected({ matchLabels: wanted }, own), isSubset);
      }),
    );
  });

  it("ignores inherited properties", () => {
    const matchExpressions = [{ key: "constructor", operator: "Exists" }];
    assert.equal(isSelected({ matchExpressions }, {}), false);
  });
});

function selects(text: string, labels: Readonly<Record<string, string>>): boolean {
  const parsed = parseLabelSelector(text);
  assert.equal(parsed.kind, "selector", JSON.stringify(parsed));
  return isSelected(parsed.selector, labels);
}

function validationErrorsIn(text: string): readonly string[] {
  const parsed = parseLabelSelector(text);
  return parsed.kind === "invalid" ? parsed.validationErrors : [];
}

// Syntax and meaning: Kubernetes documentation, "Labels and Selectors"; apimachinery pkg/labels/selector.go.
describe("parseLabelSelector", () => {
  const labels = { pool: "gpu", "topology.kubernetes.io/zone": "b", empty: "" };
  const cases: readonly (readonly [string, boolean])[] = [
    ["pool=gpu", true],
    ["pool==gpu", true],
    ["pool = gpu", true],
    ["pool=cpu", false],
    ["pool!=cpu", true],
    ["pool!=gpu", false],
    ["none!=gpu", true],
    ["pool", true],
    ["none", false],
    ["!none", true],
    ["! pool", false],
    ["pool in (cpu, gpu)", true],
    ["pool in (cpu)", false],
    ["pool notin (cpu)", true],
    ["none notin (cpu)", true],
    ["none in (cpu)", false],
    ["empty=", true],
    ["pool=gpu,topology.kubernetes.io/zone in (a,b),!none", true],
    ["pool=gpu,topology.kubernetes.io/zone in (a,c)", false],
  ];
  for (const [text, expected] of cases) {
    it(`${text} ${expected ? "selects" : "does not select"}`, () => {
      assert.equal(selects(text, labels), expected);
    });
  }

  it("reports all errors at once", () => {
    assertLike(validationErrorsIn("a=b c,,d>1,-x=1,y=bad_,z in ()"), [
      '"a=b c" … "key=value", "key!=value", "key in (a, b)", "key notin (a, b)", "key" or "!key"',
      "… empty … comma",
      '"d>1" … numbers …',
      '"-x" … key',
      '"bad_" … label value',
      '"z in ()" … no value',
    ]);
  });

  it("rejects invalid label keys and values", () => {
    for (const text of [
      "a/b/c",
      "/b",
      "a/",
      "Upper.Case/x",
      `${"x".repeat(64)}=1`,
      `x=${"y".repeat(64)}`,
      `${"p".repeat(254)}/x`,
      "a in (b",
      "a)",
    ])
      assert.notDeepEqual(validationErrorsIn(text), [], text);
    assert.deepEqual(validationErrorsIn(`${"x".repeat(63)}=${"y".repeat(63)}`), []);
  });

  it("parses generated selectors correctly", () => {
    const word = fc.stringMatching(/^[a-z0-9]([-a-z0-9_.]{0,8}[a-z0-9])?$/);
    fc.assert(
      fc.property(
        word,
        fc.array(word, { minLength: 1, maxLength: 3 }),
        word,
        (key, values, own) => {
          const list = values.join(", ");
          assert.equal(selects(`${key} in (${list})`, { [key]: own }), values.includes(own));
          assert.equal(selects(`${key} notin (${list})`, { [key]: own }), !values.includes(own));
          assert.equal(selects(`${key}=${own},${key}`, { [key]: own }), true);
          assert.equal(selects(`!${key}`, { [key]: own }), false);
        },
      ),
    );
  });

  it("never throws, and reports an error for every invalid selector", () => {
    fc.assert(
      fc.property(
        fc.string({
          unit: fc.constantFrom("a", "=", "!", "(", ")", ",", " ", "in", "<", "/", "-"),
        }),
        (text) => {
          const parsed = parseLabelSelector(text);
          assert.ok(parsed.kind === "selector" || parsed.validationErrors.length > 0);
        },
      ),
    );
  });

  it("rejects an overlong selector without parsing it", () => {
    assert.deepEqual(parseLabelSelector("a,".repeat(500_000)), {
      kind: "invalid",
      validationErrors: ["is longer than 5000 characters"],
    });
  });
});
