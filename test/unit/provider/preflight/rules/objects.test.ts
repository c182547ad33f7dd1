import assert from "node:assert/strict";
import type { Version } from "../../../../../provider/model/version";
import {
  rejectedConfigurations,
  removedApis,
  staleObjects,
} from "../../../../../provider/preflight/rules/objects";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import { buildPlan } from "../../../../support/preflight-cluster";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";

function found(
  call: { readonly apiVersion: string; readonly resource: string; readonly removedIn: string },
  [from, to]: readonly [string, string] = ["1.31.4", "1.32.2"],
) {
  const changes = [{ kind: "upgrade-kubernetes", from, to, prune: false } as const];
  const plan = buildPlan(buildSnapshot(), { changes });
  return removedApis(buildFacts({ deprecatedCalls: [call], plan })).map(
    ({ severity, message }) => [severity, message] as const,
  );
}

/** Removed in 1.32 (Kubernetes, Deprecated API Migration Guide). */
const flowSchemas = {
  apiVersion: "flowcontrol.apiserver.k8s.io/v1beta3",
  resource: "flowschemas",
  removedIn: "1.32",
};

/** go-kubernetes v0.2.41 kubernetes/upgrade/checks.go, 1.31->1.32. */
const schedulingContexts = {
  apiVersion: "resource.k8s.io/v1alpha3",
  resource: "podschedulingcontexts",
  removedIn: "",
};

describe("rule removed-apis", () => {
  it("warns of calls that the target no longer serves", () => {
    assertLike(found(flowSchemas), [
      [
        "warning",
        "A client … flowschemas of flowcontrol.apiserver.k8s.io/v1beta3 … Kubernetes 1.32 …",
      ],
    ]);
  });

  it("compares minors numerically and ignores those beyond the target", () => {
    assert.deepEqual(found({ ...flowSchemas, removedIn: "1.33" }), []);
    assert.equal(found({ ...flowSchemas, removedIn: "1.9" }).length, 1);
    assert.deepEqual(found({ ...flowSchemas, removedIn: "" }), []);
  });

  it("blocks if the plan enters a minor that talosctl would refuse", () => {
    assertLike(found(schedulingContexts), [
      [
        "blocker",
        "… podschedulingcontexts of resource.k8s.io/v1alpha3. talosctl upgrade-k8s … Kubernetes 1.32 …",
      ],
    ]);
    assert.deepEqual(found(schedulingContexts, ["1.32.0", "1.33.0"]), []);
  });

  it("reports nothing if Kubernetes is not upgraded", () => {
    const plan = buildPlan(buildSnapshot(), { changes: [] });
    assert.deepEqual(removedApis(buildFacts({ deprecatedCalls: [flowSchemas], plan })), []);
  });
});

describe("rule stale-objects", () => {
  function found({ prune, talosVersion }: { prune: boolean; talosVersion: Version }) {
    const snapshot = buildSnapshot({ talosVersion });
    const move = { kind: "upgrade-kubernetes", from: "1.34.1", to: "1.35.1", prune } as const;
    const facts = buildFacts({
      staleObjects: [{ namespace: "kube-system", name: "old", group: "", kind: "ConfigMap" }],
      plan: buildPlan(snapshot, { changes: [move] }),
      request: buildRequest({ talosVersion: "1.13.0" }),
      snapshot,
    });
    return staleObjects(facts).map(({ severity, message }) => [severity, message]);
  }

  const kept = [
    ["note", "Talos no longer ships ConfigMap kube-system/old; upgrade-k8s will leave it."],
  ];

  it("warns if the object will be pruned, which requires nodes on Talos 1.13 and prune-manifests", () => {
    assert.deepEqual(found({ prune: true, talosVersion: "1.13.0" }), [
      ["warning", "Talos no longer ships ConfigMap kube-system/old; upgrade-k8s will delete it."],
    ]);
  });

  it("notes it if it will be kept", () => {
    assert.deepEqual(found({ prune: false, talosVersion: "1.13.0" }), kept);
    assert.deepEqual(found({ prune: true, talosVersion: "1.12.11" }), kept);
  });
});

describe("rule rejected-configurations", () => {
  it("names the node, or the first of many", () => {
    const rejected = [
      { nodes: ["a"], reason: "unknown keys found" },
      { nodes: ["b", "c", "d", "e"], reason: "not registered" },
    ];
    assertLike(
      rejectedConfigurations(buildFacts({ rejected })).map(({ node, message }) => [node, message]),
      [
        ["a", "… of a: unknown keys found."],
        [undefined, "… of b, c, d and 1 more: not registered."],
      ],
    );
  });
});
