import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  inventoryFacts,
  type InventoryResponses,
} from "../../../provider/adapters/talos/inventory-facts";
import type { Inventory } from "../../../provider/model/inventory";
import { compareInventory } from "../../../provider/verify/compare-inventory";
import { projectRoot } from "../../../scripts/project-root";

export interface InventorySample {
  /** Milliseconds since 1970. */
  readonly at: number;
  /** Without the machine configuration, which is secret. */
  readonly responses: InventoryResponses;
}

/** A real node before and after an upgrade on which its extension service crashes. */
export interface InventoryRecording {
  readonly before: InventorySample;
  /** Between two crashes. */
  readonly after: InventorySample;
}

export const serviceName = "agent";
const recordingPath = join(projectRoot(), "test/integration/contract/talos-crash-loop.json");

export function writeRecording(recording: InventoryRecording): void {
  const replacer = (_: string, value: unknown): unknown =>
    typeof value === "bigint" ? String(value) : value;
  writeFileSync(recordingPath, `${JSON.stringify(recording, replacer, 2)}\n`);
}

export function readRecording(): InventoryRecording {
  const reviver = (key: string, value: unknown): unknown =>
    key === "seconds" && typeof value === "string" ? BigInt(value) : value;
  return JSON.parse(readFileSync(recordingPath, "utf8"), reviver) as InventoryRecording;
}

export function isReportedRunning({ responses }: InventorySample): boolean {
  const service = responses.services?.services.find(({ id }) => id === `ext-${serviceName}`);
  return service?.state === "Running";
}

function decode({ at, responses }: InventorySample): Inventory {
  return inventoryFacts({ ...responses, configuration: "{}" }, at);
}

export function assertShowsCrashLoop({ before, after }: InventoryRecording): void {
  assert.ok(isReportedRunning(before) && isReportedRunning(after));
  const { failures, unchecked } = compareInventory(decode(before), decode(after));
  assert.deepEqual(failures, [{ kind: "extension-service", name: `ext-${serviceName}` }]);
  assert.deepEqual(unchecked, []);
  const anHourLater = decode({ ...after, at: after.at + 3_600_000 });
  assert.deepEqual(compareInventory(decode(before), anHourLater).failures, []);
  for (const part of ["linkSpecs", "addressSpecs", "operatorSpecs"] as const)
    assert.notEqual(before.responses[part], undefined, part);
}
