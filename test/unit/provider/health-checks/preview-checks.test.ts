import { previewExecutables } from "../../../../provider/health-checks/preview-checks";
import {
  healthChecks,
  hooksArguments,
  withEmptyHookLists,
} from "../../../../provider/inputs/health-checks";
import { assertLike } from "../../../support/assert-like";
import { buildRequest } from "../../../support/request-builder";

it("previewExecutables reports each missing executable once", async () => {
  const request = buildRequest({
    hooks: withEmptyHookLists(
      hooksArguments.parse({
        beforeRun: [{ command: ["kubctl", "a"] }, { webhook: "https://chat.example" }],
        afterRun: [{ command: ["kubctl", "b"] }, { command: ["true"] }],
      }),
    ),
    healthChecks: healthChecks.parse([{ command: ["./well"] }]),
  });
  const findings = await previewExecutables(request, {
    problemWithProgram: ([name = ""], directory) =>
      Promise.resolve(name === "true" ? undefined : `no ${name} for ${directory}`),
  });
  assertLike(
    findings.map(({ message }) => message),
    ["…: no kubctl for /srv/program.", "…: no ./well for /srv/program."],
  );
});
