import assert from "node:assert/strict";
import { type CurrentStack, render } from "../../../../provider/errors/render";
import { catalogue, type ErrorCode } from "../../../../provider/errors/catalogue";
import { adviceOf } from "../../../../provider/errors/upgrade-error";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import { listenerFor } from "../../../../provider/lease/hold-lease";
import { createStopping, stopError } from "../../../../provider/run/job/stopping";
import { inputContext, minimalInputs } from "../inputs/minimal-inputs";

function validate(inputs: Record<string, unknown>, stack?: CurrentStack): string {
  const parsed = parseRequest({ ...minimalInputs, ...inputs }, { ...inputContext, stack });
  assert.equal(parsed.kind, "invalid");
  return parsed.validationErrors.map(({ reason }) => render(reason, stack)).join("\n");
}

describe("advice that is pasted", () => {
  it("runs our commands through npx, because they are not on PATH", () => {
    for (const code of Object.keys(catalogue) as ErrorCode[]) {
      const bare =
        /(?<!--no-install )pulumi-talos-upgrade (?:--|status|report|plan|stop|unlock|resume|\w+-\w)/;
      assert.doesNotMatch(render(adviceOf(code, {})), bare, code);
    }
  });

  it("resumes upgrades before it repeats a run that a pause stopped", () => {
    const stopping = createStopping({ clock: { now: () => 0 } });
    listenerFor(stopping).onStopRequested({ by: "bob", reason: "", time: null });
    const message = render(stopError({ stopping }, "before w-1")?.text ?? "", { name: "eu" });
    assert.match(message, / resume --stack eu && pulumi up --stack eu$/m);
  });

  it("names a prefix that the program does not read, instead of repeating it in a command", () => {
    const settings = new Map([["talosVersion", { value: "1.13.4", isEditable: false }]]);
    const stack = { name: "eu", namespace: "cluster", settings };
    const advice = validate({ talosVersion: undefined }, stack);
    assert.match(advice, /cluster:talosVersion.*namespace: "cluster"/);
    assert.doesNotMatch(advice, /pulumi config set/);
  });

  for (const [inputs, suggestion] of [
    [{ drain: { timeout: "5m" } }, "timeoutSeconds"],
    [{ workers: { soak: "5m" } }, "soakSeconds"],
    [{ healthChecks: [{ command: ["true"], timeoutSeconds: 5 }] }, "timeout"],
    [{ after: { stacks: ["canary"], soakSeconds: 5 } }, "soak"],
  ] as const)
    it(`suggests ${suggestion} of the same object for ${JSON.stringify(inputs)}`, () => {
      assert.ok(validate(inputs).includes(`"${suggestion}"?`), validate(inputs));
    });
});
