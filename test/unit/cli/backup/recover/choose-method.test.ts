import assert from "node:assert/strict";
import { chooseMethod, type MethodFacts } from "../../../../../cli/backup/recover/choose-method";

const snapshotBytes = 100;

const renameable: MethodFacts = {
  state: "lost",
  directory: "filled",
  isRuntimeHealthy: true,
  kubeletImage: "kubelet",
  talosVersion: "1.13.0",
  hasEtcdVolume: false,
  isMountPoint: false,
  isSelinuxEnforcing: false,
  availableBytes: 2 * snapshotBytes,
};

const obstructed = { talosVersion: "1.12.6", isSelinuxEnforcing: true, availableBytes: 0 };

describe("chooseMethod", () => {
  const rows: readonly (readonly [Partial<MethodFacts>, string])[] = [
    [{}, "rename"],
    [{ state: "serving" }, "rename"],
    [{ directory: "unreadable" }, "rename"],
    [{ availableBytes: undefined }, "rename"],
    [{ ...obstructed, state: "waiting", directory: "empty", hasEtcdVolume: true }, "leave"],
    [{ ...obstructed, directory: "empty" }, "reboot"],
    [{ ...obstructed, directory: "missing", state: "serving" }, "reboot"],
    [{ directory: "missing", isRuntimeHealthy: false }, "reboot"],
    [{ directory: "empty", state: "starting" }, "reboot"],
    [{ directory: "empty", state: "starting", isRuntimeHealthy: false }, "wipe-ephemeral"],
    [{ ...obstructed, hasEtcdVolume: true, isMountPoint: true }, "wipe-etcd-volume"],
    [{ ...obstructed, isMountPoint: true }, "none"],
    [{ talosVersion: "1.12.6" }, "wipe-ephemeral"],
    [{ isSelinuxEnforcing: true }, "wipe-ephemeral"],
    [{ isRuntimeHealthy: false }, "wipe-ephemeral"],
    [{ availableBytes: 2 * snapshotBytes - 1 }, "wipe-ephemeral"],
    [{ kubeletImage: undefined }, "wipe-ephemeral"],
  ];
  for (const [facts, kind] of rows) {
    it(`chooses ${kind} for ${JSON.stringify(facts, (_key, value) => value ?? "unknown")}`, () => {
      assert.equal(chooseMethod({ ...renameable, ...facts }, snapshotBytes).kind, kind);
    });
  }
});
