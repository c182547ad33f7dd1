import assert from "node:assert/strict";
import { caseCluster } from "./case-cluster";

describe("a talconfig.yaml with patches as the profile", () => {
  it("gets a warning in the preview of the hop to Talos 1.14", async () => {
    const versions = { talosVersion: "1.13.9", kubernetesVersion: "1.35.1" };
    const { files, preview, lines } = caseCluster({ ...versions, workers: 0, workloads: [] });
    const talconfig = { ...versions, nodes: [{ ipAddress: "10.5.0.2" }], patches: ["@proxy.yaml"] };
    files.writeBytes("/talconfig.yaml", Buffer.from(JSON.stringify(talconfig)));
    const plan = await preview({ ...versions, talosVersion: "1.14.8", profile: "/talconfig.yaml" });
    assert.match([plan, ...lines].join("\n"), /profile-changes-layout/);
  });
});
