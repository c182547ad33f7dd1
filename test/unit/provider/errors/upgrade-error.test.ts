import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import { reasonOf, describeError, UpgradeError } from "../../../../provider/errors/upgrade-error";
import { sampleError } from "../../../support/sample-error";

const values = { directory: "/srv/backups", reason: "permission denied" };

describe("UpgradeError", () => {
  it("matches the golden output: title, cause, changes, advice and code", () => {
    const error = new UpgradeError("BACKUP_FOLDER_UNWRITABLE", { values });
    assert.deepEqual(error.message.split("\n"), [
      "Cannot write to the backup directory.",
      "Why: /srv/backups: permission denied.",
      "Changed so far: nothing.",
      "Do next: Make /srv/backups writable for the user that runs Pulumi, or set backup.directory to another directory: pulumi config set --path backup.directory <directory>. Then run pulumi up.",
      "Code: BACKUP_FOLDER_UNWRITABLE",
    ]);
    assert.equal(error.name, "UpgradeError");
    assert.equal(error.code, "BACKUP_FOLDER_UNWRITABLE");
  });

  it("adds the changes so far and keeps the code, values and cause", () => {
    const cause = new Error("below");
    const error = new UpgradeError("BACKUP_FOLDER_UNWRITABLE", { values, cause });
    const later = error.withChanged(["Kubernetes runs 1.35.1", "worker-1 runs Talos 1.13.0"]);
    assert.match(
      later.message,
      /^Changed so far: Kubernetes runs 1\.35\.1; worker-1 runs Talos 1\.13\.0\.$/m,
    );
    assert.equal(later.code, error.code);
    assert.deepEqual(later.values, values);
    assert.equal(later.cause, cause);
  });

  it("uses node addresses in talosctl commands, since names may not resolve", () => {
    const error = sampleError("NODE_FELL_BACK", { values: { node: "w-1.lan" } });
    const nodes = [
      { name: "w-1", address: "10.5.0.9" },
      { name: "w-1.lan", address: "10.5.0.5" },
    ];
    const { message } = error.withChanged([], nodes);
    assert.match(message, /talosctl read \S+ -n 10\.5\.0\.5/);
    assert.match(message, /retry-fallback:w-1\.lan/);
  });

  it("redacts the message but not the values", () => {
    const given = { directory: "/srv/a?token=b", reason: "-----BEGIN KEY-----\nAbCd" };
    const error = new UpgradeError("BACKUP_FOLDER_UNWRITABLE", { values: given });
    assert.match(error.message, /^Why: \/srv\/a\?token=\[redacted\]: \[redacted\]\.$/m);
    assert.match(error.message, /^Code: /m);
    assert.deepEqual(error.values, given);
  });

  it("does not double the full stop after a reason", () => {
    const message = (reason: string) =>
      describeError("BACKUP_FOLDER_UNWRITABLE", { directory: "../talos", reason }, []);
    assert.match(render(message("It is full.")), /Why: \.\.\/talos: It is full\.$/m);
    assert.match(render(message("waiting...")), /waiting\.\.\.\.$/m);
  });

  it("renders the same text outside of an error", () => {
    const error = sampleError("DISK_FULL", { values: { directory: "/srv" } });
    assert.equal(render(describeError("DISK_FULL", { directory: "/srv" }, [])), error.message);
  });

  it("truncates the middle of a long message and keeps the advice", () => {
    const list = Array.from({ length: 500 }, (_, index) => `worker-${String(index)} is away`);
    const { message } = new UpgradeError("PLAN_REFUSED", { values: { list: list.join("\n") } });
    assert.ok(message.length < 8_100, String(message.length));
    assert.match(message, /worker-0 is away/);
    assert.match(message, /\(\d+ characters omitted\)/);
    assert.match(message, /worker-499 is away[^]*Do next: [^]*Code: PLAN_REFUSED$/);
  });
});

describe("reasonOf", () => {
  it("returns a clause for any failure", () => {
    const values = { store: "s3://backups", reason: "no region is set" };
    assert.equal(
      reasonOf(new UpgradeError("BACKUP_STORE_UNUSABLE", { values })),
      "no region is set",
    );
    assert.equal(reasonOf(new UpgradeError("BACKUP_MISSING")), "BACKUP_MISSING");
    assert.equal(reasonOf(new Error("access is denied")), "access is denied");
    assert.equal(reasonOf("gone"), "gone");
  });
});
