import assert from "node:assert/strict";
import { findKeys } from "../../../../../cli/backup/restore/find-keys";
import { once } from "../../../../../provider/backup/content";
import { openCipher } from "../../../../../provider/backup/encryption/age";
import { clusterKeyIn } from "../../../../../provider/backup/encryption/cluster-key";
import { redact } from "../../../../../provider/errors/redact";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { rowsOf } from "../../../../support/rows-of";
import { encryptBytes, keyPair } from "../../../provider/backup/encryption/scenarios";
import { configurationWithKey } from "../../../provider/backup/stored-backups";
import { textOf } from "../../../provider/backup/support";

describe("findKeys", () => {
  // --identity, the key file and the nodes; whether a key is found, and whether the nodes are contacted.
  const rows = rowsOf(`
                  | user     |       | found |
                  |          | ours  | found | contacted
                  | stranger | ours  | found | contacted
                  | damaged  | ours  | found | contacted
    user          |          |       | found |
    configuration |          |       | found |
    stranger      | user     |       | found |
                  |          |       | none  | contacted
    stranger      | stranger | other | none  | contacted
  `);
  for (const [identity = "", keyFile = "", nodes = "", expected, contacted = ""] of rows)
    it(`is ${expected ?? ""} with [${identity}] as --identity, [${keyFile}] in the key file and [${nodes}] nodes`, async () => {
      const [cipher, user, stranger] = [await openCipher(), await keyPair(), await keyPair()];
      const keyOf = (text: string) => clusterKeyIn(text) ?? assert.fail();
      const configuration = configurationWithKey();
      const ofCluster = await cipher.recipientsOf(cipher.identityFrom(keyOf(configuration)));
      const to = { recipients: [...ofCluster, user.recipient], passphrase: undefined };
      const file = await encryptBytes(cipher, Buffer.from("etcd"), to);
      const texts: Readonly<Record<string, string>> = {
        user: user.identity,
        stranger: stranger.identity,
        damaged: "AGE-SECRET-KEY-1",
        configuration,
      };
      let wasContacted = false;
      const found = await findKeys(cipher, () => once(file), {
        identity: texts[identity],
        passphrase: undefined,
        readKeyFile: () => Promise.resolve(texts[keyFile]),
        readClusterKey: () => {
          wasContacted = true;
          if (nodes === "") return Promise.reject(new Error("unreachable"));
          return Promise.resolve(
            keyOf(nodes === "ours" ? configuration : configurationWithKey("x")),
          );
        },
      });
      assert.deepEqual([found.kind, wasContacted], [expected, contacted !== ""]);
      if (found.kind === "none") assert.doesNotMatch(found.reason, /AGE-SECRET/);
      else assert.equal(await textOf(cipher.decrypt(once(file), found.identities)), "etcd");
    });

  it("reports why a key is not available, and does not call it wrong", async () => {
    const [cipher, user, stranger] = [await openCipher(), await keyPair(), await keyPair()];
    const to = { recipients: [user.recipient], passphrase: undefined };
    const file = await encryptBytes(cipher, Buffer.from("etcd"), to);
    const values = { path: "the stack prod", problem: "vault.example:8200 refused the connection" };
    const found = await findKeys(cipher, () => once(file), {
      identity: undefined,
      passphrase: undefined,
      readKeyFile: () => Promise.resolve(stranger.identity),
      readClusterKey: () => Promise.reject(new UpgradeError("STACK_FILE_UNUSABLE", { values })),
    });
    const reason = redact(found.kind === "none" ? found.reason : "");
    assert.ok(reason.includes(values.problem), reason);
    assert.doesNotMatch(reason, /no key decrypts|redacted/);
  });

  it("reports a damaged file as such, and contacts no node for it", async () => {
    const [cipher, { identity, recipient }] = [await openCipher(), await keyPair()];
    const to = { recipients: [recipient], passphrase: undefined };
    const file = await encryptBytes(cipher, Buffer.from("etcd"), to);
    const found = await findKeys(cipher, () => once(file.subarray(0, -1)), {
      identity,
      passphrase: undefined,
      readKeyFile: () => Promise.resolve(undefined),
      readClusterKey: () => assert.fail("the nodes were contacted"),
    });
    assert.deepEqual(found, { kind: "none", reason: "its content is corrupt or truncated" });
  });
});
