import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import {
  previewExecutables,
  previewChecks,
} from "../../../../provider/health-checks/preview-checks";
import { buildRequest as withDefaults } from "../../../../provider/inputs/build-request";
import { healthChecks } from "../../../../provider/inputs/health-checks";
import { hooksArguments } from "../../../../provider/inputs/hooks";
import { assertLike } from "../../../support/assert-like";
import { buildRequest } from "../../../support/request-builder";
import { checkId } from "../../../../provider/state/repair";
import type { HealthCheck } from "../../../../provider/model/request";

it("previewExecutables reports each missing executable once", async () => {
  const request = buildRequest({
    hooks: withDefaults({
      hooks: hooksArguments.parse({
        beforeRun: [{ command: ["kubctl", "a"] }, { webhook: "https://chat.example" }],
        afterRun: [{ command: ["kubctl", "b"] }, { command: ["true"] }],
      }),
    }).hooks,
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

describe("what a preview says of a check during a repair", () => {
  const check: HealthCheck = {
    kind: "object",
    description: "nodes",
    timeoutMs: 600_000,
    skipAfterHooks: false,
    apiVersion: "v1",
    objectKind: "Node",
    namespace: undefined,
    name: undefined,
    labels: undefined,
    expression: "false",
  };
  const unused = () => Promise.reject(new Error("unused"));
  const clients = {
    kubernetes: { objects: () => Promise.resolve([{}]) },
    external: { run: unused, send: unused },
  };
  for (const [kind, checks, expected] of [
    ["rollback", undefined, /does not wait/],
    ["replacement", [checkId(["nodes"], 0)], /10 min .* then continues/],
    ["replacement", [], /10 min .* then stops/],
  ] as const)
    it(`${kind} that tolerates ${checks?.length ?? "all"}`, async () => {
      const repair = { kind, checks, replaces: undefined, precedes: undefined };
      const [finding] = await previewChecks([check], clients, repair);
      assert.match(render(finding?.remedy ?? ""), expected);
    });
});
