import assert from "node:assert/strict";
import fc from "fast-check";
import { holderIdentity } from "../../../../provider/model/holder";
import { describePreviousRun, describeProgress } from "../../../../provider/state/describe-run";
import { assertLike } from "../../../support/assert-like";
import { buildAnnotatedNode, buildRecord } from "./build-record";

describe("describePreviousRun", () => {
  it("names the holder, the step and the backup", () => {
    const nodes = [buildAnnotatedNode({ cordon: "false" })];
    assertLike(
      describePreviousRun(buildRecord({ nodes })),
      "… not finish: alice@laptop, stack dev, process 7, started 2026-11-23 10:00 UTC. … no failure… upgrade-workers since 2026-11-23 10:20 UTC. … annotations on demo-worker-1. … /srv/backups/demo.snapshot on laptop. … current state …",
    );
  });

  it("omits what is unknown", () => {
    const kept = describePreviousRun(buildRecord({ backup: "s3://backups/demo.snapshot" }));
    assert.match(kept, / backup is s3:\/\/backups\/demo\.snapshot\. /);
    const line = describePreviousRun(buildRecord({ step: undefined, backup: undefined }));
    assert.doesNotMatch(line, /step|annotations|backup|failed|taint|undefined/);
  });

  it("names the failure, its checks and its cause", () => {
    const failed = { failure: "HEALTH_CHECK_CLOSED", failedChecks: ["alerts", "ping"] };
    assertLike(
      describePreviousRun(
        buildRecord({ ...failed, diagnosis: { code: failed.failure, cause: "Why." } }),
      ),
      `… failed with HEALTH_CHECK_CLOSED (…: alerts; ping). Why. …`,
    );
    assertLike(describePreviousRun(buildRecord({ failure: "NODE_BUSY" })), "… with NODE_BUSY. …");
  });

  it("is one short line for any record", () => {
    const text = fc.string({
      unit: fc.nat(0xffff).map((code) => String.fromCharCode(code)),
      maxLength: 400,
    });
    fc.assert(
      fc.property(fc.array(text, { maxLength: 14 }), text, (names, backup) => {
        const nodes = names.map((node) => buildAnnotatedNode({ node }));
        const line = describePreviousRun(buildRecord({ nodes, backup }));
        assert.doesNotMatch(line, /[\p{Cc}]/u);
        assert.ok(line.length < 4_000);
      }),
    );
  });
});

describe("describeProgress", () => {
  const own = holderIdentity(buildRecord().run);
  const records: readonly [what: string, facts: object, holder: string, lines: string][] = [
    ["a step and a backup", {}, own, "upgrade-workers demo.snapshot"],
    ["no backup yet", { backup: undefined }, own, "upgrade-workers"],
    ["no step", { step: undefined }, own, "demo.snapshot"],
    ["the record of another run", {}, "another run", ""],
  ];
  for (const [what, facts, holder, expected] of records)
    it(`names "${expected}" for ${what}`, () => {
      const lines = describeProgress(buildRecord(facts), { holder });
      const named = lines.map((line) => /upgrade-workers|demo\.snapshot/.exec(line)?.[0] ?? line);
      assert.equal(named.join(" "), expected);
    });
});
