import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  age,
  etcd,
  etcdutl,
  kubeApiserver,
  pulumi,
  talosctl,
  versitygw,
} from "../../../scripts/catalogue";
import { projectRoot } from "../../../scripts/project-root";
import type { Platform } from "../../../scripts/environment";
import type { Tool } from "../../../scripts/tool";

const linux: Platform = { system: "linux", processor: "x64" };
const mac: Platform = { system: "darwin", processor: "arm64" };
const buildable = ["1.9.5", "1.10.0", "1.11.0", "1.12.0", "1.13.0"].map(talosctl);

describe("catalogue", () => {
  // Version output of the programs, and the file names of their releases.
  const printed: readonly (readonly [Tool, string, string])[] = [
    [pulumi, "warning: old\nv3.259.0\n", "pulumi-v3.259.0-darwin-arm64.tar.gz"],
    [talosctl("1.13.0"), "Client:\n\tTag:         v1.13.0\n", "v1.13.0/talosctl-darwin-arm64"],
    [talosctl("1.9.5"), "Client:\nTalos v1.9.5\n", "v1.9.5/talosctl-darwin-arm64"],
    [etcd, "etcd Version: 3.6.8\nGit SHA: x\n", "v3.6.8/etcd-v3.6.8-darwin-arm64.tar.gz"],
    [etcdutl, "etcdutl version: 3.6.8\n", "v3.6.8/etcd-v3.6.8-darwin-arm64.tar.gz"],
    [kubeApiserver, "Kubernetes v1.35.0\n", "v1.35.0/bin/darwin/arm64/kube-apiserver"],
    [versitygw, "Version  : 1.8.0\n", "v1.8.0/versitygw_v1.8.0_Darwin_arm64.tar.gz"],
    [age, "v1.3.2\n", ""],
  ];
  for (const [tool, text, release] of printed) {
    it(`knows the version and the release of ${tool.name} ${tool.version}`, () => {
      const version = tool.versionQuestion.pattern.exec(text)?.[1] ?? "";
      assert.equal(version, tool.version);
      assert.equal(tool.fits(version), true);
      assert.equal(tool.fits("0.1.0"), false);
      assert.equal(tool.release?.file(mac) ?? "", release);
    });
  }

  it("names Linux on x64 as each release does", () => {
    assert.equal(talosctl("1.14.1").release?.file(linux), "v1.14.1/talosctl-linux-amd64");
    assert.equal(versitygw.release?.file(linux), "v1.8.0/versitygw_v1.8.0_Linux_x86_64.tar.gz");
  });

  it("takes any pulumi from 3.198 on, below 4", () => {
    assert.deepEqual(["3.198.0", "3.260.0-alpha.1", "3.197.9", "4.0.0-alpha.1"].map(pulumi.fits), [
      true,
      true,
      false,
      false,
    ]);
  });

  for (const tool of [pulumi, ...buildable, etcd, etcdutl, kubeApiserver, versitygw, age]) {
    it(`has Go modules that pin ${tool.name} ${tool.version}, with their sums`, () => {
      assert.ok(tool.builds.length > 0);
      for (const { module, linkerFlags } of tool.builds) {
        const folder = join(projectRoot(), "scripts/tools", module);
        const version = /common\/version\.Version=v(\S+)$/.exec(linkerFlags)?.[1] ?? tool.version;
        assert.match(readFileSync(join(folder, "go.mod"), "utf8"), new RegExp(` v${version}\\b`));
        assert.ok(existsSync(join(folder, "go.sum")));
      }
    });
  }
});
