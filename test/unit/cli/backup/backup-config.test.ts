import assert from "node:assert/strict";
import { stringify } from "yaml";
import { memoryFiles } from "../../../../simulator/in-process/memory-files";
import { readBackupConfig } from "../../../../cli/backup/backup-config";
import { redact } from "../../../../provider/errors/redact";
import { assertLike } from "../../../support/assert-like";

async function read(text: string | undefined, variables = {}) {
  const files = memoryFiles();
  if (text !== undefined) files.writeBytes("/srv/job/backup.yaml", Buffer.from(text));
  return readBackupConfig("job/backup.yaml", { directory: "/srv", files, variables });
}

const good = {
  talosconfigPath: "talosconfig",
  kubeconfigPath: "/etc/kubeconfig",
  backup: { directory: "work", proof: "checksum", retention: { newest: 3 } },
};

async function validationErrorsOf(text: string | undefined): Promise<readonly string[]> {
  const config = await read(text);
  assert.equal(config.kind, "invalid");
  return config.validationErrors.map(({ property, reason }) => `${property} ${reason}`);
}

describe("readBackupConfig", () => {
  it("reads cluster access and backup settings, and resolves paths against the file", async () => {
    const config = await read(stringify(good));
    assert.equal(config.kind, "request", JSON.stringify(config));
    const { talosconfig, kubeconfig, backupDirectory, backupVerification, backupStorage } =
      config.request;
    assert.deepEqual(talosconfig, { kind: "path", path: "/srv/job/talosconfig" });
    assert.deepEqual(kubeconfig, { kind: "path", path: "/etc/kubeconfig" });
    assert.equal(backupDirectory, "/srv/job/work");
    assert.equal(backupVerification, "checksum");
    assert.equal(backupStorage.retention?.newest, 3);
  });

  it("reads the optional cluster name", async () => {
    const named = await read(stringify({ ...good, clusterName: "production" }));
    assert.equal(named.kind === "request" && named.clusterName, "production");
    const nameless = await read(stringify(good));
    assert.equal(nameless.kind === "request" && nameless.clusterName, undefined);
    const validationErrors = await validationErrorsOf(stringify({ ...good, clusterName: "" }));
    assertLike(validationErrors, ["job/backup.yaml: clusterName … 1 to 100 …"]);
  });

  it("reports all validation errors at once, by property", async () => {
    const wrong = { ...good, talosVersion: "1.13.0", inCluster: "yes", backup: { prof: "read" } };
    const validationErrors = await validationErrorsOf(stringify(wrong));
    assert.match(validationErrors.join("\n"), /^job\/backup\.yaml: talosVersion .*known setting/m);
    assert.match(validationErrors.join("\n"), /^job\/backup\.yaml: inCluster .*true or false/m);
    assert.ok(validationErrors.some((each) => each.startsWith("job/backup.yaml: backup.prof ")));
    assert.equal(validationErrors.length, 3, validationErrors.join("\n"));
  });

  it("requires exactly one of inCluster and kubeconfigPath", async () => {
    const { kubeconfigPath: _none, ...neither } = good;
    assert.match(
      (await validationErrorsOf(stringify(neither))).join(),
      /inCluster must be true unless kube/,
    );
    const both = await validationErrorsOf(stringify({ ...good, inCluster: true }));
    assert.match(both.join(), /kubeconfigPath cannot .*inCluster/);
  });

  it("reports a missing in-cluster environment", async () => {
    const { kubeconfigPath: _none, ...neither } = good;
    const text = stringify({ ...neither, inCluster: true });
    await assert.rejects(read(text), /KUBERNETES_SERVICE_HOST is not set/);
  });

  it("registers the file's secrets for redaction", async () => {
    const stores = [{ kind: "module", module: "./store.js", options: { token: "of-the-store" } }];
    assert.equal((await read(stringify({ ...good, backup: { stores } }))).kind, "request");
    assert.equal(redact("of-the-store"), "[redacted]");
  });

  it("reports an unusable file without quoting its content", async () => {
    assertLike(await validationErrorsOf(undefined), ["--config job/backup.yaml: … not exist"]);
    assert.match(
      (await validationErrorsOf("secret: [")).join(),
      /: it is not readable YAML: line 1, column 10 \(bad indent\)$/,
    );
    assert.match((await validationErrorsOf("just text")).join(), /: it contains no settings$/);
  });
});
