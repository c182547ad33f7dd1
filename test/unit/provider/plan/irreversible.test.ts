import assert from "node:assert/strict";
import { whyIrreversible } from "../../../../provider/plan/irreversible";
import { fixedMatrix } from "../../../support/releases";

describe("whyIrreversible", () => {
  const upgrade = { from: "1.12.0", to: "1.13.0" };
  for (const [title, change, kubernetes, expected] of [
    ["an ordinary upgrade", upgrade, ["1.35.0"], /^none$/],
    ["a reboot", { ...upgrade, to: "1.12.0" }, ["1.36.0"], /^none$/],
    ["a Kubernetes that is too new", upgrade, ["1.35.0", "1.36.0"], /1\.12\.0.*1\.36\.0/],
    ["an unknown Talos", { ...upgrade, from: "1.1.0" }, ["1.35.0"], /1\.1\.0/],
    ["a downgrade", { ...upgrade, from: "1.13.4" }, ["1.35.0"], /downgrade/],
  ] as const)
    it(`evaluates ${title}`, () => {
      assert.match(whyIrreversible(change, kubernetes, fixedMatrix) ?? "none", expected);
    });
});
