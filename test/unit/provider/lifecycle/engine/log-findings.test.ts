import assert from "node:assert/strict";
import type { Message } from "../../../../../provider/errors/message";
import { render } from "../../../../../provider/errors/render";
import { logFindings } from "../../../../../provider/lifecycle/engine/log-findings";
import { gateClosed } from "../../../../../provider/model/gate";

describe("logFindings", () => {
  const occasions = [
    undefined,
    "preview",
    "refusal",
    "after-failure",
    "update",
    "rollback",
  ] as const;
  for (const [severity, code, expected] of [
    ["blocker", "any", "- - - - - -"],
    ["warning", "any", "ABC ABC ABC - ABC ABC"],
    ["warning", "run-leftover", "ABC ABC ABC ABC ABC ABC"],
    ["warning", "last-run-failed", "ABC ABC ABC - ABC -"],
    ["note", "any", "ABC AB - - - -"],
    ["note", "application-needs-action", "ABC ABC - - - -"],
    ["note", "nodes-held", "ABC AB AB - AB AB"],
    ["note", gateClosed, "ABC ABC ABC ABC ABC ABC"],
  ] as const)
    it(`logs these sentences of the ${severity} ${code} on each occasion: ${expected}`, () => {
      const logged = occasions.map((occasion) => {
        const texts = { note: "", warning: "" };
        const reporter = {
          info: (line: Message) => void (texts.note += render(line)),
          warn: (line: Message) => void (texts.warning += render(line)),
        };
        logFindings(reporter, [{ code, severity, message: "A. B.", remedy: "C." }], occasion);
        const text = severity === "blocker" ? texts.note + texts.warning : texts[severity];
        return text.match(/[ABC](?=\.)/g)?.join("") ?? "-";
      });
      assert.equal(logged.join(" "), expected);
    });
});
