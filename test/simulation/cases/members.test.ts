import assert from "node:assert/strict";
import { installObjects, pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import {
  definitionObject,
  ownerOf,
  pdbObject,
  workloadObject,
  workloadNodes,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import { caseCluster } from "./case-cluster";
import { startPod } from "../../../simulator/cluster/kubernetes/pods";
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import { hasChanged } from "../reference-clusters/upgrade-cluster";

const request = { upgradeType: "os", talosVersion: "1.13.9", allow: ["control-plane-downtime"] };
const namespace = "database";

describe("three workloads of one pod under one PDB", () => {
  const crunchy = "postgres-operator.crunchydata.com";
  const described = { [`${crunchy}/cluster`]: "db", [`${crunchy}/instance-set`]: "00" };

  for (const [title, shared, isOwned, isWarned] of [
    ["of an unknown operator", { set: "db" }, true, false],
    ["of a known add-on", described, false, false],
    ["that are unrelated", { tier: "back-end" }, false, true],
  ] as const)
    it(`are ${isWarned ? "" : "not "}last replicas, in the preview and in the run: ${title}`, async () => {
      const { sim, check, up, lines } = caseCluster({
        controlPlanes: 1,
        workers: 3,
        workloads: [],
        talosVersion: "1.13.0",
      });
      const store = {
        apiVersion: "example.org/v1",
        kind: "Store",
        metadata: { namespace, name: "db" },
      };
      installObjects(sim, [definitionObject(store.apiVersion, store.kind), store]);
      const owner = ownerOf(sim.kubernetes.get("Store", namespace, "db") ?? assert.fail());
      installObjects(sim, [
        ...[1, 2, 3].map((number) =>
          workloadObject("StatefulSet", {
            namespace,
            name: `member-${number}`,
            image: pauseImage,
            labels: { ...shared, member: `${number}` },
            pod: { nodeSelector: { "kubernetes.io/hostname": `demo-worker-${number}` } },
          }),
        ),
        pdbObject(
          { namespace, name: "db", ownerReferences: isOwned ? [owner] : [] },
          { minAvailable: 1, selector: { matchLabels: shared } },
        ),
      ]);
      const warns = (): boolean =>
        lines.some((line) => /ready replicas? of StatefulSet database/.test(line));
      assert.deepEqual(await check(request), []);
      assert.equal(warns(), isWarned);
      assert.equal((await up(request)).kind, "done");
      assert.equal(
        lines.some((line) => line.includes("last ready replica of StatefulSet database")),
        isWarned,
      );
    });
});

describe("two Kafka pods that cannot leave their node, under Strimzi's PDB", () => {
  it("are refused before the first change", async () => {
    const { sim, up } = caseCluster({
      controlPlanes: 1,
      workers: 3,
      workloads: [],
      talosVersion: "1.13.0",
    });
    const labels = { "strimzi.io/cluster": "events", "strimzi.io/kind": "Kafka" };
    const set = {
      apiVersion: "core.strimzi.io/v1beta2",
      kind: "StrimziPodSet",
      metadata: { namespace, name: "events" },
    };
    installObjects(sim, [definitionObject(set.apiVersion, set.kind), set]);
    const owner = ownerOf(sim.kubernetes.get(set.kind, namespace, "events") ?? assert.fail());
    installObjects(sim, [
      pdbObject(
        { namespace, name: "events-kafka" },
        { minAvailable: 5, selector: { matchLabels: labels } },
      ),
    ]);
    changeAndConverge(sim, () => {
      for (const node of workloadNodes(sim))
        for (const role of ["broker", "controller"]) {
          const nodeSelector = { "kubernetes.io/hostname": node.name };
          const template = {
            spec: { containers: [{ name: role, image: pauseImage }], nodeSelector },
          };
          startPod(sim, { namespace, name: `${role}-${node.name}`, labels, owner, template, node });
        }
    });
    const outcome = await up({ ...request, drain: { pauseSeconds: 60 } });
    assert.equal(outcome.kind !== "done" && outcome.reasons[0]?.code, "drain-has-no-place");
    assert.equal(hasChanged(sim), false);
  });
});
