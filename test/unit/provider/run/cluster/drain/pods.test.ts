import assert from "node:assert/strict";
import type { PdbFacts } from "../../../../../../provider/ports";
import {
  evictablePods,
  isReplacement,
  podsToEvict,
  recordEviction,
} from "../../../../../../provider/run/cluster/drain/pods";
import type { ReplacedPods } from "../../../../../../provider/run/job/owners/turns";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { buildPdbFacts, buildPodFacts } from "../../pods";

function tolerant(name: string, facts: Partial<PodFacts> = {}): PodFacts {
  return buildPodFacts({ name, uid: `uid-${name}`, toleratesCordon: true, ...facts });
}

/** The state after evicting these pods. */
function replacedOf(...onNode: readonly PodFacts[]): ReplacedPods {
  const replaced: ReplacedPods = new Map();
  for (const pod of onNode) recordEviction(replaced, pod, onNode);
  return replaced;
}

describe("isReplacement", () => {
  const replaced = replacedOf(tolerant("web-1"), tolerant("web-2"));

  it("recognizes a pod that was created after an eviction of its controller", () => {
    assert.equal(isReplacement(tolerant("web-3"), replaced), true);
    assert.equal(isReplacement(tolerant("web-2"), replaced), false);
  });

  it("is false without the toleration, or for another controller", () => {
    assert.equal(isReplacement(tolerant("web-3", { toleratesCordon: false }), replaced), false);
    assert.equal(isReplacement(tolerant("web-3", { namespace: "other" }), replaced), false);
    for (const controller of [undefined, { kind: "StatefulSet", name: "web" }])
      assert.equal(isReplacement(tolerant("web-3", { controller }), replaced), false);
  });

  it("still recognizes a replacement after a further eviction", () => {
    const again = new Map(replaced);
    recordEviction(again, tolerant("web-3"), [tolerant("web-3"), tolerant("web-4")]);
    assert.equal(isReplacement(tolerant("web-4"), again), true);
  });

  it("does not track bare pods", () => {
    const bare = tolerant("bare", { controller: undefined });
    assert.equal(replacedOf(bare).size, 0);
  });
});

describe("podsToEvict", () => {
  async function namesToGo(
    pods: readonly PodFacts[],
    pdb: Partial<PdbFacts>,
  ): Promise<readonly string[]> {
    const kubernetes = {
      podsOnNode: () => Promise.resolve(pods),
      pdbs: () => Promise.resolve([buildPdbFacts({ pods: ["web-2", "web-3"], ...pdb })]),
    };
    const replaced = replacedOf(tolerant("web-1"));
    const found = await podsToEvict(kubernetes, { node: "demo-worker-1", replaced });
    return found.map(({ name }) => name);
  }

  it("excludes replacements if their PDB tolerates the loss of all of them", async () => {
    const pods = [tolerant("web-1", { terminating: true }), tolerant("web-2"), tolerant("web-3")];
    assert.deepEqual(await namesToGo(pods, { disruptionsAllowed: 2 }), ["web-1"]);
    assert.deepEqual(await namesToGo(pods, { pods: ["other"] }), ["web-1"]);
    assert.deepEqual(await namesToGo(pods, { disruptionsAllowed: 1 }), ["web-1", "web-2", "web-3"]);
  });

  it("excludes unready and terminating replacements", async () => {
    const pods = [tolerant("web-2", { ready: false }), tolerant("web-3", { terminating: true })];
    assert.deepEqual(await namesToGo(pods, { disruptionsAllowed: 0 }), []);
    const one = [tolerant("web-2", { ready: false }), tolerant("web-3")];
    assert.deepEqual(await namesToGo(one, { disruptionsAllowed: 0 }), ["web-3"]);
  });
});

describe("evictablePods", () => {
  it("excludes mirror pods, DaemonSet pods and finished pods", async () => {
    const pods = [
      buildPodFacts({ name: "etcd", isMirror: true, controller: { kind: "Node", name: "cp" } }),
      buildPodFacts({ name: "proxy", controller: { kind: "DaemonSet", name: "kube-proxy" } }),
      buildPodFacts({ name: "job", phase: "Succeeded" }),
      buildPodFacts({ name: "crash", phase: "Failed" }),
      buildPodFacts({ name: "web" }),
      buildPodFacts({ name: "bare", controller: undefined }),
      buildPodFacts({ name: "leaving", terminating: true }),
    ];
    const found = await evictablePods({ podsOnNode: () => Promise.resolve(pods) }, "demo-worker-1");
    assert.deepEqual(
      found.map(({ name }) => name),
      ["web", "bare", "leaving"],
    );
  });
});
