import assert from "node:assert/strict";
import type { Node } from "../../../../provider/model/node";
import type { OpenRollback } from "../../../../provider/model/unresolved";
import { nextRollbackStep, type RollbackStep } from "../../../../provider/state/rollbacks";
import { buildNode } from "../../../support/snapshot-builder";

const rollback = {
  code: "NODE_HAS_LESS",
  bootId: "failed",
  version: "1.13.4",
  configuration: "new",
  hasPassed: false,
  isRequested: false,
};
const system: OpenRollback = {
  node: "worker",
  isControlPlane: false,
  from: "1.13.0",
  image: "example.org/installer:v1.13.4",
  rollback,
};
const requested = { ...system, rollback: { ...rollback, isRequested: true } };
const both = { ...system, staged: { fields: "machine.env" }, configuration: "old" };
const configuration = { ...both, from: "1.13.4", image: "" };
const schematic = { ...requested, from: "1.13.4", schematic: "previous" };
const later = { bootId: "later" };
const staged = (digest: string) => ({ digest, fields: [], images: {}, settings: [] });

const rows: readonly (readonly [string, OpenRollback, Partial<Node>, RollbackStep])[] = [
  ["is in the boot that failed", system, {}, "reboot"],
  ["never finishes that boot", system, { stage: "booting" }, "reboot"],
  ["has not received the request", requested, {}, "reboot"],
  ["has received the request", requested, { stage: "rebooting" }, "wait"],
  ["has restarted by itself", system, later, "reboot"],
  ["runs the new version despite the request", requested, later, "abandon"],
  ["runs its old version", requested, { ...later, talosVersion: "1.13.0" }, "verify"],
  ["was rolled back by hand", system, { ...later, talosVersion: "1.13.0" }, "verify"],
  ["was upgraded by hand", system, { ...later, talosVersion: "1.13.6" }, "abandon"],
  [
    "runs its old schematic",
    schematic,
    { ...later, schematic: { id: "previous", factory: undefined } },
    "verify",
  ],
  ["keeps its new schematic", schematic, later, "abandon"],
  ["runs the configuration that failed", configuration, {}, "reboot"],
  ["runs its old configuration", configuration, { ...later, configurationDigest: "old" }, "verify"],
  ["was reconfigured by hand", configuration, { configurationDigest: "third" }, "abandon"],
  ["has its old configuration staged", configuration, { staged: staged("old") }, "reboot"],
  ["has a correction staged", configuration, { staged: staged("third") }, "abandon"],
  ["has an unrelated configuration staged", system, { staged: staged("third") }, "reboot"],
  ["has only its old configuration", both, { ...later, configurationDigest: "old" }, "reboot"],
  ["has only its old version", both, { ...later, talosVersion: "1.13.0" }, "abandon"],
];

describe("nextRollbackStep", () => {
  for (const [title, open, facts, step] of rows)
    it(`is ${step} for a node that ${title}`, () => {
      const failed = { talosVersion: "1.13.4", bootId: "failed", configurationDigest: "new" };
      assert.equal(
        nextRollbackStep(open, buildNode({ role: "worker", number: 1 }, { ...failed, ...facts })),
        step,
      );
    });
});
