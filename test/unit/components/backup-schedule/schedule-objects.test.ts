import { join } from "node:path";
import { readFileSync } from "node:fs";
import assert from "node:assert/strict";
import { parse } from "yaml";
import { projectRoot } from "../../../../scripts/project-root";
import {
  backupPod,
  scheduleObjects,
} from "../../../../components/backup-schedule/schedule-objects";
import { readScheduleSettings } from "../../../../components/backup-schedule/schedule-settings";
import { countedResources } from "../../../../provider/ports/object-counts";
import { backupArguments } from "../../../../provider/backup/arguments";
import { allArguments, leastArguments } from "../support/schedule-arguments";

const folder = join(projectRoot(), "test/unit/components/backup-schedule");

const objectsOf = (args: typeof leastArguments) =>
  scheduleObjects("nightly", readScheduleSettings("nightly", args));

const configOf = (args: typeof leastArguments) =>
  parse(objectsOf(args).configMap.data["backup.yaml"]) as Record<"backup" | "timeouts", unknown>;

describe("scheduleObjects", () => {
  for (const [golden, args] of [
    ["least.golden.json", leastArguments],
    ["all.golden.json", allArguments],
  ] as const) {
    it(`makes the objects of ${golden}`, () => {
      const written: unknown = JSON.parse(readFileSync(join(folder, golden), "utf8"));
      assert.deepEqual(JSON.parse(JSON.stringify(objectsOf(args))), written);
    });
  }

  it("lets the pod list exactly what the proof counts, and nothing of it for checksum", () => {
    const listed = (args: typeof leastArguments) =>
      objectsOf(args)
        .clusterRole.rules.slice(4)
        .flatMap(({ resources }) => resources);
    assert.deepEqual(listed(allArguments).toSorted(), [...countedResources].sort());
    assert.deepEqual(listed(leastArguments), []);
  });

  it("configures a backup that the resource would take too", () => {
    const { backup } = configOf(allArguments);
    assert.equal(backupArguments.safeParse(backup).success, true);
  });

  it("gives the snapshot half of the time that the whole backup has", () => {
    const { timeouts } = configOf({ ...leastArguments, deadlineSeconds: 86_400 });
    assert.deepEqual(timeouts, { backupSeconds: 43_200 });
  });
});

const podOf = (args: typeof leastArguments) =>
  backupPod("nightly", readScheduleSettings("nightly", args), "/etc/x/backup.yaml");

describe("backupPod", () => {
  it("mounts the talosconfig that Talos writes, where its clients look", () => {
    const { volumes, containers } = podOf(leastArguments);
    const [talos] = volumes;
    assert.deepEqual(talos, {
      name: "talos",
      secret: { secretName: "nightly", defaultMode: 0o440 },
    });
    assert.equal(containers[0]?.volumeMounts[0]?.mountPath, "/var/run/secrets/talos.dev");
  });

  it("takes credentials by reference and only where a Secret is named", () => {
    const names = (args: typeof leastArguments) =>
      podOf(args).containers[0]?.env.map(({ name }) => name);
    assert.deepEqual(names(leastArguments), ["HOME", "TMPDIR"]);
    assert.deepEqual(names(allArguments), [
      "HOME",
      "TMPDIR",
      "AWS_ACCESS_KEY_ID",
      "AWS_SECRET_ACCESS_KEY",
      "AWS_SESSION_TOKEN",
    ]);
  });

  it("bounds its room, and claims a volume where a class is named", () => {
    assert.ok(JSON.stringify(podOf(leastArguments)).includes('"emptyDir":{"sizeLimit":"10Gi"}'));
    assert.ok(JSON.stringify(podOf(allArguments)).includes('"requests":{"storage":"20Gi"}'));
  });

  it("runs on control-plane nodes only where it may", () => {
    assert.equal("tolerations" in podOf(leastArguments), false);
    assert.equal("tolerations" in podOf(allArguments), true);
  });
});
