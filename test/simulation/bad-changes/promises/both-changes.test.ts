import assert from "node:assert/strict";
import { sample } from "../../../support/sample";
import { drawRow } from "./row";
import { runRow } from "./run-row";
import { isBroken } from "./verdicts";

/** Seeds of `--with even-guilt --with prompt` that have failed. */
const titles: Readonly<Record<number, string>> = {
  5: "holds no Kubernetes after the printed way back from both changes",
  31: "rolls back a member whose kubelet keeps exiting before the worker that has failed with it",
  46: "tests a pod on the worker that an earlier job has rolled back",
  57: "does not blame the kubelet while the endpoint is still down",
  59: "prints the way back if a job is refused after it has released a node",
  60: "does not clear Talos by a pod that works on the node with only the new kubelet",
  62: "waits for a pod on the new Talos, although it works on the node with only the new kubelet",
  74: "blames neither the kubelet nor Talos for a scheduler that exits a minute after each start",
  99: "confirms a failure although the pod works on the node with only the new kubelet",
  100: "does not blame the kubelet while the disk is still full",
  2026: "rolls back the only node if its full disk keeps CoreDNS from starting",
};

/** The promises that a seed still breaks. */
const knownFailures: Readonly<Record<number, readonly string[]>> = {
  // The kubelet fails only after a reboot, and its second try reboots no node that has it.
  15: ["held"],
};

describe("the table of promises, with both versions", () => {
  const known = Object.keys(titles).map(Number);
  const others = Array.from({ length: 100 }, (_, index) => index + 1).filter(
    (seed) => !known.includes(seed),
  );
  for (const seed of [...known, ...sample(4, others)])
    it(
      titles[seed] ?? `npm run simulate -- --promise-seed ${seed} --with even-guilt --with prompt`,
      async () => {
        const { verdicts } = await runRow(drawRow(seed, ["even-guilt", "prompt"]));
        const broken = verdicts.filter(isBroken).map(({ promise }) => promise);
        assert.deepEqual(broken, knownFailures[seed] ?? []);
      },
    );
});
