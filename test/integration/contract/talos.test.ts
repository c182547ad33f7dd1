import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startSimulator } from "../../../simulator/start-simulator";
import { findTalosctl } from "../../../scripts/find-tools";
import { askAll, readRecordedAnswers, unknown, type Answers } from "./talos-answers";

/**
 * Where the simulated nodes say something that the recorded ones did not: which questions, which lines, and why. What
 * only the recorded ones say is no matter: nobody reads it.
 */
const excused: readonly (readonly [RegExp, RegExp, string])[] = [
  [/: version$/, /^(?:SHA|Go version): /, "both are made up"],
  [/: services$/, / (?:auditd|syslogd|udevd) /, "containers have none of these"],
  [
    /get extensions$/,
    /: 2\.sqsh|Sidero Labs|-tools|: v?[\d.]+$/,
    "the machine had another extension",
  ],
  [/get securitystate$/, /bootedWithUKI/, "the machine booted with GRUB"],
  [/get volumestatus/, /ocation: /, "with GRUB there are two partitions more"],
  [/etcd status$/, / 3\.6\.9 /, "the recorded nodes ran etcd 3.6.8"],
  [/get manifests$/, /./, "the recorded cluster had neither Flannel nor CoreDNS"],
  [/get bootstrapmanifestsconfig$/, /cniName/, "the recorded cluster had none"],
  [/unknown: version$/, /no route to host/, "networks differ in how soon they say it"],
];

describe("the simulated Talos", () => {
  let simulated: Answers;

  before(async () => {
    const directory = await mkdtemp(join(tmpdir(), "contract-"));
    const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.34.0" };
    const sim = { controlPlanes: 1, workers: 1, workloads: [], ...versions };
    const simulator = await startSimulator({ directory, sim });
    const [controlPlane, worker] = simulator.sim.nodes.values();
    const reader = join(directory, "reader");
    await writeFile(reader, await simulator.sign({ roles: ["os:reader"] }));
    simulated = await askAll({
      talosctl: await findTalosctl("1.13.0"),
      admin: simulator.talosconfigPath,
      reader,
      nodes: {
        controlPlane: controlPlane?.address,
        machine: controlPlane?.address,
        worker: worker?.address,
        unknown,
      },
    });
    simulator.stop();
    await rm(directory, { recursive: true, force: true });
  });

  it("says nothing that real nodes did not say", () => {
    const recorded = readRecordedAnswers();
    const isExcused = (question: string, line: string) =>
      excused.some(([asked, told]) => asked.test(question) && told.test(line));
    const invented = Object.entries(simulated).flatMap(([question, lines]) =>
      lines
        .filter((line) => !recorded[question]?.includes(line) && !isExcused(question, line))
        .map((line) => `${question} → ${line}`),
    );
    assert.deepEqual(invented, []);
  });

  it("has an answer wherever they had one", () => {
    const silent = Object.entries(readRecordedAnswers())
      .filter(([question, lines]) => lines.length > 0 && simulated[question]?.length === 0)
      .map(([question]) => question);
    // Only what was pulled for an upgrade is in the simulated store.
    assert.deepEqual(silent, ["admin, controlPlane: image list --namespace system"]);
  });
});
