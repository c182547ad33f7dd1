import assert from "node:assert/strict";
import { describeLimits, describeNewer } from "../../../../../cli/backup/restore/recovery-notes";
import { assertLike } from "../../../../support/assert-like";
import { stored } from "../../../provider/backup/stored-backups";

describe("describeLimits", () => {
  const manifest = { versions: { talos: "1.13.0", kubernetes: "1.35.1" } };
  const rows = [
    ["1.13.0", "1.35.1", []],
    [undefined, undefined, []],
    ["1.13.0", "1.36.8", ["… cannot be undone. Keep kubernetesVersion at 1.36.8…"]],
    ["1.13.0", "1.35.4", ["… stays on 1.35.4. … request 1.35.1 …"]],
    ["1.14.0", "1.35.1", ["… Talos 1.13.0, … stays on 1.14.0…"]],
  ] as const;
  for (const [talosVersion, kubernetesVersion, expected] of rows)
    it(`compares the snapshot with ${talosVersion ?? "unknown"}/${kubernetesVersion ?? "unknown"}`, () => {
      const notes = describeLimits(manifest, { talosVersion, kubernetesVersion });
      assertLike(notes, ["… does not undo an upgrade…", ...expected]);
    });
});

describe("describeNewer", () => {
  const at = (place: string, takenAt: number) => ({
    ...stored(`demo-${String(takenAt)}`, { takenAt }),
    snapshotLocation: `${place}/demo-${String(takenAt)}`,
  });
  const backups = [at("/nas", 3), at("s3://b", 3), at("/nas", 2), at("/nas", 1)];

  it("names the newest backup, and counts its copies once", () => {
    assertLike(describeNewer({ takenAt: 1 }, { backups, unread: [] }), ["… 2 newer …/nas/demo-3"]);
    assertLike(describeNewer(undefined, { backups, unread: [] }), ["… 3 verified …/nas/demo-3"]);
  });

  it("says nothing about the newest, unless a store cannot be read", () => {
    assert.deepEqual(describeNewer({ takenAt: 3 }, { backups, unread: [] }), []);
    const unread = [{ kind: "failed", place: "s3://c", reason: "denied" }] as const;
    assertLike(describeNewer({ takenAt: 3 }, { backups, unread }), ["s3://c …denied…"]);
  });
});
