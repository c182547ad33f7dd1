import assert from "node:assert/strict";
import fc from "fast-check";
import { render } from "../../../../provider/errors/render";
import { maskImage } from "../../../../provider/errors/redact";
import { type Fallback, fallbackKinds } from "../../../../provider/model/fallback";
import type { UpgradeNode } from "../../../../provider/model/plan";
import type { Request } from "../../../../provider/model/request";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { makePlan } from "../../../../provider/plan/make-plan";
import {
  unusedRetryWarnings,
  extensionsToRestore,
  expectedSchematic,
  fallbackRefusals,
} from "../../../../provider/plan/fallbacks";
import { unresolvedFallbacks } from "../../../../provider/state/fallbacks";
import { patchRejection } from "../../../../provider/state/held-kubernetes";
import { assertLike } from "../../../support/assert-like";
import { buildRequest, allowing } from "../../../support/request-builder";
import {
  requestedKubernetes,
  requestedTalos,
  snapshots,
} from "../../../support/snapshot-arbitrary";
import { buildNode, buildSnapshot, vanillaSchematicId } from "../../../support/snapshot-builder";
import { fallbackOf, imageOf, withFallbacks } from "./fallbacks/fallbacks-builder";
import { changeKey } from "../../../../provider/run/job/progress";
import { withoutDeferrals } from "../../../support/apply-changes";

describe("fallbacks", () => {
  const node = "demo-control-plane-2";
  const code = "NODE_FELL_BACK_BEFORE";

  function refusalsOf(fallback: Fallback, request: Partial<Request> = {}) {
    const planned = makePlan(withFallbacks(buildSnapshot(), fallback), buildRequest(request));
    return planned.kind === "refused" ? planned.refusals : [];
  }

  describe("a held version of Kubernetes", () => {
    const rows = [
      { from: "1.34.0", to: "1.34.1", hasWayBack: true },
      { from: "1.33.4", to: "1.34.1", hasWayBack: false },
    ];
    for (const { from, to, hasWayBack } of rows)
      it(`${hasWayBack ? "advises" : "does not advise"} ${from} if the API servers run 1.34`, () => {
        const held = patchRejection(node, { kind: "kubelet", from, to });
        const context = { snapshot: buildSnapshot(), request: buildRequest() };
        const [refusal] = fallbackRefusals([held], context);
        assert.equal(render(refusal?.message ?? assert.fail()).includes(from), hasWayBack);
      });
  });

  describe("a node that fell back", () => {
    it("refuses the plan, with the reason and both remedies", () => {
      const [refusal, ...others] = refusalsOf(fallbackOf(node));
      assert.deepEqual(others, []);
      assert.equal(refusal?.code, code);
      assert.equal(refusal.retry, node);
      const { message } = refusal;
      assert.ok(render(message).includes(`${node} fell back`), render(message));
      assert.ok(render(message).includes(imageOf("1.13.0")), render(message));
      assert.match(render(message), /talosctl dmesg -n 10\.5\.0\.3/);
      assert.ok(
        render(message).includes(`pulumi config set allow '["retry-fallback:${node}@1.13.0"]'\n`),
        render(message),
      );
    });

    it("refuses the plan if its image was stored masked", () => {
      const masked = fallbackOf(node, { image: maskImage(imageOf("1.13.0")) });
      assert.equal(refusalsOf(masked)[0]?.code, code);
      assert.deepEqual(refusalsOf(masked, { talosVersion: "1.13.9" }), []);
    });

    it("has a distinct description for each kind", () => {
      const messages = fallbackKinds.map(
        (kind) => refusalsOf(fallbackOf(node, { kind }))[0]?.message,
      );
      assert.equal(new Set(messages).size, fallbackKinds.length);
    });

    it("is retried by name or with another image, and only by name if the image is unknown", () => {
      assert.deepEqual(
        refusalsOf(fallbackOf(node), { allow: allowing(`retry-fallback:${node}`) }),
        [],
      );
      assert.deepEqual(refusalsOf(fallbackOf(node), { talosVersion: "1.13.9" }), []);
      assert.deepEqual(
        refusalsOf(fallbackOf(node), { allow: allowing("retry-fallback:other") }).length,
        1,
      );
      const unknown = fallbackOf(node, { image: "" });
      assert.equal(refusalsOf(unknown, { talosVersion: "1.13.9" }).length, 1);
      assert.deepEqual(refusalsOf(unknown, { allow: allowing(`retry-fallback:${node}`) }), []);
    });

    it("blocks its image for other nodes, even if it has nothing pending itself", () => {
      const lost = fallbackOf(node, { kind: "lost-extensions" });
      const here = buildSnapshot();
      const nodes = here.nodes.map((each) =>
        each.name === node ? { ...each, talosVersion: "1.13.0", fallback: lost } : each,
      );
      const planned = makePlan({ ...here, nodes }, buildRequest());
      assert.deepEqual(
        planned.kind === "refused" ? planned.refusals.map((each) => [each.code, each.retry]) : [],
        [[code, node]],
      );
      const cleared = makePlan(
        { ...here, nodes },
        buildRequest({ allow: allowing(`retry-fallback:${node}`) }),
      );
      assert.equal(cleared.kind, "plan");
    });

    it("also counts if only the Pulumi state records it", () => {
      const context = { fallbacks: [fallbackOf(node)] };
      const planned = makePlan(buildSnapshot(), buildRequest(), context);
      assert.equal(planned.kind === "refused" ? planned.refusals[0]?.code : "", code);
    });

    it("blocks the plan, and changes nothing else, if only a run record has it", () => {
      const plain = makePlan(buildSnapshot(), buildRequest());
      for (const kind of fallbackKinds) {
        const hint = {
          ...fallbackOf(node, { kind, extensions: ["gvisor"] }),
          isHint: true,
        } as const;
        const fallbacks = [hint];
        const planned = makePlan(buildSnapshot(), buildRequest(), { fallbacks });
        assert.equal(planned.kind === "refused" ? planned.refusals[0]?.code : "", code);
        assert.deepEqual(withoutDeferrals(planned.plan), withoutDeferrals(plain.plan));
        const retried = buildRequest({ allow: allowing(`retry-fallback:${node}`) });
        const cleared = makePlan(buildSnapshot(), retried, { fallbacks });
        assert.equal(cleared.kind, "plan");
        assert.deepEqual(cleared.plan.changes.map(changeKey), plain.plan.changes.map(changeKey));
      }
    });

    it("does not block a Kubernetes upgrade, which writes no boot slot", () => {
      const request = { upgradeType: "k8s", talosVersion: undefined } as const;
      assert.deepEqual(refusalsOf(fallbackOf(node), request), []);
    });

    it("appears in one allow value with other fallbacks and all hazards", () => {
      const snapshot = withFallbacks(
        buildSnapshot({ controlPlaneNodes: 1, workers: 2 }),
        fallbackOf("demo-worker-1"),
        fallbackOf("demo-worker-2"),
      );
      const request = buildRequest({
        allow: allowing("prune-manifests", "retry-fallback:demo-worker-9"),
      });
      const planned = makePlan(snapshot, request);
      assert.equal(planned.kind, "refused");
      assert.deepEqual(
        planned.refusals.map((refusal) => refusal.code),
        [code, code, "CONTROL_PLANE_DOWNTIME"],
      );
      const hazards = '"prune-manifests", "retry-fallback:demo-worker-9", "control-plane-downtime"';
      const all = `${hazards}, "retry-fallback:demo-worker-1@1.13.0", "retry-fallback:demo-worker-2@1.13.0"`;
      assert.deepEqual(
        planned.refusals.map(({ message }) => /allow: \[(.*?)\]/.exec(render(message))?.[1]),
        [all, all, hazards],
      );
    });

    it("has a line in the plan, without its boot ID", () => {
      const snapshot = withFallbacks(buildSnapshot(), fallbackOf(node));
      const { lines } = makePlan(snapshot, buildRequest({ talosVersion: "1.13.9" })).plan;
      const line = lines.find((each) => each.includes("fell back"));
      assertLike(line, `[${node} 10.5.0.3] fell back from Talos 1.13.0: no retry … allow`);
      assert.ok(!lines.some((each) => each.includes("boot-7")));
    });
  });

  interface FallbackCase {
    readonly snapshot: ClusterSnapshot;
    readonly stored: readonly Fallback[];
  }

  /** Clusters in which some nodes fell back from the planned image, another image, or an unknown one. */
  const fallbackCases: fc.Arbitrary<FallbackCase> = fc
    .tuple(
      snapshots,
      fc.array(
        fc.record({
          nodeIndex: fc.nat(8),
          image: fc.constantFrom("planned", "", imageOf("1.13.4")),
          kind: fc.constantFrom(...fallbackKinds),
          isAnnotated: fc.boolean(),
        }),
        { minLength: 1, maxLength: 3 },
      ),
      requestedTalos,
    )
    .map(([snapshot, drawn, talosVersion]) => {
      const images = imagesFor(snapshot, talosVersion);
      const fallbacks = drawn.map(({ nodeIndex, image, kind, isAnnotated }) => {
        const { name } = snapshot.nodes[nodeIndex % snapshot.nodes.length] ?? { name: "none" };
        const of = image === "planned" ? (images.get(name) ?? "") : image;
        return { isAnnotated, fallback: fallbackOf(name, { image: of, kind }) };
      });
      const annotated = fallbacks
        .filter((each) => each.isAnnotated)
        .map(({ fallback }) => fallback);
      const stored = fallbacks.filter((each) => !each.isAnnotated).map(({ fallback }) => fallback);
      return { snapshot: withFallbacks(snapshot, ...annotated), stored };
    });

  function imagesFor(snapshot: ClusterSnapshot, talosVersion: string): ReadonlyMap<string, string> {
    const { plan } = makePlan(snapshot, buildRequest({ talosVersion, upgradeType: "os" }));
    return new Map(nodeChanges(plan.changes).map(({ node: name, image }) => [name, image]));
  }

  function nodeChanges(changes: ReturnType<typeof makePlan>["plan"]["changes"]): UpgradeNode[] {
    return changes.filter(
      (change): change is UpgradeNode =>
        change.kind === "upgrade-worker" || change.kind === "upgrade-control-plane-node",
    );
  }

  describe("plans for clusters with nodes that fell back", () => {
    it("never reinstall an image that a node fell back from, unless allow retries the node", () => {
      let refused = 0;
      let ran = 0;
      fc.assert(
        fc.property(
          fallbackCases,
          requestedTalos,
          requestedKubernetes,
          (cluster, talosVersion, kubernetes) => {
            const { snapshot, stored } = cluster;
            const fallbacks = unresolvedFallbacks(snapshot, { stored });
            const request = buildRequest({
              talosVersion,
              kubernetesVersion: kubernetes,
              allow: allowing(
                "control-plane-downtime",
                "generic-image:gvisor",
                "generic-image:iscsi-tools",
                "etcd-minor-crossing",
              ),
            });
            const planned = makePlan(snapshot, request, { fallbacks });
            const refusals = planned.kind === "refused" ? planned.refusals : [];
            const retries = refusals.flatMap(({ retry }) => retry ?? []);
            if (retries.length > 0) refused += 1;
            if (planned.kind === "plan") {
              ran += 1;
              for (const change of nodeChanges(planned.plan.changes)) {
                const own = snapshot.nodes.find(({ name }) => name === change.node)?.fallback;
                const fallback = own ?? stored.findLast(({ node: name }) => name === change.node);
                assert.notEqual(fallback?.image, change.image);
                assert.ok(fallback?.image !== "" || planned.plan.changes.length === 0);
              }
            }
            const cleared = {
              ...request,
              allow: [
                ...request.allow,
                ...allowing(...retries.map((name) => `retry-fallback:${name}`)),
              ],
            };
            const again = makePlan(snapshot, cleared, { fallbacks });
            const left = again.kind === "refused" ? again.refusals : [];
            assert.ok(left.every(({ retry }) => retry === undefined));
            assert.equal(left.length, refusals.length - retries.length);
          },
        ),
        { numRuns: 400 },
      );
      assert.ok(refused > 40, `${refused} were refused`);
      assert.ok(ran > 40, `${ran} ran`);
    });
  });
});

const snapshot = withFallbacks(buildSnapshot(), fallbackOf("demo-worker-1"));

function idle(...retryFallback: readonly string[]): readonly string[] {
  return unusedRetryWarnings(snapshot, unresolvedFallbacks(snapshot), {
    allow: allowing(...retryFallback.map((name) => `retry-fallback:${name}`)),
  });
}

describe("unusedRetryWarnings", () => {
  it("does not warn of an entry that retries a fallback", () => {
    assert.deepEqual(idle("demo-worker-1"), []);
  });

  it("distinguishes a node without a fallback from one that does not exist", () => {
    const [known, unknown] = idle("demo-worker-2", "demo-worker-9");
    assert.match(known ?? "", /retry-fallback:demo-worker-2".*did not fall back/);
    assert.match(unknown ?? "", /retry-fallback:demo-worker-9".*no node/);
  });
});

const name = "demo-worker-1";
const given = "cd".repeat(32);
const lossy = fallbackOf(name, { kind: "lost-extensions", extensions: ["iscsi-tools"] });
const foreign = fallbackOf(name, { kind: "other-schematic", image: imageOf("1.13.0", given) });
const there = buildNode({ role: "worker", number: 1, talosVersion: "1.13.0" });
const reached = buildSnapshot({ talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });

describe("expectedSchematic", () => {
  it("is the installed schematic if the node came back at the target version with another", () => {
    assert.equal(expectedSchematic({ ...there, fallback: foreign }), given);
    assert.equal(
      expectedSchematic({ ...there, talosVersion: "1.12.0", fallback: foreign }),
      undefined,
    );
    assert.equal(
      expectedSchematic({
        ...there,
        schematic: { id: given, factory: undefined },
        fallback: foreign,
      }),
      undefined,
    );
    assert.equal(expectedSchematic(there), undefined);
    assert.equal(
      expectedSchematic({ ...there, fallback: { ...foreign, kind: "not-back" } }),
      given,
    );
    assert.equal(
      expectedSchematic({ ...there, fallback: { ...foreign, kind: "old-slot" } }),
      undefined,
    );
  });
});

describe("extensionsToRestore", () => {
  it("are those that a node lost with the image that it runs", () => {
    assert.deepEqual(extensionsToRestore({ ...there, fallback: lossy }), ["iscsi-tools"]);
    const { extensions: _extensions, ...nameless } = lossy;
    assert.deepEqual(extensionsToRestore({ ...there, fallback: nameless }), []);
    assert.equal(
      extensionsToRestore({ ...there, talosVersion: "1.12.0", fallback: lossy }),
      undefined,
    );
    assert.equal(extensionsToRestore(there), undefined);
  });
});

describe("the plan of a cluster that runs the requested versions", () => {
  for (const fallback of [lossy, foreign]) {
    it(`does not treat ${fallback.kind} as done: it is refused until allow lists the node`, () => {
      const snapshot = withFallbacks(reached, fallback);
      const refused = makePlan(snapshot, buildRequest());
      assert.deepEqual(refused.kind === "refused" && refused.refusals.map(({ code }) => code), [
        "NODE_FELL_BACK_BEFORE",
      ]);
      const { kind, plan } = makePlan(
        snapshot,
        buildRequest({ allow: allowing(`retry-fallback:${name}`) }),
      );
      assert.equal(kind, "plan");
      const [change, ...rest] = plan.changes;
      assert.deepEqual(rest, []);
      assert.equal(change?.kind === "upgrade-worker" && change.image, fallback.image);
    });

    it(`detects ${fallback.kind} from the Pulumi state alone`, () => {
      assert.equal(makePlan(reached, buildRequest(), { fallbacks: [fallback] }).kind, "refused");
    });
  }

  it("reinstalls the intended schematic on a node that came back with another, also at the next version", () => {
    const { plan } = makePlan(
      withFallbacks(reached, foreign),
      buildRequest({ talosVersion: "1.13.9" }),
    );
    const images = plan.changes.flatMap((change) => ("image" in change ? [change.image] : []));
    assert.deepEqual(images.filter((image) => image === imageOf("1.13.9", given)).length, 1);
    assert.ok(images.includes(imageOf("1.13.9", vanillaSchematicId)));
  });

  it("says why a node is reinstalled", () => {
    const { lines } = makePlan(
      withFallbacks(reached, lossy),
      buildRequest({ allow: allowing(`retry-fallback:${name}`) }),
    ).plan;
    assert.ok(
      lines.some((line) => line.includes("Talos 1.13.0 again, for lost iscsi-tools, reboot")),
      lines.join("\n"),
    );
  });
});
