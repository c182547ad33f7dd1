import assert from "node:assert/strict";
import type { PathNode } from "../../../../../provider/plan/path/search-space";
import { noPathRefusals } from "../../../../../provider/plan/path/no-path-refusals";
import { render } from "../../../../../provider/errors/render";
import type { Hazard } from "../../../../../provider/model/request";
import { buildNode, buildNodes, readRequest, settingOf, shorten } from "./path-builder";

interface Case {
  readonly title: string;
  /** The nodes, or the `Talos/Kubernetes` that all of them run. */
  readonly running: string | readonly PathNode[];
  readonly requested: string;
  readonly allow?: Hazard;
  readonly code: string;
  readonly overriddenBy?: Hazard;
  /** The versions, settings and commands that the message must contain. */
  readonly mentions: readonly string[];
}

const cases: readonly Case[] = [
  {
    title: "a withdrawn release (siderolabs/talos#13350)",
    running: "1.12.5/1.35.3",
    requested: "1.13.1/1.35.3",
    code: "TALOS_RELEASE_BAD",
    mentions: ["pulumi config set talosVersion 1.13.10", 'kubernetesVersion: "1.35.3"'],
  },
  {
    title: "a release that stops the scheduler below Kubernetes 1.36",
    running: "1.12.5/1.35.3",
    requested: "1.13.2/1.36.3",
    code: "TALOS_RELEASE_BAD",
    mentions: ["pulumi config set talosVersion 1.13.10", 'kubernetesVersion: "1.36.3"'],
  },
  {
    title: "an unsupported cluster whose path back needs a hazard",
    running: "1.12.5/1.29.3",
    requested: "1.12.6/1.30.1",
    code: "CLUSTER_STRANDED",
    overriddenBy: "downgrade",
    mentions: ["1.12.5", "1.29.3", "1.30", "1.35", `pulumi config set allow '["downgrade"]'`],
  },
  {
    title: "an unsupported cluster without a path back (siderolabs/talos#12398)",
    running: "1.11.5/1.28.3",
    requested: "1.11.6/1.29.15",
    code: "CLUSTER_STRANDED",
    mentions: ["kubelet", "kube-apiserver", "patch machineconfig"],
  },
  {
    title: "a Kubernetes that is too far ahead for any installer",
    running: "1.8.4/1.34.3",
    requested: "1.10.9/-",
    code: "CLUSTER_STRANDED",
    mentions: ["1.8.4", "1.34.3"],
  },
  {
    title: "excluded nodes that keep the cluster unsupported",
    running: [
      ...buildNodes("1.9.5", "1.33.1"),
      ...buildNodes("1.9.5", "1.33.1", { controlPlane: 0, workers: 1, isRequested: false }),
    ],
    requested: "1.10.9/-",
    code: "NODES_LEFT_OUT",
    mentions: ["1 node", "1.9.5", "1.10.9"],
  },
  {
    title: "an allowed downgrade across an etcd minor",
    running: "1.11.4/1.33.4",
    requested: "1.10.9/1.33.4",
    allow: "downgrade",
    code: "TALOS_DOWNGRADE",
    mentions: ["5 nodes", "etcd", "pulumi config set talosVersion 1.11.4"],
  },
  {
    title: "kubelets that exceed the version skew",
    running: [buildNode(), buildNode({ role: "worker", kubernetes: ["1.30.1"] })],
    requested: "1.12.0/1.34.1",
    code: "NO_SUPPORTED_PATH",
    mentions: ["1.30.1", "1.34.1", "skew"],
  },
];

describe("noPathRefusals", () => {
  for (const { title, running, requested, allow, code, overriddenBy, mentions } of cases)
    it(`refuses ${title}`, () => {
      const { refusals } = noPathRefusals(settingOf(readRequest(running, requested, allow)));
      assert.deepEqual(
        refusals.map((refusal) => [refusal.code, refusal.hazard]),
        [[code, overriddenBy]],
      );
      const text = render(refusals[0]?.message ?? "");
      for (const expected of mentions)
        assert.ok(text.includes(expected), `${expected} is not in: ${text}`);
    });

  it("includes the path that a hazard would enable", () => {
    const setting = settingOf(readRequest("1.12.5/1.29.3", "1.12.6/1.30.1"));
    assert.equal(shorten(noPathRefusals(setting).hops), "t1.11.6 k1.30.1 t1.12.6");
  });
});
