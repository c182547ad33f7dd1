import assert from "node:assert/strict";
import { readPage } from "../../support/manual";
import { productText } from "./product-text";

const product = productText();

function namesIn(text: string, pattern: RegExp): readonly string[] {
  return [...new Set(text.match(pattern) ?? assert.fail(pattern.source))].toSorted();
}

/** The page, the kind of name, and its pattern on the page and in the product. */
const lists: readonly (readonly [string, string, RegExp, RegExp])[] = [
  [
    "cluster-access.md",
    "annotations, labels and taints",
    /(?<=`…\/)[a-z-]*[a-z]/g,
    /(?<=talos-upgrade\.pulumi\.com\/)[a-z-]*[a-z]/g,
  ],
  ["cluster-access.md", "Events", /TalosUpgrade[A-Z]\w+/g, /(?<=")TalosUpgrade[A-Z]\w+/g],
  ["environment.md", "variables", /PULUMI_TALOS_UPGRADE_\w+/g, /PULUMI_TALOS_UPGRADE_\w+/g],
];

describe("the reference pages that are not generated", () => {
  for (const [page, kind, onPage, inProduct] of lists)
    it(`list exactly the product's ${kind}`, () => {
      assert.deepEqual(namesIn(readPage(`docs/${page}`), onPage), namesIn(product, inProduct));
    });

  it("list exactly the product's metrics, as do the example alerts", () => {
    const gauges = namesIn(
      readPage("cli/report/report-metrics.ts"),
      /(?<=\bname: "|family\(")\w+/g,
    );
    const pages = readPage("docs/command-line.md") + readPage("docs/ci.md");
    assert.deepEqual(namesIn(pages, /(?<=talos_upgrade_)\w+/g), gauges);
  });

  for (const page of ["cluster-access", "command-line", "environment", "releases", "webhooks"])
    it(`name only fields and values that the product has: ${page}.md`, () => {
      const words = new Set(product.match(/[\w-]+/g));
      const names = namesIn(readPage(`docs/${page}.md`), /(?<=`)(?!talos_)[a-z][\w.-]*(?=`)/gi);
      assert.deepEqual(
        names.filter((name) => !name.split(".").every((part) => words.has(part))),
        [],
      );
    });
});
