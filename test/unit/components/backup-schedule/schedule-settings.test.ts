import assert from "node:assert/strict";
import {
  type EtcdBackupScheduleArgs,
  readScheduleSettings,
} from "../../../../components/backup-schedule/schedule-settings";
import { allArguments, minimalArguments, recipient } from "../support/schedule-arguments";

describe("readScheduleSettings", () => {
  it("applies defaults", () => {
    const settings = readScheduleSettings("nightly", minimalArguments);
    assert.equal(settings.namespace, "etcd-backup");
    assert.equal(settings.workingSpace, "10Gi");
    assert.deepEqual(settings.backup, {
      directory: "/var/lib/pulumi-talos-upgrade/backups",
      proof: "checksum",
      stores: [{ bucket: "backups", kind: "s3" }],
      encryption: { recipients: [recipient] },
    });
  });

  it("passes stores, recipients and retention to the backup", () => {
    const { backup } = readScheduleSettings("nightly", allArguments);
    assert.deepEqual(backup["encryption"], { recipients: [recipient] });
    assert.deepEqual(backup["retention"], { newest: 10, days: 90, perVersionPair: true });
    assert.equal(backup["storesRequired"], 1);
    assert.equal(backup["proof"], "read");
  });

  it("accepts a duration as the deadline", () => {
    const settings = readScheduleSettings("nightly", { ...allArguments, deadlineSeconds: "2h" });
    assert.equal(settings.deadlineSeconds, 7200);
  });

  for (const [property, wrong] of [
    ["schedule", { schedule: 3 }],
    ["timeZone", { timeZone: "Mars/Olympus" }],
    ["timeZone", { timeZone: "Local" }],
    ["timeZone", { timeZone: "+02:00" }],
    ["image", { image: "registry.example.org/backup" }],
    ["image", { image: "registry.example.org/backup:latest" }],
    ["clusterName", { clusterName: "" }],
    ["namespace", { namespace: "Upper" }],
    ["createNamespace", { createNamespace: "yes" }],
    ["stores", { stores: [] }],
    ["stores", { stores: undefined }],
    ["stores[0].bucket", { stores: [{ bucket: "-" }] }],
    ["stores[0].endpoint", { stores: [{ bucket: "abc", endpoint: "https://user:word@host" }] }],
    ["stores[0].secretKey", { stores: [{ bucket: "abc", secretKey: "x" }] }],
    ["storesRequired", { storesRequired: 2 }],
    ["credentialsSecret", { credentialsSecret: "A B" }],
    ["serviceAccountAnnotations.a", { serviceAccountAnnotations: { a: 1 } }],
    ["recipients[0]", { recipients: ["AGE-SECRET-KEY-1"] }],
    ["recipients", { recipients: [] }],
    ["retention", { retention: {} }],
    ["lease.name", { lease: { name: "Upper" } }],
    ["lease.durationSeconds", { lease: { durationSeconds: 60 } }],
    ["proof", { proof: "restore" }],
    ["workingSpace", { workingSpace: "much" }],
    ["workingStorageClass", { workingStorageClass: "-" }],
    ["tolerateControlPlane", { tolerateControlPlane: 1 }],
    ["deadlineSeconds", { deadlineSeconds: 59 }],
    ["shedule", { shedule: "@daily" }],
  ] as const) {
    it(`reports ${property} for ${JSON.stringify(wrong)}`, () => {
      assert.deepEqual(propertiesOf({ ...minimalArguments, ...wrong }), [property]);
    });
  }

  it("reports each validation error once, including an invalid name", () => {
    const wrong = { schedule: 3, image: "x", stores: [{ bucket: "-" }], proof: "all" };
    assert.deepEqual(propertiesOf(wrong, "Nightly"), [
      "name",
      "schedule",
      "image",
      "recipients",
      "proof",
      "stores[0].bucket",
    ]);
  });

  it("rejects arguments that are not an object", () => {
    for (const nothing of [null, undefined, "0 3 * * *"]) {
      const args = nothing as unknown as EtcdBackupScheduleArgs;
      assert.throws(() => readScheduleSettings("nightly", args), /args must be an object/);
    }
  });

  it("does not echo a private key that was passed as a recipient", () => {
    const recipients = ["AGE-SECRET-KEY-1QQQQ"];
    assert.throws(
      () => readScheduleSettings("nightly", { ...minimalArguments, recipients }),
      (error: Error) => !error.message.includes("QQQQ"),
    );
  });
});

function propertiesOf(args: object, name = "nightly"): string[] {
  try {
    readScheduleSettings(name, args as EtcdBackupScheduleArgs);
    return [];
  } catch (error) {
    const { message } = error as Error;
    assert.match(message, /^Code: INPUTS_WRONG$/m);
    const list = /^Why: (.*)\.$/m.exec(message)?.[1] ?? "";
    // A reason may itself contain a semicolon.
    return list.split(/; (?!the )/).map((invalid) => invalid.split(" ")[0] ?? "");
  }
}
