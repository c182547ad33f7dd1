import assert from "node:assert/strict";
import { assertLike } from "../../../../support/assert-like";
import { fixedMatrix } from "../../../../support/releases";
import type { PathNode } from "../../../../../provider/plan/path/search-space";
import { adviceFor } from "../../../../../provider/plan/path/nearest-pair";
import { rowsOf } from "../../../../support/rows-of";
import { buildNode, buildNodes, readRequest } from "./path-builder";

const clusters: Readonly<Record<string, readonly PathNode[]>> = {
  "unknown minor": [buildNode({ talos: "1.6.0" })],
  "one etcd": buildNodes("1.13.4", "1.36.1", { controlPlane: 1 }),
};

const rows = rowsOf(`
  as far as it goes          | 1.12.0/1.34.1 | 1.13.4/1.37.1 | | 1.13.4/1.36.4  | Set talosVersion: "1.13.4" and kubernetesVersion: "1.36.4", the nearest …: pulumi config set kubernetesVersion 1.36.4
  one side stays             | 1.12.0/1.34.1 | -/1.36.1      | | 1.12.0/1.35.9  | Set kubernetesVersion: "1.35.9", the nearest …: pulumi config set kubernetesVersion 1.35.9
  what runs                  | 1.11.4/1.33.4 | 1.10.9/1.33.4 | | 1.11.4/1.33.4  | Set talosVersion: "1.11.4" and kubernetesVersion: "1.33.4", … already runs: pulumi config set talosVersion 1.11.4
  none from an unknown minor | unknown minor | 1.13.0/1.36.1 | |                | else
  none without any path       | 1.11.5/1.28.3 | 1.13.0/1.36.1 | |                | else
  without a missing hazard   | one etcd      | 1.16.0/1.36.1 | | 1.13.10/1.36.1 | Set talosVersion: "1.13.10" and kubernetesVersion: "1.36.1", the nearest …: pulumi config set talosVersion 1.13.10
  with an allowed one        | one etcd      | 1.16.0/1.36.1 | etcd-minor-crossing | 1.14.4/1.36.1 | Set talosVersion: "1.14.4" and kubernetesVersion: "1.36.1", the nearest …: pulumi config set talosVersion 1.14.4
`);

describe("the nearest pair of versions", () => {
  for (const [title = "", runs = "", to = "", allow = "", pair, advice] of rows) {
    it(`${title}: ${runs} → ${to}`, () => {
      const request = readRequest(clusters[runs] ?? runs, to, allow);
      const { text, nearest } = adviceFor(request, fixedMatrix, "else");
      assert.equal(nearest === undefined ? "" : `${nearest.talos}/${nearest.kubernetes}`, pair);
      assertLike(text, advice);
    });
  }
});
