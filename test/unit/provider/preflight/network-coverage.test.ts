import assert from "node:assert/strict";
import type { Plan } from "../../../../provider/model/plan";
import type { PlacedPodFacts } from "../../../../provider/ports/inspection";
import { networkCoverage } from "../../../../provider/preflight/network-coverage";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { buildPlacedPod, healthyCluster } from "../../../support/preflight-cluster";

const httpProbe = { scheme: "http", port: 8080, path: "/", timeoutSeconds: 1 } as const;
const [member, worker] = ["demo-control-plane-1", "demo-worker-1"];
const tolerations = [{ operator: "Exists" }];

function pod(name: string, node: string, facts: Partial<PlacedPodFacts> = {}): PlacedPodFacts {
  return buildPlacedPod(name, {
    node,
    httpProbe,
    controller: { kind: "ReplicaSet", name },
    ...facts,
  });
}

const dns = (node: string): PlacedPodFacts => pod("coredns", node, { tolerations });
const agent = (node: string): PlacedPodFacts =>
  pod("agent", node, { tolerations, controller: { kind: "DaemonSet", name: "agent" } });

interface Situation {
  readonly pods: readonly PlacedPodFacts[];
  readonly nodes?: (name: string) => boolean;
  readonly changes?: (change: Plan["changes"][number]) => boolean;
  readonly isAdmitted?: true;
  readonly isWayOut?: true;
}

async function severityOf(situation: Situation): Promise<string> {
  const {
    pods,
    nodes = () => true,
    changes = () => true,
    isAdmitted,
    isWayOut = false,
  } = situation;
  const whole = buildSnapshot();
  const snapshot = { ...whole, nodes: whole.nodes.filter(({ name }) => nodes(name)) };
  const { plan, request } = healthyCluster({ snapshot });
  const findings = await networkCoverage({
    snapshot,
    plan: { ...plan, changes: plan.changes.filter(changes) },
    request,
    isWayOut,
    pods: () => Promise.resolve(pods),
    kubernetes: {
      probePod: ({ name }) => Promise.resolve(name === "isolated" ? "unreachable" : "reached"),
      objects: () => Promise.resolve([]),
      dryRunCreation: () =>
        Promise.resolve({
          kind: isAdmitted ? "admitted" : "denied",
          requester: "user",
          reason: "no",
        }),
    },
  });
  return findings.map(({ severity }) => severity).join() || "nothing";
}

describe("networkCoverage, where temporary pods are denied", () => {
  const rows: readonly (readonly [string, Situation, string])[] = [
    ["they are admitted after all", { pods: [], isAdmitted: true }, "nothing"],
    ["a DaemonSet responds on both roles", { pods: [agent(member), agent(worker)] }, "warning"],
    ["an application stays on the workers", { pods: [dns(member), pod("web", worker)] }, "warning"],
    ["it does not respond", { pods: [dns(member), pod("isolated", worker)] }, "blocker"],
    ["no worker has a pod", { pods: [dns(member)] }, "blocker"],
    [
      "a drain may move the workers' only pod away",
      { pods: [dns(member), dns(worker)] },
      "blocker",
    ],
    ["no control-plane node has a pod", { pods: [agent(worker)] }, "blocker"],
    [
      "the only control-plane node reaches a worker's pod",
      { pods: [agent(worker)], nodes: (name) => name === member || name.includes("worker") },
      "warning",
    ],
    [
      "the only control-plane node has only pods of its own",
      {
        pods: [agent(member)],
        nodes: (name) => name === member || name.includes("worker"),
        changes: ({ kind }) => kind === "upgrade-control-plane-node",
      },
      "blocker",
    ],
    [
      "only workers change",
      { pods: [agent(worker)], changes: ({ kind }) => kind === "upgrade-worker" },
      "warning",
    ],
    ["the hop is a way out", { pods: [], isWayOut: true }, "warning"],
    ["the cluster has one node", { pods: [], nodes: (name) => name === member }, "nothing"],
  ];
  for (const [title, situation, expected] of rows)
    it(`reports ${expected} if ${title}`, async () => {
      assert.equal(await severityOf(situation), expected);
    });
});
