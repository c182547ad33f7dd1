import assert from "node:assert/strict";
import { entryInForce } from "../../../../../provider/model/allow";
import type { Facts, FailedRead } from "../../../../../provider/preflight/facts";
import { failedReads } from "../../../../../provider/preflight/rules/failed-reads";
import { buildFacts } from "../../../../support/facts-builder";
import { buildRequest } from "../../../../support/request-builder";

const failure = { what: "the partitions", node: undefined, reason: "no" };

describe("failedReads", () => {
  const repair = { repair: {} };
  const allow = (entry: string) => ({ request: buildRequest({ allow: [entryInForce(entry)] }) });
  const [vital, pdb, api] = [
    "boot-partition-small",
    "drain-blocked-by-budget",
    "removed-api-in-use",
  ];
  // prettier-ignore
  const rows: readonly [FailedRead["kind"], string[], Partial<Facts>, string][] = [
    ["unreachable", [], {}, "note not-rehearsed"],
    ["unreachable", [api], {}, "blocker not-rehearsed"],
    ["other", [pdb], {}, "blocker not-rehearsed"],
    ["unreachable", [api, vital], {}, "blocker safety-unverified"],
    ["conflict", ["managed-by-tuppr"], {}, "blocker safety-unverified"],
    ["not-permitted", [vital], {}, "blocker permission-missing"],
    ["not-permitted", [], {}, "note not-rehearsed"],
    ["unsupported", [vital], {}, "note not-rehearsed"],
    ["not-found", [vital], {}, "note not-rehearsed"],
    ["unreachable", [api, pdb], repair, "note not-rehearsed"],
    ["not-permitted", [api], repair, "note not-rehearsed"],
    ["unreachable", [vital], repair, "blocker safety-unverified"],
    ["unreachable", ["local-data"], repair, "blocker safety-unverified"],
    ["unreachable", [api], allow(`overrule:${api}`), "note not-rehearsed"],
    ["unreachable", [vital], allow("small-boot-partition"), "note not-rehearsed"],
    ["unreachable", ["local-data"], allow("lose-data:apps/db"), "blocker safety-unverified"],
  ];
  for (const [kind, finds, facts, expected] of rows)
    it(`is a ${expected} if ${kind}, for [${finds.join()}] with [${Object.keys(facts).join()}]`, () => {
      const findings = failedReads(buildFacts({ ...facts, unread: [{ ...failure, kind, finds }] }));
      assert.deepEqual(
        findings.map(({ severity, code }) => `${severity} ${code}`),
        [expected],
      );
    });

  it("merges identical failures, and sets the node only if there is one", () => {
    const read = { ...failure, kind: "other", finds: [] } as const;
    const unread = [
      ...["c", "a"].map((node) => ({ ...read, node })),
      { ...read, what: "the log", node: "b" },
    ];
    assert.deepEqual(
      failedReads(buildFacts({ unread })).map(({ node }) => node),
      [undefined, "b"],
    );
  });
});
