import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { changeFactory } from "../../../../simulator/cluster/factory/releases";
import type { Minor } from "../../../../provider/model/releases";
import { builtInMatrix } from "../../../../provider/releases/matrix";
import { fixedMatrix } from "../../../support/releases";
import { rowsOf } from "../../../support/rows-of";
import { tempDirectory } from "../../../support/temp-directory";
import { serveCluster } from "../../simulator/image-factory/serve-cluster";
import { advisory, runVersions, versionsJson } from "./run-command";

/** A file cannot remove bundled minors, so those after the fixed ones become pre-releases, which are never offered. */
function withLaterMinors<Entry extends Minor>(
  fixed: readonly Entry[],
  bundled: readonly Entry[],
): Entry[] {
  const later = bundled.slice(fixed.length);
  return [...fixed, ...later.map((entry) => ({ ...entry, latest: `${entry.minor}.0-alpha.0` }))];
}

describe("versions --from", () => {
  let directory: string;

  before(() => {
    directory = tempDirectory();
    const range = ({ from, to }: { from: number; to: number }) => ({
      from: `1.${from}`,
      to: `1.${to}`,
    });
    const fixed = {
      updated: "2099-01-01",
      talos: withLaterMinors(fixedMatrix.talos, builtInMatrix.talos).map(
        ({ coveredUpTo: _, ...entry }) => ({
          ...entry,
          reviewedUpTo: entry.minor === "1.14" ? "1.14.1" : entry.latest,
          hosts: range(entry.hosts),
          kubernetes: range(entry.kubernetes),
        }),
      ),
      kubernetes: withLaterMinors(fixedMatrix.kubernetes, builtInMatrix.kubernetes).map(
        ({ minor, latest, kubeletSkew }) => ({
          minor,
          kubeletSkew,
          latest: minor === "1.38" ? "1.38.0" : latest,
        }),
      ),
      advisories: [
        // Switches the bundled advisories off.
        ...builtInMatrix.advisories.map(({ code }) => advisory(code, { to: "0.0.0" })),
        advisory("always", { from: "<1.14.0", to: "1.14.x" }),
        advisory("conditional", {
          ...{ component: "kubernetes", from: "<1.37.0", to: "1.37.x", severity: "blocker" },
          when: { path: "cluster.proxy.mode" },
        }),
      ],
    };
    writeFileSync(join(directory, "matrix.json"), JSON.stringify(fixed));
  });

  const offline = (line: string): string => `--offline --matrix matrix.json --from ${line}`;

  it("matches the golden output: the rows, then each advisory once", async () => {
    const { stdout, stderr } = await runVersions(directory, offline("1.13.4/1.35.2 --nodes 3+2"));
    assert.equal(stderr, "");
    assert.equal(
      stdout,
      `Running      Talos 1.13.4   Kubernetes 1.35.2
Patch        1.13.10        1.35.9     2 hops, 5 reboots, ~23 min
Next minor   1.14.4         1.36.4     2 hops, 5 reboots, ~27 min, 1 advisory
Newest       1.14.4         1.37.2     3 hops, 5 reboots, ~43 min, 2 advisories,
                                       may be blocked
Not yet: Kubernetes 1.38 needs Talos 1.15, which has no stable release.

blocker conditional (may apply to Newest)
  It breaks.
warning always (Next minor, Newest)
  It breaks.

Advisories may be missing, because these Talos releases were not reviewed:
  1.14.4 (last reviewed: 1.14.1).
Release data of 2099-01-01. Run path for the text of each advisory.
`,
    );
  });

  // Arguments, exit code, and a pattern of the output.
  const cases = rowsOf(`
    1.14.4/1.37.2                    | 0 | not checked
    1.14.9/1.37.2                    | 0 | 1.14.9 is newer than 1.14.4
    1.14.4/1.36.4                    | 2 | already running.*same as Next minor
    1.99.0/1.37.2                    | 1 | covers Talos 1.8 to 1.[0-9]+, not 1.99
    1.15.0-beta.1/1.37.2             | 1 | is a pre-release
    1.13.4/1.30.4                    | 1 | starts with a downgrade.*outside the support matrix
    1.9.5/1.30.4 --nodes 1+2         | 2 | needs control-plane-downtime.*--allow control-plane-downtime
    1.13.4/1.35.2 --upgrade-type k8s | 2 | Newest +1.13.4 +1.36.4 +same as
  `);
  for (const [line = "", exitCode, pattern = ""] of cases) {
    it(`exits with ${exitCode} for ${line}, within 80 columns`, async () => {
      const result = await runVersions(directory, offline(line));
      assert.equal(String(result.exitCode), exitCode);
      assert.match(result.stdout, new RegExp(pattern, "s"));
      assert.doesNotMatch(result.stdout, /.{81}/);
    });
  }

  it("refuses a row in JSON until its hazard is allowed", async () => {
    const line = offline("1.13.4/1.35.2 --nodes 1");
    const { patch } = await versionsJson(directory, line);
    assert.deepEqual([patch?.verdict, patch?.needsAllow], ["refused", ["control-plane-downtime"]]);
    const allowed = await versionsJson(directory, `${line} --allow control-plane-downtime`);
    assert.deepEqual(allowed.patch, {
      ...{ talos: "1.13.10", kubernetes: "1.35.9", verdict: "pending", hops: 2, reboots: 1 },
      ...{ failed: [], held: [] },
      ...{ seconds: 600, needsAllow: [], refusals: [], advisories: [], unreviewed: [] },
    });
  });

  it("reports all invalid flags at once, in the usual JSON shape", async () => {
    const line = "--from 1.13 --nodes a --allow b --factory https://c/d --write patch --offline";
    const { exitCode, stderr } = await runVersions(directory, line);
    assert.equal(exitCode, 1);
    assert.deepEqual(stderr.match(/(?<=^ {2})--\w+/gm), [
      "--from",
      "--nodes",
      "--allow",
      "--factory",
      "--write",
    ]);
    const failed = await versionsJson(directory, line);
    const succeeded = await versionsJson(directory, offline("1.14.4/1.37.2"));
    assert.deepEqual(Object.keys(failed), Object.keys(succeeded));
    assert.equal(failed.refusals[0]?.code, "COMMAND_LINE_WRONG");
  });

  it("offers the factory's newest good patch, unless it is offline or unreachable", async () => {
    const bundled = await versionsJson(directory, "--from 1.13.4/1.35.2 --offline");
    const line = await serveCluster(async ({ sim, host }) => {
      changeFactory(sim, { published: ["1.13.90", "1.13.91"], broken: ["1.13.91", "1.13.4"] });
      const line = `--from 1.13.4/1.35.2 --factory ${host}`;
      const { patch, notes } = await versionsJson(directory, line);
      assert.equal(patch?.talos, "1.13.90");
      assert.match(notes.join(), /1\.13\.4 as broken/);
      assert.deepEqual(await versionsJson(directory, `${line} --offline`), bundled);
      return line;
    });
    const { patch, notes } = await versionsJson(directory, line);
    assert.deepEqual(patch, bundled.patch);
    assert.match(notes.join(), /^Newer patches may exist: .*127\.0\.0\.1/);
  });
});
