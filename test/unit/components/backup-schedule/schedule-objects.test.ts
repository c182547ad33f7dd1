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
import { backupArguments } from "../../../../provider/inputs/backup-arguments";
import { allArguments, minimalArguments } from "../support/schedule-arguments";

const directory = join(projectRoot(), "test/unit/components/backup-schedule");

const objectsOf = (args: typeof minimalArguments) =>
  scheduleObjects("nightly", readScheduleSettings("nightly", args));

const configOf = (args: typeof minimalArguments) =>
  parse(objectsOf(args).configMap.data["backup.yaml"]) as Record<"backup" | "timeouts", unknown>;

describe("scheduleObjects", () => {
  for (const [golden, args] of [
    ["least.golden.json", minimalArguments],
    ["all.golden.json", allArguments],
  ] as const) {
    it(`renders the objects in ${golden}`, () => {
      const written: unknown = JSON.parse(readFileSync(join(directory, golden), "utf8"));
      assert.deepEqual(JSON.parse(JSON.stringify(objectsOf(args))), written);
    });
  }

  it("grants list access to the counted kinds only for the read level", () => {
    const listed = (args: typeof minimalArguments) =>
      objectsOf(args)
        .clusterRole.rules.slice(4)
        .flatMap(({ resources }) => resources);
    assert.deepEqual(listed(allArguments).toSorted(), [...countedResources].sort());
    assert.deepEqual(listed(minimalArguments), []);
  });

  it("renders a backup configuration that the resource accepts", () => {
    const { backup } = configOf(allArguments);
    assert.equal(backupArguments.safeParse(backup).success, true);
  });

  it("gives the snapshot half of the backup's deadline", () => {
    const { timeouts } = configOf({ ...minimalArguments, deadlineSeconds: 86_400 });
    assert.deepEqual(timeouts, { backupSeconds: 43_200 });
  });
});

const podOf = (args: typeof minimalArguments) =>
  backupPod("nightly", readScheduleSettings("nightly", args), "/etc/x/backup.yaml");

describe("backupPod", () => {
  it("mounts the talosconfig at the path that Talos clients use", () => {
    const { volumes, containers } = podOf(minimalArguments);
    const [talos] = volumes;
    assert.deepEqual(talos, {
      name: "talos",
      secret: { secretName: "nightly", defaultMode: 0o440 },
    });
    assert.equal(containers[0]?.volumeMounts[0]?.mountPath, "/var/run/secrets/talos.dev");
  });

  it("references credentials only if a Secret is set", () => {
    const names = (args: typeof minimalArguments) =>
      podOf(args).containers[0]?.env.map(({ name }) => name);
    assert.deepEqual(names(minimalArguments), ["HOME", "TMPDIR"]);
    assert.deepEqual(names(allArguments), [
      "HOME",
      "TMPDIR",
      "AWS_ACCESS_KEY_ID",
      "AWS_SECRET_ACCESS_KEY",
      "AWS_SESSION_TOKEN",
    ]);
  });

  it("limits its working space, and claims a volume if a storage class is set", () => {
    assert.ok(JSON.stringify(podOf(minimalArguments)).includes('"emptyDir":{"sizeLimit":"10Gi"}'));
    assert.ok(JSON.stringify(podOf(allArguments)).includes('"requests":{"storage":"20Gi"}'));
  });

  it("tolerates control-plane nodes only if configured", () => {
    assert.equal("tolerations" in podOf(minimalArguments), false);
    assert.equal("tolerations" in podOf(allArguments), true);
  });
});
