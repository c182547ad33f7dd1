import assert from "node:assert/strict";
import { addedEntries, allowCommand } from "../../../../../../provider/errors/commands";
import { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import type { Request } from "../../../../../../provider/model/request";
import {
  rememberAcceptingEntries,
  withAcceptingEntries,
} from "../../../../../../provider/run/recovery/advice/accepting-entries";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { buildRequest, allowing } from "../../../../../support/request-builder";
import { jobStateAfter } from "../../job-state";
import { withAllowScope } from "../../../../../../provider/plan/allow-scope";
import { buildSnapshot } from "../../../../../support/snapshot-builder";

const [app, db] = ["lose-workload:apps/app@1.13.9", "lose-workload:apps/db@1.13.9"];
const boots = "overrule:boots@1.13.9";

const rollback = { undone: "w-1", failure: "", reason: "" };

describe("the entries that accept a failure", () => {
  // An entry that is in force has not prevented the failure. Were it to release the hold, every job would repeat it.
  // prettier-ignore
  const rows: readonly [string, offered: string[], Partial<Request>, stored: string[]][] = [
    ["are those that its error offers", [app, db], {}, [app, db]],
    ["exclude one that is in force", [app, db], { allow: allowing("lose-workload:apps/app") }, [db]],
    ["are none if all are in force", [app], { allow: allowing("lose-workload:apps/app") }, []],
    ["exclude what the upgrade's other version overrules", [boots], { allow: allowing("overrule:boots@1.35.4") }, []],
    ["include what an earlier upgrade has overruled", [boots], { allow: allowing("overrule:boots@1.13.4") }, [boots]],
    ["never include a hazard", ["force-drain@1.13.9"], {}, []],
  ];
  for (const [title, offered, settings, stored] of rows)
    it(title, () => {
      const requested = { talosVersion: "1.13.9", kubernetesVersion: "1.35.4" };
      const request = withAllowScope(
        buildRequest({ ...settings, ...requested }),
        buildSnapshot(requested),
        undefined,
      );
      const run = { request, ...jobStateAfter() } as RunState;
      const values = { node: "w-1", change: "Talos 1.13.9", accept: allowCommand([], ...offered) };
      rememberAcceptingEntries(run, new UpgradeError("CHANGED_NODE_REBOOTED", { values }));
      const ending = new UpgradeError("ROLLBACK_DID_NOT_HELP", { values: rollback });
      assert.deepEqual(addedEntries(withAcceptingEntries(run, ending).text), stored);
    });
});

describe("the entry that an error offers", () => {
  const valuesOf = (entry: string) => ({
    node: "w-1",
    change: "Talos 1.13.9",
    accept: allowCommand([], entry),
  });
  const errors = {
    "its own error": (entry: string) =>
      new UpgradeError("CHANGED_NODE_REBOOTED", { values: valuesOf(entry) }),
    "a rollback that has helped": () =>
      new UpgradeError("ROLLED_BACK", { values: { undone: "w-1", failure: "" } }),
    "a rollback that has not helped": () =>
      new UpgradeError("ROLLBACK_DID_NOT_HELP", { values: rollback }),
  };
  const counterTests = { confirmed: "works", open: "untested" } as const;
  // prettier-ignore
  const rows = [
    [boots, "open", "its own error", true],
    [boots, "confirmed", "its own error", false],
    [boots, "open", "a rollback that has helped", false],
    [boots, "confirmed", "a rollback that has helped", false],
    [boots, "open", "a rollback that has not helped", true],
    [app, "confirmed", "its own error", true],
    [app, "confirmed", "a rollback that has helped", true],
  ] as const;
  for (const [entry, state, ending, isOffered] of rows)
    it(`${isOffered ? "is" : "is not"} ${entry} for a regression that is ${state}, in ${ending}`, () => {
      const requested = { talosVersion: "1.13.9" };
      const request = withAllowScope(buildRequest(requested), buildSnapshot(requested), undefined);
      const run = { request, ...jobStateAfter() } as RunState;
      const withoutChange = counterTests[state];
      run.regressions.conclude(
        {
          signal: "boots",
          subject: "w-1",
          nodes: ["w-1"],
          symptom: "it has rebooted",
          impact: "node",
          evidence: { withChange: "keeps-failing", withoutChange },
        },
        { isTestable: true },
      );
      rememberAcceptingEntries(run, errors["its own error"](entry));
      const { text } = withAcceptingEntries(run, errors[ending](entry));
      assert.deepEqual(addedEntries(text), isOffered ? [entry] : []);
    });
});
