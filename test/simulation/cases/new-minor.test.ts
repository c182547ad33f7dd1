import assert from "node:assert/strict";
import { readCopy } from "../../../cli/rehearse/cluster-copy";
import { parseSavedCluster } from "../../../cli/rehearse/copy/schema";
import { differenceInPlan, runScenario } from "../../../cli/rehearse/run-scenario";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { previewUpgrade } from "../../../provider/lifecycle/engine/preview";
import { builtInMatrix, minorNumber } from "../../../provider/releases/matrix";
import { runInVirtualTime } from "../../../simulator/in-process";
import { startProcess } from "../runner/engine-process";
import { assertRuns } from "../assertions";
import { newestPair } from "../../support/releases";
import { caseCluster } from "./case-cluster";

const last = builtInMatrix.talos.at(-1);
assert.ok(last);
const first = Number(newestPair.talos.split(".")[1]) + 1;
const [passed, target] = [minorNumber(last) + 1, minorNumber(last) + 2];
const kubernetes = Number(newestPair.kubernetes.split(".")[1]);
const newKubernetes = Math.max(...builtInMatrix.kubernetes.map(minorNumber)) + 1;
const link = "https://example.com/talos/known-issues";

/** Only the two invented minors are in the file; those before them are in the bundled data. */
const file = `
talos:
${[passed, target]
  .map(
    (minor) => `
  - minor: 1.${minor}
    latest: 1.${minor}.3
    hosts: { from: 1.${minor - 2}, to: 1.${minor + 1} }
    kubernetes: { from: 1.${kubernetes}, to: 1.${newKubernetes} }
    etcd: ${last.etcd}
    upgradeApi: lifecycle
    installers: [factory]`,
  )
  .join("")}
kubernetes:
  - { minor: 1.${newKubernetes - 1}, latest: 1.${newKubernetes - 1}.2, kubeletSkew: 3 }
  - { minor: 1.${newKubernetes}, latest: 1.${newKubernetes}.1, kubeletSkew: 3 }
advisories:
  - code: iscsi-initiator-renamed
    from: "<1.${passed}.0"
    to: ">=1.${passed}.0"
    when: { extension: "*iscsi-tools" }
    severity: warning
    message: The iSCSI initiator gets another name.
    remedy: Allow the new name on the target.
    source: ${link}
`;

const request = {
  talosVersion: `1.${target}.3`,
  kubernetesVersion: `1.${newKubernetes}.1`,
  supportMatrix: "/matrix.yaml",
  allow: ["control-plane-downtime", "etcd-minor-crossing"],
};

function range(from: number, to: number): readonly number[] {
  return Array.from({ length: to - from + 1 }, (_, index) => from + index);
}

async function futureCluster() {
  const minors = range(first, target);
  const cluster = caseCluster({
    ...{ talosVersion: newestPair.talos, kubernetesVersion: newestPair.kubernetes },
    ...{ controlPlanes: 1, workers: 1, workloads: [] },
    releases: {
      talos: [newestPair.talos, ...minors.map((minor) => `1.${minor}.3`)],
      kubernetes: range(kubernetes, newKubernetes).map((minor) => `1.${minor}.30`),
      talosMinors: minors.map((minor) => ({
        minor: `1.${minor}`,
        hosts: { from: minor - 2, to: minor + 1 },
        kubernetes: { from: kubernetes, to: newKubernetes },
        etcd: last?.etcd ?? "",
      })),
    },
  });
  await cluster.files.writeText(request.supportMatrix, file, 0o600);
  return cluster;
}

describe("Talos minors that only a supportMatrix file knows", () => {
  // The parser is loaded on demand, and virtual time does not wait for real I/O.
  before(() => import("../../../provider/inputs/support-matrix-file.js"));

  it("are refused without the file", async () => {
    const { preview } = await futureCluster();
    assert.match(await preview({ ...request, supportMatrix: undefined }), /\(TALOS_UNKNOWN\)/);
  });

  it("are planned through, with their advisory and its link", async () => {
    const { preview, lines } = await futureCluster();
    const plan = await preview(request);
    assert.ok(plan.includes(`Talos 1.${passed}.3 → 1.${target}.3`), plan);
    const advisories = lines.filter((line) => line.endsWith("(iscsi-initiator-renamed)"));
    assert.deepEqual(
      advisories.map((line) => line.includes(link)),
      [true],
    );
  });

  it("are upgraded through", async () => {
    const { up, sim } = await futureCluster();
    assert.deepEqual(await up(request), { kind: "done", touched: true });
    assertRuns(sim, request);
    assert.ok(sim.log.some(({ detail }) => detail.includes(`:v1.${passed}.3`)));
  });

  it("are simulated by rehearse from a saved cluster, without the file", async () => {
    const { sim, files, clock } = await futureCluster();
    const { dependencies } = startProcess({
      sim,
      files,
      name: "rehearse",
      onLine: () => undefined,
    });
    const parsed = parseRequest({ ...request, talosconfig: "none" }, dependencies.inputContext());
    assert.ok(parsed.kind === "request");
    const save = async () => {
      const { snapshot, planned, matrix } = await previewUpgrade(parsed.request, dependencies);
      const upgrade = {
        snapshot,
        plan: planned.plan,
        matrix,
        request: parsed.request,
        given: request,
      };
      return JSON.stringify(
        await readCopy(await dependencies.openCluster(parsed.request), upgrade),
      );
    };
    const saved = parseSavedCluster(await runInVirtualTime({ clock }, save()));
    assert.ok(saved.kind === "copy");
    const { copy } = saved;
    assert.equal(await differenceInPlan(copy), undefined);
    assert.equal((await runScenario(copy, { seed: 0, faults: [] })).problem, undefined);
  });
});
