import assert from "node:assert/strict";
import type { ErrorCode } from "../../../../provider/errors/catalogue";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import {
  assertKnownCluster,
  assertSameCluster,
  isSameUuid,
} from "../../../../provider/observe/identity";
import { type KubernetesNodeFacts, PortError } from "../../../../provider/ports";
import { clusterPorts, unreachable } from "../../../support/cluster-ports";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { allowing } from "../../../support/request-builder";

const uuid = "11223344-5566-7788-99aa-bbccddeeff00";
const swapped = "44332211-6655-8877-99AA-bbccddeeff00";
const another = "ffffffff-0000-4000-8000-000000000000";

describe("isSameUuid", () => {
  const cases: readonly (readonly [string, string, string, boolean])[] = [
    ["itself", uuid, uuid, true],
    ["capitals", uuid, uuid.toUpperCase(), true],
    ["the other byte order of the first three groups", uuid, swapped, true],
    ["that order of another group", uuid, "44332211-6655-8877-aa99-bbccddeeff00", false],
    ["an unknown one", uuid, "", false],
    ["two unknown ones", "", "", false],
  ];
  for (const [title, left, right, isSame] of cases) {
    it(`${isSame ? "matches" : "does not match"}: ${title}`, () => {
      assert.deepEqual([isSameUuid(left, right), isSameUuid(right, left)], [isSame, isSame]);
    });
  }
});

const hasCode = (code: ErrorCode) => (error: unknown) =>
  error instanceof UpgradeError && error.code === code;

describe("assertSameCluster", () => {
  const snapshot = buildSnapshot();
  const { kubernetes, talos } = clusterPorts(snapshot);
  const sides = { snapshot, talos, inUse: kubernetes, throughTalos: kubernetes };
  const offline = { clusterUid: () => Promise.reject(unreachable()) };
  const progress = (systemUuid: string) => ({ systemUuid: () => Promise.resolve(systemUuid) });
  const inUseWith = (change: (node: KubernetesNodeFacts) => Partial<KubernetesNodeFacts>) => ({
    nodes: async () => (await kubernetes.nodes()).map((node) => ({ ...node, ...change(node) })),
  });
  const mismatch = hasCode("CLUSTER_MISMATCH");
  const forbidden = new PortError({ kind: "not-permitted", message: "forbidden" });
  type Sides = Omit<Parameters<typeof assertSameCluster>[0], "snapshot">;
  const cases: readonly (readonly [string, Partial<Sides>, ((error: unknown) => boolean)?])[] = [
    ["accepts a kubeconfig from Talos", { throughTalos: undefined }],
    ["accepts equal UIDs", {}],
    [
      "refuses different UIDs",
      { throughTalos: { clusterUid: () => Promise.resolve("another-uid") } },
      mismatch,
    ],
    ["compares the machines if the endpoint cannot be reached", { throughTalos: offline }],
    [
      "accepts their UUIDs in the other byte order",
      {
        throughTalos: offline,
        talos: progress(uuid),
        inUse: inUseWith(() => ({ systemUuid: swapped })),
      },
    ],
    [
      "refuses other UUIDs of the Nodes",
      { throughTalos: offline, inUse: inUseWith(() => ({ systemUuid: another })) },
      mismatch,
    ],
    [
      "accepts the outdated UUID of one Node that is not Ready",
      {
        throughTalos: offline,
        inUse: inUseWith(({ name }) =>
          name === "demo-worker-1" ? { systemUuid: another, ready: false } : {},
        ),
      },
    ],
    [
      "refuses other UUIDs if no Node is Ready",
      { throughTalos: offline, inUse: inUseWith(() => ({ systemUuid: another, ready: false })) },
      mismatch,
    ],
    [
      "refuses unknown UUIDs of the Nodes",
      { throughTalos: offline, inUse: inUseWith(() => ({ systemUuid: "" })) },
      mismatch,
    ],
    [
      "refuses unknown UUIDs on both sides",
      { throughTalos: offline, talos: progress(""), inUse: inUseWith(() => ({ systemUuid: "" })) },
      mismatch,
    ],
    [
      "refuses Nodes of other names",
      { throughTalos: offline, inUse: inUseWith(({ name }) => ({ name: `${name}-other` })) },
      mismatch,
    ],
    [
      "queries the machines, because the snapshot may only repeat their Nodes",
      { throughTalos: offline, talos: progress(another) },
      mismatch,
    ],
    [
      "fails if a machine is unreachable",
      { throughTalos: offline, talos: { systemUuid: () => Promise.reject(unreachable()) } },
      (error) => error instanceof PortError,
    ],
    [
      "does not treat a rejected request as an unreachable endpoint",
      { throughTalos: { clusterUid: () => Promise.reject(forbidden) } },
      (error) => error === forbidden,
    ],
  ];
  for (const [title, given, isExpected] of cases) {
    it(title, async () => {
      const asserted = assertSameCluster({ ...sides, ...given });
      await (isExpected === undefined ? asserted : assert.rejects(asserted, isExpected));
    });
  }
});

describe("assertKnownCluster", () => {
  it("accepts the first run and the same cluster", () => {
    for (const storedUid of [undefined, "", "a"])
      assertKnownCluster({ storedUid, liveUid: "a", request: { allow: [] } });
  });

  it("refuses another cluster unless cluster-changed is allowed", () => {
    const changed = { storedUid: "a", liveUid: "b" };
    assert.throws(
      () => {
        assertKnownCluster({ ...changed, request: { allow: allowing("prune-manifests") } });
      },
      (error: unknown) =>
        hasCode("CLUSTER_CHANGED")(error) &&
        String(error).includes(`pulumi config set allow '["prune-manifests","cluster-changed"]'`),
    );
    assertKnownCluster({ ...changed, request: { allow: allowing("cluster-changed") } });
  });
});
