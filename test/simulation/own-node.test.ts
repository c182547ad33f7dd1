import assert from "node:assert/strict";
import { readOwnPod } from "../../provider/lifecycle/connect/read-access";
import { memoryFiles } from "../../simulator/in-process/memory-files";
import { internalsOf } from "../../simulator/cluster/internals";
import { podToken } from "../../simulator/cluster/kubernetes/pods";
import type { KubernetesObject } from "../../simulator/cluster/object-store";
import { assertLike } from "../support/assert-like";
import { drive, startUp, type Running } from "./runner/runs";
import { openFixture, type Fixture } from "./runner/fixture";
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
const workspaceIn = ({ sim }: Fixture): KubernetesObject | undefined =>
  internalsOf(sim)
    .store.peekAll("Pod")
    .find(({ metadata }) => metadata.name === "prod-workspace-0");

const workspaceOf = (fixture: Fixture): KubernetesObject => {
  const pod = workspaceIn(fixture);
  assert.ok(pod);
  return pod;
};

const nodeOf = ({ spec }: KubernetesObject): string => (spec as { nodeName: string }).nodeName;

/** One `pulumi up`, inside the workspace or outside the cluster. It ends when its pod does. */
async function runUp(
  fixture: Fixture,
  { nodes, where }: { nodes?: readonly string[]; where: "pod" | "pod without token" | "outside" },
): Promise<Running> {
  const pod = workspaceOf(fixture);
  const files = memoryFiles();
  const directory = "/var/run/secrets/kubernetes.io/serviceaccount";
  if (where === "pod") files.writeBytes(`${directory}/token`, Buffer.from(podToken(pod)));
  const variables = { KUBERNETES_SERVICE_HOST: "10.96.0.1", HOSTNAME: pod.metadata.name };
  const isOutside = where === "outside";
  const run = startUp(fixture, {
    name: where,
    files,
    ...(isOutside ? {} : { readOwnPod: () => readOwnPod({ files, variables, directory }) }),
    ...(nodes === undefined ? {} : { request: { nodes } }),
  });
  const isAlive = (): boolean =>
    isOutside || workspaceIn(fixture)?.metadata.uid === pod.metadata.uid;
  await drive(fixture.clock, () => run.isOver() || !isAlive());
  run.kill();
  return run;
}

describe("a run inside the cluster that it upgrades", () => {
  it("is refused while its own node is pending, and names the pod and the node", async () => {
    const fixture = await openFixture(scenario);
    const node = nodeOf(workspaceOf(fixture));
    const { outcome } = await runUp(fixture, { where: "pod" });
    assert.ok(outcome?.kind === "refused");
    const text = outcome.reasons.map((reason) => reason.text).join("\n");
    assertLike(
      text.replaceAll("\n", " "),
      `[${node}] … pod pulumi/prod-… outside this cluster … (run-on-own-node)`,
    );
    assert.deepEqual(
      fixture.sim.log.filter(({ isMutation }) => isMutation),
      [],
    );
  });

  it("can upgrade the other nodes, leaving its own to a run from outside", async () => {
    const fixture = await openFixture(scenario);
    const { sim } = fixture;
    const all = [...sim.nodes.keys()];
    const own = nodeOf(workspaceOf(fixture));
    const others = all.filter((name) => name !== own);
    const first = await runUp(fixture, { where: "pod", nodes: others });
    assert.equal(first.outcome?.kind, "done", JSON.stringify(first.outcome));
    assert.equal(nodeOf(workspaceOf(fixture)), own, "nothing has moved it");
    const last = await runUp(fixture, { where: "outside" });
    assert.equal(last.outcome?.kind, "done");
    assertReached(sim, fixture.request, all);
  });

  it("warns if it cannot identify its pod, and is resumed from outside after evicting itself", async () => {
    const fixture = await openFixture(scenario);
    const { outcome, lines } = await runUp(fixture, { where: "pod without token" });
    assert.equal(outcome, undefined, "it was evicted by itself");
    assert.match(lines.join("\n"), /may be on this cluster/);
    fixture.clock.advance(600_000);
    const next = await runUp(fixture, { where: "outside" });
    assert.equal(next.outcome?.kind, "done", JSON.stringify(next.outcome));
    assertReached(fixture.sim, fixture.request, [...fixture.sim.nodes.keys()]);
  });
});
