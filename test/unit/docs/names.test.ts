import assert from "node:assert/strict";
import { allCommands } from "../../../cli/all-commands";
import * as components from "../../../components";
import * as provider from "../../../provider";
import { manualPages, readPage } from "../../support/manual";
import { productText } from "./product-text";

const manual = manualPages.map(readPage).join("\n");
const product = productText();

function isInProduct(name: string): boolean {
  return product.includes(name);
}

function areExported(names: string, entry: object): boolean {
  return names.split(",").every((name) => name.trim() in entry);
}

function isCommandLine(line: string): boolean {
  const command = allCommands.find(({ name }) => name === line.split(" ")[0]);
  const flags = line.match(/(?<= --)[\w-]+/g) ?? [];
  if (command === undefined) return line.startsWith("help");
  return flags.every((flag) => flag in command.flags || flag === "help");
}

/** Arguments are checked by yaml-examples.test.ts, and the reference pages are generated. */
const kinds: readonly (readonly [string, RegExp, (name: string) => boolean])[] = [
  [
    "exports",
    /(?<=import \{)[^}]+(?=\} from "pulumi-talos-upgrade")/g,
    (names) => areExported(names, provider),
  ],
  [
    "components",
    /(?<=import \{)[^}]+(?=\} from "pulumi-talos-upgrade\/components")/g,
    (names) => areExported(names, components),
  ],
  [
    "commands and flags",
    /(?<=--no-install pulumi-talos-upgrade )[a-z](?:(?![.,] )[^`|\n])*/g,
    isCommandLine,
  ],
  ["error codes", /(?<=^|[^:] |\()[A-Z]+(?:_[A-Z]+)+(?=[ .,:)])/gm, isInProduct],
  ["variables", /PULUMI_TALOS_UPGRADE_[A-Z_]+/g, isInProduct],
  ["annotations and labels", /talos-upgrade\.pulumi\.com\/[a-z-]*[a-z]/g, isInProduct],
];

describe("the names in the manual", () => {
  for (const [kind, pattern, exists] of kinds)
    it(`exist: ${kind}`, () => {
      const names = manual.match(pattern) ?? assert.fail("the manual has none");
      assert.deepEqual(
        names.filter((name) => !exists(name)),
        [],
      );
    });
});
