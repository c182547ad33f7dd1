import assert from "node:assert/strict";
import type { PathNode } from "../../../../../provider/plan/path/search-space";
import { requestRefusals } from "../../../../../provider/plan/path/request-refusals";
import { assertLike } from "../../../../support/assert-like";
import { rowsOf } from "../../../../support/rows-of";
import { buildNodes, readRequest, settingOf } from "./path-builder";

const excluded = (talos: string, kubernetes: string) =>
  buildNodes(talos, kubernetes, { controlPlane: 0, isRequested: false });
const clusters: Readonly<Record<string, readonly PathNode[]>> = {
  "newer excluded": [...buildNodes("1.12.0", "1.34.1"), ...excluded("1.13.4", "1.34.1")],
  "older excluded": [...buildNodes("1.12.5", "1.34.3"), ...excluded("1.11.0", "1.34.3")],
};

// Running and requested Talos/Kubernetes; codes with the hazard that overrides them; the end of the first message.
const rows = rowsOf(`
  a compatible upgrade | 1.12.0/1.34.1 | 1.13.0/1.36.1 | | |
  a lower Talos      | 1.13.4/1.35.4 | 1.12.0/1.35.4 | skip-talos-minor | TALOS_DOWNGRADE:downgrade | talosVersion 1.12.0 … 1.13.4 … 5 nodes. Set talosVersion: "1.13.4" …: pulumi config set talosVersion 1.13.4. … allow: ["skip-talos-minor", "downgrade-from:1.13.4"] … pulumi config set allow '["skip-talos-minor","downgrade-from:1.13.4"]'
  which is allowed   | 1.13.4/1.35.4 | 1.12.0/1.35.4 | downgrade | |
  no hazard helps behind an etcd minor | 1.11.4/1.33.4 | 1.10.9/1.33.4 | | TALOS_DOWNGRADE: | allow cannot … etcd minor … running Kubernetes.
  Talos may go down where Kubernetes never may | 1.13.4/1.35.4 | 1.12.0/1.34.1 | | TALOS_DOWNGRADE: |
  a newer Talos on excluded nodes | newer excluded | 1.12.3/1.34.1 | | |
  a lower patch of Kubernetes | 1.13.4/1.35.4 | 1.13.4/1.35.1 | | KUBERNETES_DOWNGRADE:downgrade | kubernetesVersion 1.35.1 … 1.35.4 … Set kubernetesVersion: "1.35.4" …: pulumi config set kubernetesVersion 1.35.4. … allow: ["downgrade"] … pulumi config set allow '["downgrade"]'
  which is allowed   | 1.13.4/1.35.4 | 1.13.4/1.35.1 | downgrade | |
  a lower minor of Kubernetes, whatever is allowed | 1.13.4/1.35.4 | 1.13.4/1.34.1 | downgrade | KUBERNETES_DOWNGRADE: | earlier minor … regardless of allow.
  an incompatible pair | 1.12.4/1.35.4 | 1.13.4/1.37.1 | | TALOS_REFUSES_KUBERNETES: | Talos 1.13.4 … 1.31 to 1.36 … 1.37.1. Set talosVersion: "1.13.4" and kubernetesVersion: "1.36.4", …: pulumi config set kubernetesVersion 1.36.4. Kubernetes 1.37 needs Talos 1.14: pulumi config set talosVersion 1.14.4.
  a Kubernetes whose Talos is not released | 1.14.4/1.37.2 | 1.14.4/1.38.0-alpha.0 | | TALOS_REFUSES_KUBERNETES: | Kubernetes 1.38 needs Talos 1.15, which has no stable release.
  a Talos that refuses the Kubernetes which stays | 1.9.4/1.29.4 | 1.13.0/- | | TALOS_REFUSES_KUBERNETES: | would run 1.29.4. Set talosVersion: "1.11.6", …: pulumi config set talosVersion 1.11.6. Or set upgradeType: "both" and kubernetesVersion: "1.31.14" with pulumi config set upgradeType both && pulumi config set kubernetesVersion 1.31.14.
  a Kubernetes that the Talos which stays refuses | 1.12.4/1.34.4 | -/1.36.1 | | KUBERNETES_UNSUPPORTED: | upgradeType "k8s" … Talos 1.12.4 … 1.30 to 1.35, not 1.36.1. Set kubernetesVersion: "1.35.9", …: pulumi config set kubernetesVersion 1.35.9. Or set upgradeType: "both" and talosVersion: "1.13.10" with pulumi config set upgradeType both && pulumi config set talosVersion 1.13.10.
  a Kubernetes that excluded nodes refuse | older excluded | 1.13.6/1.36.3 | | KUBERNETES_UNSUPPORTED: | locked … Talos 1.11.0 … 1.29 to 1.34, not 1.36.3. Set talosVersion: "1.13.6" and kubernetesVersion: "1.34.11", …: pulumi config set kubernetesVersion 1.34.11.
  no pair can be reached: talosVersion      | 1.12.5/1.29.3 | 1.13.0/- | | TALOS_REFUSES_KUBERNETES: | 1.29.3. Set a talosVersion … it.
  no pair can be reached: kubernetesVersion | 1.12.5/1.29.3 | -/1.36.1 | | KUBERNETES_UNSUPPORTED: | 1.36.1. Set a kubernetesVersion … range.
  all refusals at once | 1.13.4/1.35.4 | 1.12.0/1.29.1 | | TALOS_DOWNGRADE: TALOS_REFUSES_KUBERNETES: |
`);

describe("requestRefusals", () => {
  for (const [title = "", runs = "", to = "", allow = "", codes, ending = ""] of rows) {
    it(`${title}: ${runs} → ${to}`, () => {
      const request = readRequest(clusters[runs] ?? runs, to, allow);
      const refusals = requestRefusals(settingOf(request));
      assert.equal(refusals.map(({ code, hazard = "" }) => `${code}:${hazard}`).join(" "), codes);
      const [{ message } = { message: "" }] = refusals;
      assertLike(message, `… ${ending}`);
    });
  }
});
