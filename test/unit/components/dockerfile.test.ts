import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { backupPod } from "../../../components/backup-schedule/schedule-objects";
import { readScheduleSettings } from "../../../components/backup-schedule/schedule-settings";
import { backupCommand } from "../../../cli/backup/backup";
import { projectRoot } from "../../../scripts/project-root";
import { leastArguments } from "./support/schedule-arguments";

const dockerfile = readFileSync(join(projectRoot(), "Dockerfile"), "utf8");
const lines = dockerfile.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
const wordsOf = (instruction: string) =>
  lines
    .filter((line) => line.startsWith(`${instruction} `))
    .map((line) => line.split(" ").slice(1));

// Builds no image. Its entry point is tested in test/integration/wire/scheduled-backup.slow.test.ts.
describe("the Dockerfile", () => {
  const pod = backupPod("nightly", readScheduleSettings("nightly", leastArguments), "/etc/config");
  const [container] = pod.containers;

  it("runs as the user that the pod asks for, by its number", () => {
    const { runAsUser, runAsGroup } = pod.securityContext;
    assert.deepEqual(wordsOf("USER").at(-1), [`${String(runAsUser)}:${String(runAsGroup)}`]);
  });

  it("has an entry point that the pod's arguments go on with", () => {
    const words = JSON.parse(wordsOf("ENTRYPOINT").at(-1)?.join(" ") ?? "[]") as string[];
    assert.equal(words.at(-1), backupCommand.name);
    const [flag = ""] = container?.args ?? [];
    assert.ok(Object.hasOwn(backupCommand.flags, flag.replace(/^--/, "")));
    const [, program = ""] = words;
    assert.ok(existsSync(join(projectRoot(), program.replace("/opt/pulumi-talos-upgrade/", ""))));
  });

  it("takes of this project what its command needs, and installs what the lock file says", () => {
    const copied = wordsOf("COPY").map((words) => words.join(" "));
    const { files } = JSON.parse(readFileSync(join(projectRoot(), "package.json"), "utf8")) as {
      readonly files: readonly string[];
    };
    const rooms = files.flatMap((file) => /^dist\/(\w+)\/.*\.js$/.exec(file)?.[1] ?? []);
    // A Pulumi program alone loads the components, and a rehearsal the others.
    const unneeded = ["components", "simulator"];
    for (const room of rooms.filter((each) => !unneeded.includes(each))) {
      assert.ok(copied.includes(`--from=build /build/dist/${room} ./dist/${room}`), room);
    }
    assert.ok(copied.includes("package.json package-lock.json ./"));
    assert.match(dockerfile, /^RUN npm ci --omit=dev /m);
  });

  it("sends neither secrets nor what was built here to the builder", () => {
    const ignored = readFileSync(join(projectRoot(), ".dockerignore"), "utf8").split("\n");
    for (const name of [".git", "node_modules", "dist", "talos-backups", "**/talosconfig"]) {
      assert.ok(ignored.includes(name), name);
    }
  });
});
