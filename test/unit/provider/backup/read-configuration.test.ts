import assert from "node:assert/strict";
import { once } from "../../../../provider/backup/content";
import { clusterKeyIn } from "../../../../provider/backup/encryption/cluster-key";
import { readStoredConfiguration } from "../../../../provider/backup/read-configuration";
import { memoryCipher as cipher } from "../../../../simulator/in-process/memory-cipher";
import { buildRequest } from "../../../support/request-builder";
import { rowsOf } from "../../../support/rows-of";
import { configurationWithKey, disk } from "./stored-backups";

describe("readStoredConfiguration", () => {
  // The recorded location, where the file is, and what this job has; whether it is read.
  const rows = rowsOf(`
    /old/a.yaml.age      | /old   | a node     | read
    /old/a.yaml.age      | /old   | a key file | read
    /old/a.yaml.age      | /old   | no key     | unreadable
    /gone/a.yaml.age     | /store | a node     | read
    s3://b/a.yaml.age    | /store | a node     | read
    /gone/a.yaml.age     | /old   | a node     | unreadable
    /old/a.yaml          | /old   | no key     | read
  `);
  for (const [location = "", directory = "", has = "", expected = ""] of rows)
    it(`is ${expected} for ${location}, stored in ${directory}, with ${has}`, async () => {
      const ports = disk(0);
      const ofUser = await cipher.generateIdentity();
      const ofCluster = cipher.identityFrom(clusterKeyIn(configurationWithKey()) ?? assert.fail());
      const recipients = await cipher.recipientsOf(`${ofUser}\n${ofCluster}`);
      const clear = { size: 8, chunks: once(Buffer.from("previous")) };
      const { chunks } = await cipher.encrypt(clear, { recipients, passphrase: undefined });
      await ports.files.writeStream(`${directory}/a.yaml.age`, chunks, 0o600);
      await ports.files.writeText(`${directory}/a.yaml`, "previous", 0o600);
      if (has === "a key file") await ports.files.writeText("/key", ofUser, 0o600);
      const machineConfiguration = () =>
        has === "a node"
          ? Promise.resolve(configurationWithKey())
          : Promise.reject(new Error("down"));
      const stores = [{ kind: "folder", directory: "/store" }] as const;
      const backupStorage = { ...buildRequest().backupStorage, stores, keyPath: "/key" };
      const text = await readStoredConfiguration(
        {
          ...ports,
          talos: { machineConfiguration, persistentConfiguration: machineConfiguration },
        },
        { location, request: buildRequest({ backupStorage }), controlPlane: ["10.5.0.2"] },
      );
      assert.equal(text, expected === "read" ? "previous" : undefined);
    });
});
