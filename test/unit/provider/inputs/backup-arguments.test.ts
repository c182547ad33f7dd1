import assert from "node:assert/strict";
import { backupArguments, backupStorageOf } from "../../../../provider/inputs/backup-arguments";
import { schemaErrors } from "../../../../provider/inputs/schema-errors";
import { defaultBackupStorage } from "../../../../provider/inputs/defaults";
import { inputContext } from "./minimal-inputs";

const recipient = `age1${"q".repeat(58)}`;
const s3 = { kind: "s3", bucket: "backups" };

function validationErrorsIn(given: unknown): string[] {
  const parsed = backupArguments.safeParse(given);
  if (parsed.success) return [];
  return schemaErrors(parsed.error.issues).map(({ property, reason }) => `${property}: ${reason}`);
}

const table: readonly (readonly [unknown, RegExp])[] = [
  [{ stores: [] }, /^stores: is empty/],
  [{ stores: "s3" }, /^stores: .*list/],
  [{ stores: [{ kind: "ftp" }] }, /^stores\[0\]\.?(kind)?: must be .*"folder", "s3" or "module"/],
  [{ stores: [{ ...s3, bucket: "a" }] }, /^stores\[0\]\.bucket: .*bucket name/],
  [{ stores: [{ ...s3, bucket: "s3://a" }] }, /^stores\[0\]\.bucket/],
  [{ stores: [{ ...s3, bukket: "a" }] }, /^stores\[0\]\.bukket: is not an argument$/],
  [{ stores: [{ ...s3, endpoint: "minio:9000" }] }, /endpoint: must be a URL/],
  [{ stores: [{ ...s3, endpoint: "https://me:secret@s3" }] }, /endpoint: contains credentials/],
  [{ stores: [{ ...s3, endpoint: "https://s3/?sig=secret" }] }, /endpoint: contains credentials/],
  [{ stores: [{ ...s3, prefix: "a b" }] }, /prefix: may contain/],
  [{ stores: [{ ...s3, kmsKeyId: "k" }] }, /kmsKeyId needs serverSideEncryption/],
  [{ stores: [{ ...s3, pathStyle: "yes" }] }, /pathStyle: .*true or false/],
  [{ stores: [{ kind: "folder" }] }, /^stores\[0\]\.directory: must be text/],
  [{ stores: [s3], storesRequired: 2 }, /^storesRequired: is 2, .* 1 store$/],
  [{ storesRequired: 0 }, /^storesRequired: .*whole number from 1/],
  [{ encryption: {} }, /^encryption: .*recipients or passphrasePath/],
  [{ encryption: { recipients: [recipient], passphrasePath: "p" } }, /^encryption: needs either/],
  [
    { encryption: { recipients: ["AGE-SECRET-KEY-1QQQ"] } },
    /recipients\[0\]: .*age recipient.*secret key/,
  ],
  [{ encryption: { recipient: [] } }, /^encryption\.recipient: is not an argument/],
  [{ maxAgeSeconds: 0 }, /^maxAgeSeconds: .*above 0/],
  [{ retention: {} }, /^retention: needs newest or days/],
  [{ retention: { perVersionPair: true } }, /^retention: needs newest or days/],
  [{ retention: { newest: 0 } }, /^retention\.newest: .*whole number from 1/],
  [{ retention: { days: 1.5 } }, /^retention\.days: .*whole number/],
];

describe("backupArguments", () => {
  for (const [given, wanted] of table) {
    it(`rejects ${JSON.stringify(given)}`, () => {
      const validationErrors = validationErrorsIn(given);
      assert.ok(
        validationErrors.some((invalid) => wanted.test(invalid)),
        validationErrors.join("\n"),
      );
      assert.ok(!validationErrors.join().includes("secret@"));
    });
  }

  it("reports all validation errors at once", () => {
    const given = {
      stores: [{ ...s3, bucket: "" }],
      maxAgeSeconds: -1,
      retention: { newest: "x" },
    };
    assert.equal(validationErrorsIn(given).length, 3);
  });
});

const storageOf = (given: unknown) => backupStorageOf(backupArguments.parse(given), inputContext);

describe("backupStorageOf", () => {
  const keyPath = "/home/operator/config/backup-key.txt";

  it("defaults to the backup directory", () => {
    const expected = { ...defaultBackupStorage, keyPath, isDefaultLocation: true };
    assert.deepEqual(backupStorageOf(undefined, inputContext), expected);
    assert.deepEqual(storageOf({ proof: "read" }), expected);
  });

  it("applies store defaults and resolves paths against the program's directory", () => {
    const stores = [
      { kind: "folder", directory: "../kept" },
      { kind: "s3", bucket: "backups", prefix: "/prod/" },
      { kind: "s3", bucket: "backups", endpoint: "https://s3.example.org", region: "eu" },
      { kind: "s3", bucket: "backups", serverSideEncryption: "kms", kmsKeyId: "alias/etcd" },
      { kind: "module", module: "./ftp.js" },
      { kind: "module", module: "ftp-store", options: { host: "h" } },
    ];
    const aws = { kind: "s3", bucket: "backups", region: undefined, endpoint: undefined };
    const plain = { prefix: "", pathStyle: false, serverSideEncryption: { kind: "none" } };
    assert.deepEqual(storageOf({ stores }), {
      ...defaultBackupStorage,
      keyPath,
      required: 6,
      stores: [
        { kind: "folder", directory: "/srv/kept" },
        { ...aws, ...plain, prefix: "prod" },
        { ...aws, ...plain, endpoint: "https://s3.example.org", region: "eu", pathStyle: true },
        { ...aws, ...plain, serverSideEncryption: { kind: "kms", keyId: "alias/etcd" } },
        { kind: "module", module: "/srv/program/ftp.js", options: {} },
        { kind: "module", module: "ftp-store", options: { host: "h" } },
      ],
    });
  });

  it("reads the remaining settings", () => {
    const storage = storageOf({
      stores: [
        { kind: "folder", directory: "/a" },
        { kind: "folder", directory: "/b" },
      ],
      storesRequired: "1",
      encryption: { recipients: [recipient] },
      maxAgeSeconds: 3600,
      retention: { newest: 7, days: "30", perVersionPair: true },
    });
    assert.equal(storage.required, 1);
    assert.deepEqual(storage.encryption, { recipients: [recipient], passphrasePath: undefined });
    assert.equal(storage.maxAgeMs, 3_600_000);
    const thirtyDays = 30 * 86_400_000;
    assert.deepEqual(storage.retention, {
      newest: 7,
      youngerThanMs: thirtyDays,
      perVersionPair: true,
    });
    assert.deepEqual(storageOf({ encryption: { passphrasePath: "secret" } }).encryption, {
      recipients: [],
      passphrasePath: "/srv/program/secret",
    });
  });
});
