import assert from "node:assert/strict";
import { entryKinds, missingPart } from "../../../provider/errors/allow-entries";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { manualPages, readPage } from "../../support/manual";
import { inputContext, minimalInputs } from "../provider/inputs/minimal-inputs";

const examples: Readonly<Record<string, string>> = {
  "<version>": "1.13.4",
  "<requested version>": "1.13.4",
  "<running version>": "1.13.4",
  "overrule:<name>": "overrule:coredns",
  "<signal>": "link",
  "<kind>": "ConfigMap",
  "<id>": "0123abcd",
};

/** An entry with a subject or a version. A name alone refers to the kind of entry. */
const entry = new RegExp(
  String.raw`(?<![\w-])(?:${Object.keys(entryKinds).join("|")})[:@](?:<[^>]+>|[\w/@.-])+(?<!\.)`,
  "g",
);

describe("the entries of allow in the manual", () => {
  it("are accepted, and permit something", () => {
    const manual = manualPages.map(readPage).join("\n").replaceAll("\\<", "<");
    const entries = [...new Set(manual.match(entry))];
    assert.ok(entries.length > 20);
    const refused = entries.filter((form) => {
      const text = form.replace(/(?:^overrule:)?<[^>]+>/g, (name) => examples[name] ?? "example");
      const parsed = parseRequest({ ...minimalInputs, allow: [text] }, inputContext);
      return parsed.kind !== "request" || missingPart(text) !== undefined;
    });
    assert.deepEqual(refused, []);
  });
});
