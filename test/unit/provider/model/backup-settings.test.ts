import assert from "node:assert/strict";
import { nameOf, storesOf } from "../../../../provider/model/backup-settings";

describe("storesOf", () => {
  it("defaults to the backup directory", () => {
    const here = { kind: "folder", directory: "/srv/backups" } as const;
    assert.deepEqual(storesOf({ directory: "/srv/backups", storage: { stores: [] } }), [here]);
    const there = [{ kind: "folder", directory: "/mnt" } as const];
    assert.deepEqual(storesOf({ directory: "/srv/backups", storage: { stores: there } }), there);
  });
});

describe("nameOf", () => {
  it("formats each kind of store", () => {
    const s3 = { kind: "s3", bucket: "b", region: undefined, endpoint: undefined } as const;
    const rest = { pathStyle: false, serverSideEncryption: { kind: "none" } } as const;
    assert.equal(nameOf({ ...s3, ...rest, prefix: "" }), "s3://b");
    assert.equal(nameOf({ ...s3, ...rest, prefix: "prod/a" }), "s3://b/prod/a");
    assert.equal(nameOf({ kind: "folder", directory: "/srv/backups" }), "/srv/backups");
    assert.equal(nameOf({ kind: "module", module: "ftp-store", options: {} }), "ftp-store");
  });
});
