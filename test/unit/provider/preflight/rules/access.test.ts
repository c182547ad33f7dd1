import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import type { OwnPod } from "../../../../../provider/ports/inspection";
import type { Facts } from "../../../../../provider/preflight/facts";
import {
  expiringCertificates,
  missingPermissions,
  ownNode,
  weakRole,
  strandedAccess,
} from "../../../../../provider/preflight/rules/access";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import { buildPlacedPod, now } from "../../../../support/preflight-cluster";
import { buildRequest } from "../../../../support/request-builder";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

function found(leftMs: number, estimatedMs: number | undefined = hourMs) {
  const access = { roles: ["os:admin"], expiresAt: now + leftMs };
  return expiringCertificates(buildFacts({ access, estimatedMs })).map(
    ({ severity, message }) => [severity, message] as const,
  );
}

describe("rule expiring-certificates", () => {
  it("warns within 30 days", () => {
    assert.deepEqual(found(30 * dayMs), []);
    assertLike(found(30 * dayMs - 1), [["warning", "… talosconfig expires in 29 days."]]);
    assertLike(found(dayMs), [["warning", "… talosconfig expires in 1 day."]]);
    assertLike(found(2 * hourMs), [["warning", "… talosconfig expires within a day."]]);
  });

  it("blocks if the certificate expires during the upgrade", () => {
    assertLike(found(hourMs), [["blocker", "… talosconfig expires before …"]]);
    assert.equal(found(40 * dayMs, 41 * dayMs)[0]?.[0], "blocker");
    assertLike(found(0, 0), [["blocker", "… talosconfig has expired."]]);
  });
});

describe("rule weak-role", () => {
  function found(...roles: readonly string[]) {
    const access = { roles, expiresAt: undefined };
    return weakRole(buildFacts({ access })).map(({ message }) => message);
  }

  it("requires os:admin", () => {
    assert.deepEqual(found("os:reader", "os:admin"), []);
    assertLike(found("os:operator", "os:etcd:backup"), [
      "… has os:operator, os:etcd:backup, … os:admin.",
    ]);
    assert.match(found()[0] ?? "", /^The talosconfig has no role, /);
  });

  it("reports nothing if the certificate could not be read", () => {
    assert.deepEqual(weakRole(buildFacts({ access: undefined })), []);
  });
});

const leases = {
  group: "coordination.k8s.io",
  resource: "leases",
  namespace: "kube-system",
};
const patch = { group: "", resource: "nodes", namespace: "", verb: "patch" };

describe("rule missing-permissions", () => {
  it("reports nothing if all calls are permitted", () => {
    assert.deepEqual(missingPermissions({ denied: [] }), []);
  });

  it("names verbs, resource, namespace and the role that is missing, once for each resource", () => {
    const denied = [{ ...leases, verb: "create" }, patch, { ...leases, verb: "update" }];
    const found = missingPermissions({ denied });
    assertLike(
      found.map(({ code, severity, message }) => [code, severity, message]),
      [
        [
          "permission-missing",
          "blocker",
          "… cannot create, update leases.coordination.k8s.io … kube-system.",
        ],
        ["permission-missing", "blocker", "The kubeconfig's user cannot patch nodes."],
      ],
    );
    assert.match(
      render(found[0]?.remedy ?? ""),
      /Role with create, update on leases\.coordination\.k8s\.io .* kube-system,/,
    );
    assert.match(render(found[1]?.remedy ?? ""), /a ClusterRole with patch on nodes, or/);
  });
});

describe("rule own-node", () => {
  const found = (ownPod: OwnPod | undefined, changes: Partial<Facts> = {}) =>
    ownNode(buildFacts({ ownPod, ...changes })).map(({ severity, node }) => [severity, node]);

  const [pod] = buildFacts().pods ?? [];
  assert.ok(pod);
  const { namespace, name, uid, node } = pod;

  it("blocks draining the node that hosts this run", () => {
    assert.deepEqual(found({ namespace, name, uid }), [["blocker", node]]);
  });

  it("ignores a pod with the same name in another cluster", () => {
    assert.deepEqual(found({ namespace, name, uid: "another" }), []);
    assert.deepEqual(found(undefined), []);
  });

  it("blocks on a node that is not rebooted only if it is drained for its kubelet", () => {
    const { plan } = buildFacts();
    const changes = plan.changes.filter((change) => !("node" in change) || change.node !== node);
    const foundWith = (kubeletDrains: "never" | "minor") =>
      found(
        { namespace, name, uid },
        { plan: { ...plan, changes }, request: buildRequest({ kubeletDrains }) },
      );
    assert.deepEqual(foundWith("never"), []);
    assert.deepEqual(foundWith("minor"), [["blocker", node]]);
  });

  it("warns if the pod cannot be identified", () => {
    const unknown = [["warning", undefined]];
    assert.deepEqual(found({ namespace, name, uid }, { pods: undefined }), unknown);
    assert.deepEqual(found({ namespace, name, uid: undefined }), unknown);
    assert.deepEqual(found({ namespace: undefined, name, uid: undefined }), unknown);
    assert.deepEqual(found({ namespace: "another", name, uid: undefined }), []);
  });
});

describe("rule stranded-access", () => {
  const movable = { namespace: "tailscale", labels: { app: "operator" } };
  const stranded = { nodeSelector: { gpu: "true" } };
  const proxy = buildPlacedPod("operator", { ...movable, ...stranded });
  const router = { ...proxy, labels: { "tailscale.com/parent-resource-type": "connector" } };

  // prettier-ignore
  const cases = [
    ["an API proxy without a fallback", [proxy], true, true],
    ["an API proxy that the kubeconfig from Talos bypasses", [proxy], false, false],
    ["an API proxy that another node can run", [buildPlacedPod("operator", movable)], true, false],
    ["an API proxy with a replica on another node", [proxy, { ...proxy, name: "other", node: "demo-worker-2" }], true, false],
    ["an API proxy that tolerates the cordon", [{ ...proxy, toleratesCordon: true }], true, false],
    ["a subnet router", [router], false, true],
    ["any other pod", [buildPlacedPod("web", stranded)], true, false],
  ] as const;
  for (const [title, pods, lacksFallback, isRefused] of cases)
    it(`${isRefused ? "refuses" : "accepts"} ${title}`, () => {
      const findings = strandedAccess(buildFacts({ pods, lacksFallback }));
      assert.deepEqual(
        findings.map(({ severity }) => severity),
        isRefused ? ["blocker"] : [],
      );
    });
});
