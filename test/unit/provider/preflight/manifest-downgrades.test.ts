import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import type { Hazard } from "../../../../provider/model/request";
import { PortError } from "../../../../provider/ports";
import type { Facts, ManifestPair } from "../../../../provider/preflight/facts";
import { runPreflight } from "../../../../provider/preflight/preflight";
import { changedObjects } from "../../../../provider/preflight/rules/changed-objects";
import { buildFacts } from "../../../support/facts-builder";
import { healthyCluster, inputOf } from "../../../support/preflight-cluster";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { findDamage } from "../../../../provider/state/damage";

function pairOf(name: string, live: string, wanted: string, manager = "helm"): ManifestPair {
  const kind = name === "coredns" ? "Deployment" : "DaemonSet";
  const objectWith = (tag: string) => ({
    spec: { template: { spec: { containers: [{ name, image: `example.org/${name}:${tag}` }] } } },
  });
  const metadata = { managedFields: [{ manager, fieldsV1: { "f:spec": {} } }] };
  const reference = { apiVersion: "apps/v1", kind, namespace: "kube-system", name };
  return {
    manifest: { ...reference, object: objectWith(wanted) },
    live: { ...objectWith(live), metadata },
  };
}

function findings(pair: ManifestPair, facts: Partial<Facts> = {}) {
  return changedObjects(buildFacts({ manifests: [pair], ...facts })).filter(
    ({ code }) => code !== "manifest-overwritten",
  );
}

function withAllowed(...allow: readonly Hazard[]): Pick<Facts, "request"> {
  return { request: buildRequest({ allow: allowing(...allow) }) };
}

describe("bootstrap manifests with other versions than the live objects", () => {
  const cilium = pairOf("cilium", "v1.19.4", "v1.16.5");
  const coreDns = pairOf("coredns", "1.14.0", "1.13.1");
  const blocker = "blocker manifest-downgrade";
  const cases: readonly (readonly [string, ManifestPair, string?])[] = [
    ["an older add-on", cilium, blocker],
    ["an older add-on that Talos applied", pairOf("cilium", "2.0", "1.0", "talos"), blocker],
    ["a CoreDNS that the user upgraded", coreDns, blocker],
    [
      "tags without an order",
      pairOf("cilium", "2.0", "stable"),
      "warning manifest-version-changed",
    ],
    ["a newer add-on", pairOf("cilium", "1.0", "2.0")],
    ["a CoreDNS that a newer Talos applied", pairOf("coredns", "2.0", "1.0", "talos")],
    ["kube-proxy", pairOf("kube-proxy", "v1.35.1", "v1.34.0")],
    ["an object that does not exist", { ...cilium, live: undefined }],
  ];
  for (const [title, pair, expected] of cases) {
    it(`${title}: ${expected ?? "no finding"}`, () => {
      const found = findings(pair).map(({ severity, code }) => `${severity} ${code}`);
      assert.deepEqual(found, expected === undefined ? [] : [expected]);
    });
  }

  it("names both versions, and keeps the allowed hazards in its command", () => {
    const [finding] = findings(cilium, withAllowed("force-drain"));
    assert.match(finding?.message ?? "", /cilium 1\.19\.4 → 1\.16\.5/);
    assert.match(
      render(finding?.remedy ?? ""),
      /set allow '\["force-drain","downgrade-manifests"\]'$/,
    );
  });

  it("only warns when the hazard is allowed", () => {
    assert.equal(findings(cilium, withAllowed("downgrade-manifests"))[0]?.severity, "warning");
  });

  const damage = findDamage(
    { kind: "rollback", replaces: "1.35.4", precedes: undefined, checks: [] },
    { hops: [], nodes: [] },
  );
  for (const [manager, isRepair, severity] of [
    ["talos", true, "warning"],
    ["talos", false, "blocker"],
    ["helm", true, "blocker"],
  ] as const)
    it(`is a ${severity} for a version from ${manager} ${isRepair ? "in" : "outside"} a repair`, () => {
      assert.equal(
        findings(pairOf("cilium", "2.0", "1.0", manager), {
          damage: isRepair ? damage : undefined,
        })[0]?.severity,
        severity,
      );
    });

  it("turns pruning off before a manifest is removed", () => {
    const { plan } = buildFacts();
    const changes = plan.changes.map((change) => ({ ...change, prune: true }));
    const snapshot = buildSnapshot({ talosVersion: "1.13.0" });
    const facts = { ...withAllowed("prune-manifests"), snapshot, plan: { ...plan, changes } };
    assert.match(render(findings(cilium, facts)[0]?.remedy ?? ""), /set allow '\[\]'/);
  });

  it("does not advise recreating an object from its older manifest", () => {
    const remedies = findings({ ...cilium, refusal: "immutable" }).map(({ remedy }) => remedy);
    assert.equal(remedies.length, 2);
    assert.doesNotMatch(remedies.join(), /kubectl delete/);
  });

  it("offers to upgrade Talos alone only if it precedes Kubernetes and ships the add-on", () => {
    const { plan } = buildFacts();
    const offers = (pair: ManifestPair, isTalosFirst: boolean): boolean => {
      const rank = (kind: string) => Number((kind === "upgrade-kubernetes") === isTalosFirst);
      const changes = plan.changes.toSorted((a, b) => rank(a.kind) - rank(b.kind));
      const [finding] = findings(pair, { plan: { ...plan, changes } });
      return render(finding?.remedy ?? "").includes("upgradeType os") === true;
    };
    assert.deepEqual(
      [offers(coreDns, true), offers(coreDns, false), offers(cilium, true)],
      [true, false, false],
    );
  });

  it("disables CoreDNS in the document that configures it", () => {
    const { snapshot } = buildFacts();
    const configuration = {
      ...{ images: {}, settings: [], installsExtensions: false, shape: "a" },
      documentKinds: ["KubeCoreDNSConfig"],
    };
    const nodes = snapshot.nodes.map((node) => ({ ...node, configuration }));
    assert.match(render(findings(coreDns)[0]?.remedy ?? ""), /talosctl patch .*"disabled":true/);
    assert.match(
      render(findings(coreDns, { snapshot: { ...snapshot, nodes } })[0]?.remedy ?? ""),
      /KubeCoreDNSConfig.*talosctl edit /,
    );
  });

  const fail = () => Promise.reject(new PortError({ kind: "unreachable", message: "timeout" }));
  for (const unreadable of ["manifests", "live objects"]) {
    it(`blocks when the ${unreadable} cannot be read, and for a downgrade unless that is allowed`, async () => {
      const blockers = async (...allow: readonly Hazard[]) => {
        const input = inputOf(
          healthyCluster({ manifests: [cilium.manifest], ...withAllowed(...allow) }),
        );
        const { talos, kubernetes } = input.ports;
        const broken =
          unreadable === "manifests"
            ? { talos: { ...talos, manifests: fail } }
            : { kubernetes: { ...kubernetes, object: fail } };
        const found = await runPreflight({ ...input, ports: { ...input.ports, ...broken } });
        return found.filter(({ severity }) => severity === "blocker").map(({ code }) => code);
      };
      assert.deepEqual(await blockers(), ["manifest-unverified", "not-rehearsed"]);
      assert.deepEqual(await blockers("downgrade-manifests"), ["not-rehearsed"]);
    });
  }
});
