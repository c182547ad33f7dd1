import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { findTalosctl } from "../../../scripts/find-tools";
import { queryAll, requireRecorded } from "../../integration/contract/talos-responses";
import { succeed } from "../../integration/engine/support/engine";
import { useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";

const wanted = { talos: "1.13.0", kubernetes: "1.35.0" };

describe("a minor upgrade of real Talos 1.12 nodes", function () {
  this.timeout(longestMs);
  const versions = ["--talos", "1.12.0,1.13.0", "--kubernetes", "1.34.0,1.35.0"];
  const real = useRealNodes("--nodes", "3+1", ...versions);

  it("starts from nodes that return the recorded Talos API responses", async () => {
    const { nodes, upgrades } = real();
    const [controlPlane = ""] = nodes.controlPlanes;
    const reader = join(nodes.directory, "reader");
    await upgrades.talosctl([controlPlane], "config", "new", "--roles", "os:reader", reader);
    const responses = await queryAll({
      talosctl: await findTalosctl("1.13.0"),
      admin: upgrades.access.talosconfig,
      reader,
      nodes: { controlPlane, worker: nodes.workers[0] },
    });
    requireRecorded("1.12.0", responses);
  });

  it("reaches the next minors of Talos and Kubernetes despite kill -9 during a reboot", async () => {
    const { upgrades } = real();
    upgrades.request(wanted);
    await upgrades.checked(wanted, async () => {
      // Not the first node, which is the Kubernetes endpoint.
      await upgrades.killUpAt(/controlplane-[23]: Rebooting,/);
      assert.match(succeed(await upgrades.up().ended).output, /run 2 of this upgrade/);
    });
  });
});

describe("an upgrade of real Talos 1.11 nodes", function () {
  this.timeout(longestMs);
  const versions = ["--talos", "1.11.0,1.12.0,1.13.0", "--kubernetes", "1.34.0"];
  const real = useRealNodes("--nodes", "3+1", ...versions);

  it("passes through 1.12 to 1.13", async () => {
    const { upgrades } = real();
    const versions = { ...wanted, kubernetes: "1.34.0" };
    // The nodes' registry has no later patch.
    const supportMatrix = join(upgrades.engine.directory, "releases.yaml");
    await writeFile(supportMatrix, "talos: [{ minor: 1.12, latest: 1.12.0 }]");
    upgrades.request(versions, { supportMatrix });
    await upgrades.checked(versions, async () => {
      assert.match(succeed(await upgrades.up().ended).output, /1\.11\.0 → 1\.12\.0/);
    });
  });
});
