import assert from "node:assert/strict";
import fc from "fast-check";
import {
  type Cluster,
  findTarget,
  levels,
  limitsOf,
  requestFor,
} from "../../../../cli/versions/targets";
import type { Request } from "../../../../provider/model/request";
import { kubernetesVersionsOf, talosVersionsOf } from "../../../../provider/model/snapshot";
import { isOlder } from "../../../../provider/model/version";
import { makePlan } from "../../../../provider/plan/make-plan";
import { extendMatrix } from "../../../../provider/releases/matrix";
import { fixedMatrix } from "../../../support/releases";
import { buildRequest, allowing } from "../../../support/request-builder";
import { rowsOf } from "../../../support/rows-of";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

const matrix = extendMatrix(fixedMatrix, {
  kubernetes: [{ minor: "1.38", latest: "1.38.0", kubeletSkew: 3, source: "test" }],
});
const worker = buildSnapshot().nodes.at(-1)?.name ?? "";

const requests: Readonly<Record<string, Partial<Request>>> = {
  both: {},
  os: { upgradeType: "os", kubernetesVersion: undefined },
  k8s: { upgradeType: "k8s", talosVersion: undefined },
  worker: { nodes: [worker] },
  downgrade: { allow: allowing("downgrade") },
};

/** `running` is Talos/Kubernetes, optionally followed by the Talos of one worker. */
function clusterOf(running: string, request: string): Cluster {
  const [talosVersion = "", kubernetesVersion = "", other = talosVersion] = running.split("/");
  const snapshot = buildSnapshot({ talosVersion, kubernetesVersion });
  return {
    snapshot: withNode(snapshot, worker, { talosVersion: other }),
    request: buildRequest(requests[request]),
    matrix,
  };
}

describe("the target versions", () => {
  // What runs, the request, then patch, minor and newest.
  const rows = rowsOf(`
    1.13.4/1.35.2         | both      | 1.13.10/1.35.9 1.14.4/1.36.4 1.14.4/1.37.2
    1.14.4/1.37.2         | both      | 1.14.4/1.37.2 1.14.4/1.37.2 1.14.4/1.37.2
    1.14.9/1.36.9         | downgrade | 1.14.9/1.36.9 1.14.9/1.37.2 1.14.9/1.37.2
    1.14.0-rc.1/1.37.0    | both      | 1.14.4/1.37.2 1.14.4/1.37.2 1.14.4/1.37.2
    1.15.0-alpha.0/1.37.2 | both      | none none none
    1.15.0-alpha.0/1.37.2 | k8s       | 1.15.0-alpha.0/1.37.2 1.15.0-alpha.0/1.38.0 1.15.0-alpha.0/1.38.0
    1.16.0/1.37.2         | both      | none none none
    1.14.4/1.39.0         | both      | none none none
    1.8.2/1.30.1          | both      | none 1.9.6/1.31.14 1.14.4/1.37.2
    1.12.4/1.35.2/1.13.4  | both      | 1.13.10/1.35.9 1.14.4/1.36.4 1.14.4/1.37.2
    1.12.4/1.36.1         | both      | none 1.13.10/1.36.4 1.14.4/1.37.2
    1.13.4/1.30.4         | downgrade | none none none
    1.13.4/1.35.2         | os        | 1.13.10/1.35.2 1.14.4/1.35.2 1.14.4/1.35.2
    1.13.4/1.31.2         | os        | 1.13.10/1.31.2 1.13.10/1.31.2 1.13.10/1.31.2
    1.13.4/1.34.2         | k8s       | 1.13.4/1.34.11 1.13.4/1.35.9 1.13.4/1.36.4
    1.13.4/1.35.2         | worker    | 1.13.10/1.35.9 1.14.4/1.36.4 1.14.4/1.36.4
  `);
  for (const [running = "", request = "", expected] of rows) {
    it(`from ${running} with ${request}: ${expected}`, () => {
      const targets = levels.map((level) => findTarget(level, clusterOf(running, request)));
      const pairs = targets.map((each) =>
        each.kind === "pair" ? `${each.pair.talos}/${each.pair.kubernetes}` : "none",
      );
      assert.equal(pairs.join(" "), expected);
    });
  }

  // What runs, the Talos versions that have failed, those that the factory marks as broken, then the patch level.
  const afterFailures = rowsOf(`
    1.13.4/1.35.2 | 1.13.10        | -      | 1.13.9/1.35.9
    1.13.4/1.35.2 | 1.13.9         | -      | 1.13.10/1.35.9
    1.13.4/1.35.2 | 1.13.10 1.13.9 | -      | 1.13.4/1.35.9
    1.13.4/1.35.2 | 1.13.10        | 1.13.9 | 1.13.4/1.35.9
    1.13.9/1.35.2 | 1.13.10        | -      | 1.13.9/1.35.9
    1.13.4/1.35.2 | 1.14.4         | -      | 1.13.10/1.35.9
  `);
  for (const [running = "", failed = "", broken = "", expected] of afterFailures)
    it(`from ${running} after a failure of ${failed}, with ${broken} broken: ${expected}`, () => {
      const target = findTarget("patch", {
        ...clusterOf(running, "both"),
        failed: failed.split(" ").map((version) => ({ component: "talos", version })),
        broken: [broken],
      });
      assert.ok(target.kind === "pair");
      assert.equal(`${target.pair.talos}/${target.pair.kubernetes}`, expected);
    });

  const limits = rowsOf(`
    1.13.4/1.35.2 | both   | ^Kubernetes 1.38 needs Talos 1.15, .*no stable release.$
    1.13.4/1.35.2 | k8s    | ^Kubernetes 1.37 needs Talos 1.14, and upgradeType is k8s.$
    1.13.4/1.31.2 | os     | ^Talos 1.14 needs Kubernetes 1.32 or later, and upgradeType is os.$
    1.13.4/1.35.2 | os     | ^$
    1.13.4/1.35.2 | worker | ^Kubernetes 1.37.*nodes
  `);
  for (const [running = "", request = "", expected = ""] of limits) {
    it(`explains what is out of reach from ${running} with ${request}`, () => {
      const cluster = clusterOf(running, request);
      const newest = findTarget("newest", cluster);
      assert.ok(newest.kind === "pair");
      assert.match(limitsOf(newest.pair, cluster).join("\n"), new RegExp(expected));
    });
  }

  it("are never a downgrade, and the planner refuses them only for hazards", () => {
    const version = (min: number, max: number) =>
      fc.tuple(fc.integer({ min, max }), fc.nat(15)).map((parts) => `1.${parts.join(".")}`);
    const running = fc.tuple(version(10, 15), version(30, 38), version(11, 14));
    fc.assert(
      fc.property(running, fc.constantFrom("both", "os", "k8s", "downgrade"), (versions, name) => {
        const cluster = clusterOf(versions.join("/"), name);
        const { snapshot, request } = cluster;
        for (const target of levels.map((level) => findTarget(level, cluster))) {
          if (target.kind === "none") continue;
          const { talos, kubernetes } = target.pair;
          assert.ok(talosVersionsOf(snapshot).every((each) => !isOlder(talos, each)));
          assert.ok(kubernetesVersionsOf(snapshot).every((each) => !isOlder(kubernetes, each)));
          const planned = makePlan(snapshot, requestFor(request, target.pair), { matrix });
          assert.ok(!planned.plan.hazards.includes("downgrade"));
          assert.ok(planned.kind === "plan" || planned.refusals.every(({ hazard }) => hazard));
        }
      }),
      { numRuns: 20 },
    );
  });
});
