import assert from "node:assert/strict";
import { cacheFolder, currentPlatform, toolFolder } from "../../../scripts/environment";

const linux = { system: "linux", processor: "x64" } as const;
const mac = { system: "darwin", processor: "arm64" } as const;

describe("surroundings", () => {
  it("cache by the rules of the operating system, unless XDG_CACHE_HOME says where", () => {
    assert.equal(cacheFolder({ HOME: "/h" }, linux), "/h/.cache/pulumi-talos-upgrade");
    assert.equal(cacheFolder({ HOME: "/h" }, mac), "/h/Library/Caches/pulumi-talos-upgrade");
    const environment = { HOME: "/h", XDG_CACHE_HOME: "/x" };
    assert.equal(cacheFolder(environment, mac), "/x/pulumi-talos-upgrade");
    const tool = { name: "talosctl", version: "1.13.0" };
    assert.equal(toolFolder("/c", tool, mac), "/c/talosctl/1.13.0/darwin-arm64");
  });

  it("refuse a platform without tools by name", () => {
    assert.deepEqual(currentPlatform("darwin", "arm64"), mac);
    assert.throws(() => currentPlatform("win32", "x64"), /no tools for win32-x64: use Linux/);
    assert.throws(() => currentPlatform("linux", "ia32"), /no tools for linux-ia32/);
  });
});
