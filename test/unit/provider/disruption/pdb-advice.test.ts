import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import {
  describeBlockingPdb,
  mayOpenLater,
  noPlaceRemedy,
  pdbRemedy,
} from "../../../../provider/disruption/pdb-advice";
import type { BlockingPdb, Outlook } from "../../../../provider/disruption/pdb-outlook";
import type { PdbFacts } from "../../../../provider/ports";
import { assertLike } from "../../../support/assert-like";
import { buildPdbFacts, buildPodFacts } from "../run/pods";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { withoutNode } from "../../../support/pods";

const addOns = [
  {
    name: "store",
    pods: [{ labels: "app=store" }],
    advice: { blockedPdb: "storectl unblock", release: "storectl release" },
  },
];
const request = { allow: [], addOns };
const web = buildPodFacts();
const store = buildPodFacts({ labels: { app: "store" } });
const starting = buildPodFacts({ name: "web-2", ready: false });
const unschedulable = { ...starting, name: "web-3", ...withoutNode };

function blocking(outlook: Outlook, facts: Partial<PdbFacts> = {}, pods = [web]): BlockingPdb {
  return { outlook, pdb: buildPdbFacts(facts), pods };
}

describe("the advice for a blocking PDB", () => {
  const inspect = "kubectl describe pdb web --namespace default";
  type Row = readonly [string, BlockingPdb, remedy: string, offersForce: boolean, mayOpen: boolean];
  // prettier-ignore
  const rows: readonly Row[] = [
    ["pods that finish", blocking("finishing", { hasNoLimit: true }), `Wait … ${inspect}`, false, true],
    ["no limit", blocking("never", { hasNoLimit: true }), "maxUnavailable", true, false],
    ["a starting replica", blocking("recovering", { unreadyPods: [starting] }), "kubectl get pods", false, true],
    ["an unschedulable replica", blocking("recovering", { unreadyPods: [starting, unschedulable] }), "kubectl describe pod web-3", false, false],
    ["a failing replica", blocking("degraded"), "kubectl get pods", true, false],
    ["a crashing pod", blocking("degraded", { evictsUnreadyPods: false }, [starting]), "unhealthyPodEvictionPolicy: AlwaysAllow … kubectl patch pdb web", false, false],
    ["a crashing pod that the PDB requires", blocking("never", { evictsUnreadyPods: false }, [starting]), "AlwaysAllow", false, false],
    ["a crashing and a ready pod", blocking("degraded", { evictsUnreadyPods: false }, [starting, web]), "other replicas", true, false],
    ["a release on a cordon", blocking("on-cordon"), inspect, false, true],
    ["a release by an add-on", blocking("if-configured", {}, [web, store]), "storectl release", false, true],
    ["an unknown operator", blocking("operator"), "addOns", true, true],
    ["an add-on's operator", blocking("operator", {}, [store]), "storectl unblock", false, true],
    ["too few replicas", blocking("never"), "replicas", true, false],
    ["too few replicas of an add-on", blocking("never", {}, [store]), "storectl unblock", false, false],
  ];
  for (const [title, pdb, remedy, offersForce, mayOpen] of rows)
    it(`${title}: ${offersForce ? "with" : "without"} force-drain`, () => {
      const advice = pdbRemedy(pdb, request);
      assertLike(advice, `…${remedy}…`);
      assert.equal(render(advice).includes('"force-drain:'), offersForce);
      assert.equal(mayOpenLater(pdb), mayOpen);
    });
});

describe("force-drain for pods that may form a quorum", () => {
  const member = buildPodFacts({ controller: { kind: "StatefulSet", name: "db" } });
  const downMember = { ...member, ready: false };
  // prettier-ignore
  const rows: readonly (readonly [string, PodFacts, Partial<PdbFacts>, isOffered: boolean])[] = [
    ["all members are ready", member, { siblingPods: [member] }, true],
    ["a member is missing", member, { currentHealthy: 1 }, false],
    ["a member outside the PDB is down", member, { siblingPods: [member, downMember] }, false],
    ["only the pod that is down has an identity", web, { unreadyPods: [downMember] }, false],
    ["a member of an unknown kind is missing", { ...web, controller: { kind: "PodSet", name: "db" } }, { currentHealthy: 1 }, false],
    ["a bare pod's peer is missing", { ...web, controller: undefined }, { currentHealthy: 1 }, false],
    ["a Deployment's replica is missing", web, { currentHealthy: 1 }, true],
  ];
  for (const [title, pod, facts, isOffered] of rows)
    it(`${isOffered ? "is offered" : "is not offered"} if ${title}`, () => {
      const remedies = [
        pdbRemedy(blocking("degraded", facts, [pod]), request),
        pdbRemedy(blocking("never", facts, [pod]), request),
        noPlaceRemedy(blocking("never", facts, [pod]), { allow: [] }),
      ];
      for (const remedy of remedies)
        assert.equal(render(remedy).includes("force-drain"), isOffered);
    });
});

describe("the description of a blocking PDB", () => {
  for (const [pdb, ending] of [
    [blocking("finishing"), "finished"],
    [blocking("never", { hasNoLimit: true }), "maxUnavailable"],
    [blocking("never", { currentHealthy: 1 }), "2 … 1"],
    [
      blocking("degraded", { unreadyPods: [starting, unschedulable] }),
      "web-2, web-3 (Unschedulable)",
    ],
  ] as const)
    it(`ends with ${ending}`, () => {
      assertLike(describeBlockingPdb(pdb), `… default/web … default/web-1…${ending}`);
    });
});
