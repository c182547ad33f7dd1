import assert from "node:assert/strict";
import type { Fields } from "../../../../../provider/model/fields";
import type { Facts } from "../../../../../provider/preflight/facts";
import { findingsOf } from "../../../../../provider/preflight/preflight";
import { readUpgraders } from "../../../../../provider/preflight/read-upgraders";
import { buildFacts } from "../../../../support/facts-builder";
import { buildCapacity, buildPlacedPod } from "../../../../support/preflight-cluster";
import { attemptsInto } from "../../../../support/attempts";

async function found(objects: readonly Fields[], facts: Partial<Facts>): Promise<string> {
  const customResources = objects.map(({ crd }) => String(crd));
  const upgraders = await readUpgraders(
    { objects: ({ kind }) => Promise.resolve(objects.filter((each) => each["kind"] === kind)) },
    { customResources, attempt: attemptsInto([]) },
  );
  return findingsOf(buildFacts({ ...facts, customResources, upgraders }))
    .filter(({ code }) => /^managed-by|^talos-admin/.test(code))
    .map(({ severity, code }) => `${severity} ${code}`)
    .join();
}

const running = (image: string): Partial<Facts> => ({
  pods: [buildPlacedPod("controller-1", { images: [image] })],
});

describe("other upgraders", () => {
  const metadata = { namespace: "system-upgrade", name: "talos" };
  const plan = (spec: Fields = {}): Fields => ({
    kind: "Plan",
    crd: "plans.upgrade.cattle.io",
    metadata,
    spec: {
      nodeSelector: { matchExpressions: [{ key: "os", operator: "NotIn", values: ["v1.12.0"] }] },
      upgrade: { image: "ghcr.io/siderolabs/talosctl:v1.12.0", args: ["upgrade"] },
      ...spec,
    },
    status: { latestHash: "abc" },
  });
  const withLabel = (state?: string): Partial<Facts> => {
    const labels = { os: "v1.12.0", ...(state && { "plan.upgrade.cattle.io/talos": state }) };
    return {
      ...running("docker.io/rancher/system-upgrade-controller:v0.15.2"),
      capacities: [buildCapacity("demo-worker-1", { labels })],
    };
  };
  const account = (role: string): Fields => ({
    kind: "ServiceAccount",
    crd: "serviceaccounts.talos.dev",
    metadata,
    spec: { roles: [role] },
  });
  const tuppr = (kind: string, suspend?: string): Fields => ({
    kind,
    crd: `${kind.toLowerCase()}s.tuppr.home-operations.com`,
    metadata: { annotations: { "tuppr.home-operations.com/suspend": suspend } },
  });
  const tupprPod = running("ghcr.io/home-operations/tuppr:0.5.0");
  const ownPod = { ...metadata, uid: undefined };
  const [active, idle] = ["blocker managed-by-upgrade-plan", "warning managed-by-upgrade-plan"];

  const table: readonly (readonly [string, readonly Fields[], Partial<Facts>, string])[] = [
    ["a Plan that selects upgraded nodes", [plan(), account("os:admin")], withLabel(), active],
    [
      "a Plan with tnu",
      [plan({ upgrade: { image: "ghcr.io/a/tnu:1" } })],
      withLabel("old"),
      active,
    ],
    ["a Plan that is complete", [plan()], withLabel("abc"), idle],
    ["a Plan without its controller", [plan()], { ...withLabel(), pods: [] }, idle],
    ["a disabled Plan", [plan()], withLabel("disabled"), ""],
    [
      "a Plan for other nodes",
      [plan({ nodeSelector: { matchLabels: { a: "b" } } })],
      withLabel(),
      "",
    ],
    ["a Plan without a selector", [plan({ nodeSelector: undefined })], withLabel(), ""],
    ["a Plan for something else", [plan({ upgrade: { args: ["upgrade"] } })], withLabel(), ""],
    ["admin credentials", [account("os:admin")], {}, "note talos-admin-in-cluster"],
    ["this run's credentials", [account("os:admin")], { ownPod }, ""],
    ["backup credentials", [account("os:etcd:backup")], {}, ""],
    ["a suspended tuppr", [tuppr("TalosUpgrade", "true")], tupprPod, "warning managed-by-tuppr"],
    [
      "a partly suspended tuppr",
      [tuppr("TalosUpgrade", "true"), tuppr("KubernetesUpgrade")],
      tupprPod,
      "blocker managed-by-tuppr",
    ],
  ];
  for (const [title, objects, facts, expected] of table)
    it(`reports [${expected}] for ${title}`, async () => {
      assert.equal(await found(objects, facts), expected);
    });
});
