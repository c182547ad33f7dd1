import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { scheduleObjects } from "../../../components/backup-schedule/schedule-objects";
import { readScheduleSettings } from "../../../components/backup-schedule/schedule-settings";
import { EtcdBackupSchedule } from "../../../components";
import { projectRoot } from "../../../scripts/project-root";
import { recordResources } from "./support/record-resources";
import { allArguments, minimalArguments } from "./support/schedule-arguments";

describe("EtcdBackupSchedule", function () {
  for (const args of [minimalArguments, allArguments]) {
    const made = (args.createNamespace ?? true) ? "with" : "without";
    it(`registers every object as rendered, ${made} the namespace`, async () => {
      const registered = recordResources();
      new EtcdBackupSchedule("nightly", args);
      await pulumi.runtime.disconnect();
      const settings = readScheduleSettings("nightly", args);
      const clusterName = args.clusterName ?? `${pulumi.getProject()}-${pulumi.getStack()}`;
      const objects = scheduleObjects("nightly", { ...settings, clusterName });
      const wanted = Object.values(objects).filter((object) => object !== undefined);
      const inputs = registered
        .filter(({ type }) => type.startsWith("kubernetes:"))
        .map((resource) => resource.inputs);
      assert.deepEqual(sorted(inputs), sorted(wanted));
    });
  }

  it("registers nothing if an argument is invalid", async () => {
    const registered = recordResources();
    const wrong = { ...minimalArguments, timeZone: "Mars/Olympus" };
    assert.throws(() => new EtcdBackupSchedule("nightly", wrong), /timeZone/);
    await pulumi.runtime.disconnect();
    assert.deepEqual(registered, []);
  });

  it("can be imported without loading @pulumi/kubernetes", () => {
    const module = join(projectRoot(), "dist", "components", "index.js");
    const script = `require(${JSON.stringify(module)}); console.log(Object.keys(require.cache).filter((path) => path.includes("@pulumi/kubernetes")).length)`;
    assert.equal(execFileSync(process.execPath, ["-e", script], { encoding: "utf8" }).trim(), "0");
  });
});

function sorted(objects: readonly object[]): unknown[] {
  const plain = JSON.parse(JSON.stringify(objects)) as Record<string, unknown>[];
  const key = (object: Record<string, unknown>) =>
    `${String(object["apiVersion"])} ${String(object["kind"])}`;
  return plain.toSorted((a, b) => key(a).localeCompare(key(b)));
}
