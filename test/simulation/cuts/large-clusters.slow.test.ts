import { assertSameOutcome, type LargeRow } from "./large-clusters";

describe("an upgrade of a large cluster that is cut into jobs", () => {
  const untidy = { nodes: 60, brokenWorkloads: 50, afterNodes: 40 };
  const rows: readonly LargeRow[] = [
    { ...untidy, release: "Talos", victim: "DaemonSet" },
    { ...untidy, release: "Talos", victim: "StatefulSet" },
    { ...untidy, release: "kubelet", victim: "Deployment" },
    { ...untidy, release: "Talos", victim: "nothing" },
    {
      nodes: 200,
      brokenWorkloads: 0,
      release: "Talos",
      victim: "StatefulSet",
      // A wave remains, so the fault begins before the upgrade ends.
      afterNodes: 150,
      nodesPerJob: 20,
    },
  ];
  for (const row of rows)
    it(`ends as the whole one does: ${JSON.stringify(row)}`, () => assertSameOutcome(row));
});
