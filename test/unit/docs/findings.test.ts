import assert from "node:assert/strict";
import { findingOverruling } from "../../../provider/model/overrulable";
import { builtInMatrix } from "../../../provider/releases/matrix";
import { findingGuides } from "../../docs/findings/guides";
import { findingsOfSamples, findingsPage, findingsPath, sections } from "../../docs/write-findings";
import { readPage } from "../../support/manual";
import { productText } from "./product-text";

const sampled = Object.values(sections).flatMap((samples) => Object.keys(samples));

/** The finding codes in the sources: as a property, a constant, a table of codes or the argument of a builder. */
function findCodes(): ReadonlySet<string> {
  const text = productText();
  const code = String.raw`"([a-z][a-z\d]*(?:-[a-z\d]+)*)"`;
  const all = (pattern: string, within = text): string[] =>
    [...within.matchAll(new RegExp(pattern, "g"))].map(([, found = ""]) => found);
  const constants = ["code", ...all(String.raw`\bcode: ([a-z]+[A-Z]\w+|paused),`)];
  const tables = all(String.raw`const codes\b[^=]*= \{([^}]*)\}`).join("");
  return new Set([
    ...all(String.raw`(?<!addIssue\(\{\s+)\bcode: ${code}`),
    ...all(`const (?:${constants.join("|")}) = ${code}`),
    ...all(`: ${code}`, tables),
    ...all(String.raw`\b(?:note\(|finding\([^,()]+,)\s*${code}`),
  ]);
}

describe("docs/findings.md", () => {
  it("is up to date (run npm run docs to update it)", async () => {
    assert.equal(readPage(findingsPath), await findingsPage());
  });

  it("has one sample in test/docs/findings for each finding code", () => {
    // These codes are built from the kind of the interruption.
    const composed = ["simulation-cancelled", "simulation-crashed", "simulation-not-run"];
    assert.deepEqual(sampled.toSorted(), [...findCodes(), ...composed].toSorted());
  });

  it("links only codes that exist", () => {
    const linked = Object.values(findingGuides).flat();
    assert.deepEqual(
      linked.filter((code) => !sampled.includes(code)),
      [],
    );
  });

  it("shows as blockers exactly the findings that state whether they can be overruled", async () => {
    const { Rehearsal: _, ...ofPreview } = sections;
    const findings = await Promise.all(Object.values(ofPreview).map(findingsOfSamples));
    const blockers = findings.flat().filter(({ severity }) => severity === "blocker");
    // A run waits for a second replica. This code is listed so that a failed read of the storage blocks.
    const others = ["volume-with-last-copy", ...builtInMatrix.advisories.map(({ code }) => code)];
    assert.deepEqual(
      blockers.map(({ code }) => code).toSorted(),
      Object.keys(findingOverruling)
        .filter((code) => !others.includes(code))
        .toSorted(),
    );
  });
});
