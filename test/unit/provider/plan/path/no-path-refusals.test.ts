import assert from "node:assert/strict";
import type { PathNode } from "../../../../../provider/plan/path/search-space";
import { noPathRefusals } from "../../../../../provider/plan/path/no-path-refusals";
import { assertLike } from "../../../../support/assert-like";
import { rowsOf } from "../../../../support/rows-of";
import { buildNode, buildNodes, readRequest, settingOf, shorten } from "./path-builder";

const clusters: Readonly<Record<string, readonly PathNode[]>> = {
  "one excluded": [
    ...buildNodes("1.9.5", "1.33.1"),
    ...buildNodes("1.9.5", "1.33.1", { controlPlane: 0, workers: 1, isRequested: false }),
  ],
  "torn kubelets": [buildNode(), buildNode({ role: "worker", kubernetes: ["1.30.1"] })],
};

// Running and requested Talos/Kubernetes; the code with the hazard that overrides it; the end of the message.
const rows = rowsOf(`
  a withdrawn release (siderolabs/talos#13350) | 1.12.5/1.35.3 | 1.13.1/1.35.3 | | TALOS_RELEASE_BAD: | Talos 1.13.1 was withdrawn. … 1.13. Set talosVersion: "1.13.10" and kubernetesVersion: "1.35.3", … (pulumi config set talosVersion 1.13.10).
  a release that stops the scheduler below 1.36 | 1.12.5/1.35.3 | 1.13.2/1.36.3 | | TALOS_RELEASE_BAD: | scheduled … 1.13. Set talosVersion: "1.13.10" and kubernetesVersion: "1.36.3", … (pulumi config set talosVersion 1.13.10).
  outside the matrix, with a hazard that enables a path back | 1.12.5/1.29.3 | 1.12.6/1.30.1 | | CLUSTER_STRANDED:downgrade | Talos 1.12.5 … 1.30 to 1.35 … 1.29.3; from 1.11 on … cannot go first. … allow: ["downgrade"] … pulumi config set allow '["downgrade"]'
  outside it without a path back (siderolabs/talos#12398) | 1.11.5/1.28.3 | 1.11.6/1.29.15 | | CLUSTER_STRANDED: | cannot go first. … kubelet, kube-apiserver, kube-controller-manager and kube-scheduler … one patch … talosctl patch machineconfig (see siderolabs/talos#12398).
  a Kubernetes too far ahead for any installer | 1.8.4/1.34.3 | 1.10.9/- | | CLUSTER_STRANDED: | runs 1.34.3; no version … manually.
  excluded nodes that hold the others outside | one excluded | 1.10.9/- | | NODES_LEFT_OUT: | 1 node with Talos 1.9.5. … Talos 1.10.9 … omit nodes, or unlock them.
  an allowed downgrade without a path | 1.11.4/1.33.4 | 1.10.9/1.33.4 | downgrade | TALOS_DOWNGRADE: | 5 nodes. Set talosVersion: "1.11.4" … (pulumi config set talosVersion 1.11.4). … etcd minor.
  kubelets farther apart than they may lag | torn kubelets | 1.12.0/1.34.1 | | NO_SUPPORTED_PATH: | From Talos 1.12.0 with Kubernetes 1.30.1 and 1.34.1 to Talos 1.12.0 with Kubernetes 1.34.1: … skew … closer versions.
`);

describe("noPathRefusals", () => {
  for (const [title = "", runs = "", to = "", allow = "", codes, ending = ""] of rows) {
    it(`${title}: ${runs} → ${to}`, () => {
      const request = readRequest(clusters[runs] ?? runs, to, allow);
      const { refusals } = noPathRefusals(settingOf(request));
      assert.equal(refusals.map(({ code, hazard = "" }) => `${code}:${hazard}`).join(" "), codes);
      const [{ message } = { message: "" }] = refusals;
      assertLike(message, `… ${ending}`);
    });
  }

  it("includes the path that a hazard would enable", () => {
    const setting = settingOf(readRequest("1.12.5/1.29.3", "1.12.6/1.30.1"));
    assert.equal(shorten(noPathRefusals(setting).hops), "t1.11.6 k1.30.1 t1.12.6");
  });
});
