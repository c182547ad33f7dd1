import assert from "node:assert/strict";
import type { Planned } from "../../../../provider/model/plan";
import type { Hazard } from "../../../../provider/model/request";
import { makePlan } from "../../../../provider/plan/make-plan";
import { syntheticCluster, syntheticRequest } from "../../../../cli/path/synthetic-cluster";
import { fixedMatrix } from "../../../support/releases";
import { rowsOf } from "../../../support/rows-of";

/** An image in a cell of the table: `none` for the default, a digest, or a tag. */
function imageOf(cell: string): string | undefined {
  if (cell === "none") return undefined;
  return `registry.k8s.io/etcd${cell === "digest" ? `@sha256:${"ab".repeat(32)}` : `:${cell}`}`;
}

function plan(
  [talos = "", running = "", active = "", staged = "", to = ""]: readonly string[],
  members: number,
  matrix = fixedMatrix,
): Planned {
  const size = { controlPlaneNodes: members, workers: 1 };
  const cluster = syntheticCluster({ talos, kubernetes: "1.33.1" }, size);
  const etcdImage = imageOf(active);
  const configuration = {
    ...{ images: {}, documentKinds: [], settings: [], installsExtensions: false, shape: "a" },
    ...(etcdImage && { etcdImage }),
  };
  const nodes = cluster.nodes.map((node) => ({
    ...node,
    configuration,
    ...(staged !== "" && { stagedEtcd: { image: imageOf(staged) } }),
  }));
  const etcd = cluster.etcd.map((view) => ({ ...view, version: running }));
  const [target = "", kubernetes = "1.33.1"] = to.split("/");
  const allow: Hazard[] = ["control-plane-downtime", "downgrade"];
  const request = syntheticRequest({ talos: target, kubernetes }, allow);
  return makePlan({ ...cluster, nodes, etcd }, request, { matrix });
}

/** The Talos hops, each with the changes of etcd's minor in it. */
function summarize({ plan: { hops } }: Planned): string {
  const talosHops = hops.filter(({ kind }) => kind === "talos");
  return talosHops
    .map(({ to, changes }) => {
      const moves = changes.flatMap((each) => ("etcd" in each && each.etcd ? each.etcd : []));
      return [to, ...new Set(moves.map((move) => `(${move.from}>${move.to})`))].join("");
    })
    .join(" ");
}

const refusalsOf = (planned: Planned): string =>
  planned.kind === "plan" ? "" : planned.refusals.map((each) => each.hazard ?? each.code).join();

// Talos | running etcd | configured image | staged image | request | hops | refusals with three members
const rows = rowsOf(`
  the default follows Talos             | 1.13.9 | 3.6.12 | none     |          | 1.14.7 | 1.14.7(3.6.12>3.7.4) |
  a patch of etcd is no crossing        | 1.13.0 | 3.6.9  | none     |          | 1.13.9 | 1.13.9 |
  an old patch takes a detour           | 1.13.0 | 3.6.9  | none     |          | 1.14.7 | 1.13.10 1.14.7(3.6.14>3.7.4) |
  the running patch outranks the data   | 1.13.9 | 3.6.9  | none     |          | 1.14.7 | 1.13.10 1.14.7(3.6.14>3.7.4) |
  and is a hazard if no patch is left   | 1.13.10 | 3.6.9 | none     |          | 1.14.7 | 1.14.7(3.6.9>3.7.4) | etcd-minor-crossing
  a pin keeps the minor                 | 1.13.0 | 3.6.9  | v3.6.9   |          | 1.14.7 | 1.14.7 |
  also without a tag                    | 1.13.0 | 3.6.9  | digest   |          | 1.14.7 | 1.14.7 |
  so Talos can go back                  | 1.14.7 | 3.6.12 | 3.6.12-0 |          | 1.13.9 | 1.13.9 |
  which it cannot otherwise             | 1.14.7 | 3.7.4  | none     |          | 1.13.9 | | TALOS_DOWNGRADE
  a removed pin crosses with any reboot | 1.14.1 | 3.6.12 | none     |          | 1.14.7 | 1.14.7(3.6.12>3.7.4) |
  and so does a raised one              | 1.14.1 | 3.6.12 | v3.7.2   |          | 1.14.7 | 1.14.7(3.6.12>3.7.2) |
  from 3.5 only after 3.5.26            | 1.12.0 | 3.5.21 | none     |          | 1.12.7 | 1.12.7(3.5.21>3.6.9) | etcd-minor-crossing
  a staged removal of the pin crosses   | 1.13.9 | 3.6.12 | v3.6.12  | none     | 1.14.7 | 1.14.7(3.6.12>3.7.4) |
  a staged pin does not                 | 1.13.9 | 3.6.12 | none     | v3.6.12  | 1.14.7 | 1.14.7 |
  unless upgrade-k8s discards it first  | 1.13.9 | 3.6.12 | none     | v3.6.12  | 1.14.7/1.33.4 | 1.14.7(3.6.12>3.7.4) |
  a minor of etcd is never skipped      | 1.13.4 | 3.5.26 | none     |          | 1.14.7 | 1.13.10(3.5.26>3.6.14) 1.14.7(3.6.14>3.7.4) |
  even if that leaves no path           | 1.13.10 | 3.5.26 | none    |          | 1.14.7 | | NO_SUPPORTED_PATH
  a reboot never starts an older minor  | 1.14.1 | 3.7.1  | v3.6.12  |          | 1.14.7 | | NO_SUPPORTED_PATH
`);

describe("the changes of etcd in a plan", () => {
  for (const [title = "", ...cells] of rows) {
    const [hops = "", refusals = ""] = cells.slice(5);
    it(title, () => {
      const planned = plan(cells, 3);
      assert.deepEqual([summarize(planned), refusalsOf(planned)], [hops, refusals]);
      const needsHazard = plan(cells, 1).plan.hazards.includes("etcd-minor-crossing");
      assert.equal(needsHazard, hops.includes(">"), "the hazard of a single member");
    });
  }

  it("reboots only the control plane for a patch of etcd", () => {
    const { hops } = plan(["1.13.0", "3.6.9", "none", "", "1.14.7"], 3).plan;
    assert.deepEqual(
      hops.map(({ changes }) => changes.length),
      [3, 4],
    );
  });

  it("says when a patch is assumed, until the members report it", () => {
    const etcdVersions = { "1.13.0": "v3.6.9", "1.13.4 - 1.13.9": "v3.6.12" };
    const minors = fixedMatrix.talos.map((entry) =>
      entry.minor === "1.13" ? { ...entry, etcdVersions } : entry,
    );
    const matrix = { ...fixedMatrix, talos: minors };
    const reason = (talos: string, running: string): string =>
      plan([talos, running, "none", "", "1.14.7"], 3, matrix).plan.hops.at(-1)?.reason ?? "";
    assert.match(reason("1.13.0", "3.6.9"), /Talos 1\.13\.10 is not known: 3\.6\.12 or later/);
    assert.doesNotMatch(reason("1.13.10", "3.6.12"), /not known/);
  });

  it("names the image as the reason when it leaves no path", () => {
    const planned = plan(["1.14.1", "3.7.1", "v3.6.12", "", "1.14.7"], 3);
    assert.match(JSON.stringify(planned), /etcd 3\.7\.1.*etcd's image.*--mode=staged/);
  });
});
