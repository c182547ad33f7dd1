import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { backupStores } from "../../../../provider/backup/stores/open-stores";
import { provideUserKey, userKeyFindings } from "../../../../provider/backup/user-key";
import type { InputContext } from "../../../../provider/inputs/backup-directory";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import type { Request } from "../../../../provider/model/request";
import { rowsOf } from "../../../support/rows-of";
import { sampleError } from "../../../support/sample-error";
import { tempDirectory } from "../../../support/temp-directory";
import { userDirectoriesIn } from "../../../support/user-directories";
import { recipient } from "../../components/support/schedule-arguments";
import { inputContext, minimalInputs } from "../inputs/minimal-inputs";
import { disk, workstation } from "./stored-backups";

function requestOf(backup: object, context: InputContext): Request {
  const parsed = parseRequest({ ...minimalInputs, backup }, context);
  assert.ok(parsed.kind === "request");
  return parsed.request;
}

const bucket = { kind: "s3", bucket: "backups" };
const settings: Readonly<Record<string, object>> = {
  nothing: {},
  directory: { directory: "/mnt/backups" },
  bucket: { stores: [bucket] },
  "bucket and directory": { stores: [bucket, { kind: "folder", directory: "/mnt/backups" }] },
  "directory and recipients": {
    directory: "/mnt/backups",
    encryption: { recipients: [recipient] },
  },
};

const environments: Readonly<Record<string, InputContext["environment"]>> = {
  CI: { CI: "true" },
  "CI with the key": { CI: "true" },
  Jenkins: { JENKINS_URL: "https://ci.example.org" },
  pod: { KUBERNETES_SERVICE_HOST: "10.96.0.1" },
};

const containerMounts = `\
1 0 0:1 / / rw - overlay overlay rw,upperdir=/var/lib/docker/overlay2/a/diff
2 1 8:1 /backups /mnt/backups rw - ext4 /dev/sda1 rw
`;

describe("the user's key", () => {
  // The default directory in CI has no blocker, because the run refuses that location.
  const rows = rowsOf(`
    workstation     | nothing                  | generated
    workstation     | directory                | generated
    workstation     | bucket                   | generated
    workstation     | directory and recipients | not needed
    CI              | nothing                  | not needed
    CI              | bucket                   | not needed
    CI              | directory                | required
    CI              | bucket and directory     | required
    CI              | directory and recipients | not needed
    CI with the key | directory                | not needed
    Jenkins         | nothing                  | required
    pod             | directory                | required
    pod             | bucket                   | not needed
    container       | directory                | required
    read-only home  | directory                | required
    read-only home  | bucket                   | not needed
  `);
  for (const [name = "", backup = "", expected = ""] of rows)
    it(`is ${expected} on ${name} with ${backup}`, async () => {
      const context = { ...inputContext, environment: environments[name] ?? {} };
      const request = requestOf(settings[backup] ?? assert.fail(backup), context);
      const ports = disk(0);
      if (name === "CI with the key")
        await ports.files.writeText(request.backupStorage.keyPath ?? "", "a key", 0o600);
      const machine = {
        ...ports,
        ...workstation,
        inputContext: () => context,
        readMounts: () => Promise.resolve(name === "container" ? containerMounts : ""),
        assertCanHoldBackups: () =>
          name === "read-only home"
            ? Promise.reject(sampleError("BACKUP_FOLDER_UNWRITABLE"))
            : Promise.resolve(),
      };
      const before = ports.files.contents.size;
      const findings = await userKeyFindings(request, machine);
      assert.deepEqual(
        findings.map(({ code, severity }) => `${severity} ${code}`),
        expected === "required" ? ["blocker backup-key-needed"] : [],
      );
      await provideUserKey(request, machine, ports.reporter);
      assert.equal(ports.files.contents.size - before, expected === "generated" ? 1 : 0);
    });

  it("is generated and announced once, also by concurrent stacks, and only its owner can read it", async () => {
    const context = { ...inputContext, userDirectories: userDirectoriesIn(tempDirectory()) };
    const request = requestOf({ directory: "/mnt/backups" }, context);
    const path = request.backupStorage.keyPath ?? "";
    const { reporter, lines } = disk(0);
    const stores = backupStores({ files: systemFiles, clock: systemClock });
    const machine = { ...workstation, files: systemFiles, backupStores: stores };
    const provide = async (): Promise<string> => {
      await provideUserKey(request, machine, reporter);
      return readFileSync(path, "utf8");
    };
    const keys = [...(await Promise.all([provide(), provide(), provide()])), await provide()];
    assert.equal(new Set(keys).size, 1);
    assert.equal(lines.length, 1);
    assert.ok(lines[0]?.includes(path) && !lines[0].includes("AGE-SECRET"));
    assert.deepEqual(readdirSync(dirname(path)), ["backup-key.txt"]);
    assert.equal(statSync(path).mode & 0o777, 0o600);
  });
});
