import assert from "node:assert/strict";
import { readOwnPod } from "../../provider/lifecycle/connect/read-access";
import { memoryFiles } from "../../simulator/in-process/memory-files";
import { internalsOf } from "../../simulator/cluster/internals";
import { podToken } from "../../simulator/cluster/kubernetes/pods";
import type { KubernetesObject } from "../../simulator/cluster/object-store";
import { assertLike } from "../support/assert-like";
import { drive, startUp, type Running } from "./runner/runs";
import { openStage, type Stage } from "./runner/stage";
import { scenarioOf } from "./scenario/scenario";
import { assertReached } from "./oracle/check-success";

/** A cluster with a workspace as the Pulumi Kubernetes Operator creates it: a StatefulSet of one pod. */
const scenario = scenarioOf({
  seed: 1,
  sim: {
    talosVersion: "1.12.0",
    kubernetesVersion: "1.35.1",
    controlPlanes: 1,
    workers: 2,
    workloads: [
      {
        kind: "StatefulSet",
        namespace: "pulumi",
        name: "prod-workspace",
        replicas: 1,
        minAvailable: undefined,
      },
    ],
  },
  request: { talosVersion: "1.13.0", upgradeType: "os", allow: ["control-plane-downtime"] },
});

/** Works without an API server. */
const workspaceIn = ({ sim }: Stage): KubernetesObject | undefined =>
  internalsOf(sim)
    .store.peekAll("Pod")
    .find(({ metadata }) => metadata.name === "prod-workspace-0");

const workspaceOf = (stage: Stage): KubernetesObject => {
  const pod = workspaceIn(stage);
  assert.ok(pod);
  return pod;
};

const nodeOf = ({ spec }: KubernetesObject): string => (spec as { nodeName: string }).nodeName;

/** One `pulumi up`, inside the workspace or outside the cluster. It ends when its pod does. */
async function runUp(
  stage: Stage,
  { nodes, where }: { nodes?: readonly string[]; where: "pod" | "pod without token" | "outside" },
): Promise<Running> {
  const pod = workspaceOf(stage);
  const files = memoryFiles();
  const folder = "/var/run/secrets/kubernetes.io/serviceaccount";
  if (where === "pod") files.writeBytes(`${folder}/token`, Buffer.from(podToken(pod)));
  const variables = { KUBERNETES_SERVICE_HOST: "10.96.0.1", HOSTNAME: pod.metadata.name };
  const isOutside = where === "outside";
  const run = startUp(stage, {
    name: where,
    files,
    ...(isOutside ? {} : { readOwnPod: () => readOwnPod({ files, variables, folder }) }),
    ...(nodes === undefined ? {} : { request: { nodes } }),
  });
  const isAlive = (): boolean => isOutside || workspaceIn(stage)?.metadata.uid === pod.metadata.uid;
  await drive(stage.clock, () => run.isOver() || !isAlive());
  run.kill();
  return run;
}

describe("a run inside the cluster that it upgrades", () => {
  it("is refused while its own node is pending, and names the pod and the node", async () => {
    const stage = await openStage(scenario);
    const node = nodeOf(workspaceOf(stage));
    const { outcome } = await runUp(stage, { where: "pod" });
    assert.ok(outcome?.kind === "refused");
    const text = outcome.reasons.map((reason) => reason.text).join("\n");
    assertLike(text, `[${node}] … pod pulumi/prod-… outside this cluster … (run-on-own-node)`);
    assert.deepEqual(
      stage.sim.log.filter(({ isMutation }) => isMutation),
      [],
    );
  });

  it("can upgrade the other nodes, leaving its own to a run from outside", async () => {
    const stage = await openStage(scenario);
    const { sim } = stage;
    const all = [...sim.nodes.keys()];
    const own = nodeOf(workspaceOf(stage));
    const others = all.filter((name) => name !== own);
    const first = await runUp(stage, { where: "pod", nodes: others });
    assert.equal(first.outcome?.kind, "done", JSON.stringify(first.outcome));
    assert.equal(nodeOf(workspaceOf(stage)), own, "nothing has moved it");
    const last = await runUp(stage, { where: "outside" });
    assert.equal(last.outcome?.kind, "done");
    assertReached(sim, stage.request, all);
  });

  it("warns if it cannot identify its pod, and is resumed from outside after evicting itself", async () => {
    const stage = await openStage(scenario);
    const { outcome, lines } = await runUp(stage, { where: "pod without token" });
    assert.equal(outcome, undefined, "it was evicted by itself");
    assert.match(lines.join("\n"), /may be on this cluster/);
    stage.clock.advance(600_000);
    const next = await runUp(stage, { where: "outside" });
    assert.equal(next.outcome?.kind, "done", JSON.stringify(next.outcome));
    assertReached(stage.sim, stage.request, [...stage.sim.nodes.keys()]);
  });
});
