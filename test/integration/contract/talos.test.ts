import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startSimulator } from "../../../simulator/start-simulator";
import { findTalosctl } from "../../../scripts/find-tools";
import { queryAll, readRecordedResponses, unknown, type Responses } from "./talos-responses";

/**
 * Accepted differences from the recording: query, lines and reason. Lines that only the recorded nodes print are
 * ignored, because nothing reads them.
 */
const acceptedDifferences: readonly (readonly [RegExp, RegExp, string])[] = [
  [/: version$/, /^(?:SHA|Go version): /, "both are made up"],
  [/: services$/, / (?:auditd|syslogd|udevd) /, "containers have none of these"],
  [
    /get extensions$/,
    /: 2\.sqsh|Sidero Labs|-tools|: v?[\d.]+$/,
    "the machine had another extension",
  ],
  [/get securitystate$/, /bootedWithUKI/, "the machine booted with GRUB"],
  [/get volumestatus/, /ocation: /, "with GRUB there are two partitions more"],
  [/get manifests$/, /./, "the recorded cluster had neither Flannel nor CoreDNS"],
  [/get bootstrapmanifestsconfig$/, /cniName/, "the recorded cluster had none"],
  [/unknown: version$/, /no route to host/, "networks differ in how soon they report it"],
];

for (const talosVersion of ["1.12.0", "1.13.0"])
  describe(`the simulated Talos ${talosVersion}`, () => {
    let simulated: Responses;

    before(async () => {
      const directory = await mkdtemp(join(tmpdir(), "contract-"));
      const versions = { talosVersion, kubernetesVersion: "1.34.0" };
      const sim = { controlPlanes: 1, workers: 1, workloads: [], ...versions };
      const simulator = await startSimulator({ directory, sim });
      const [controlPlane, worker] = simulator.sim.nodes.values();
      const reader = join(directory, "reader");
      await writeFile(reader, await simulator.sign({ roles: ["os:reader"] }));
      simulated = await queryAll({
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

    it("prints nothing that real nodes did not print", () => {
      const recorded = readRecordedResponses(talosVersion);
      const isAccepted = (query: string, line: string) =>
        acceptedDifferences.some(
          ([queryPattern, linePattern]) => queryPattern.test(query) && linePattern.test(line),
        );
      const invented = Object.entries(recorded).flatMap(([query, real]) =>
        (simulated[query] ?? [])
          .filter((line) => !real.includes(line) && !isAccepted(query, line))
          .map((line) => `${query} → ${line}`),
      );
      assert.deepEqual(invented, []);
      // Only 1.13.0 was recorded on a machine too.
      const unrecorded = Object.keys(simulated).filter((query) => !(query in recorded));
      const expected = talosVersion === "1.13.0" ? /^$/ : /, (?:machine|unknown): /;
      assert.deepEqual(
        unrecorded.filter((query) => !expected.test(query)),
        [],
      );
    });

    it("responds to every query that real nodes responded to", () => {
      const silent = Object.entries(readRecordedResponses(talosVersion))
        .filter(([query, lines]) => lines.length > 0 && simulated[query]?.length === 0)
        .map(([query]) => query);
      // Only what was pulled for an upgrade is in the simulated store. For 1.12, talosctl still prints its header.
      const expected =
        talosVersion === "1.13.0" ? ["admin, controlPlane: image list --namespace system"] : [];
      assert.deepEqual(silent, expected);
    });
  });
