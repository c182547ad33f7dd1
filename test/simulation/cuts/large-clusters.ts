import assert from "node:assert/strict";
import { changeAnnotation } from "../../../provider/model/node";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { crash, minuteMs } from "../bad-changes/applications";
import {
  crashesIf,
  hasNewKubelet,
  hasNewTalos,
  kubernetesPatch,
  openHourlyStack,
  talosPatch,
} from "./hourly-stack";

/** A release whose fault begins long after the first worker has changed: on that worker, or for a DaemonSet on the oldest changed nodes. */
export interface LargeRow {
  readonly nodes: number;
  readonly brokenWorkloads: number;
  readonly release: "Talos" | "kubelet";
  readonly victim: "DaemonSet" | "StatefulSet" | "Deployment" | "nothing";
  /** The fault begins a minute after this many nodes have the release. */
  readonly afterNodes: number;
  readonly nodesPerJob?: number;
}

async function runLargeRow(row: LargeRow, isCut: boolean) {
  const [request, hasIt] =
    row.release === "Talos" ? [talosPatch, hasNewTalos] : [kubernetesPatch, hasNewKubelet];
  const { nodesPerJob } = row;
  // A large cluster would reach the template's limit in the whole run too.
  const stack = await openHourlyStack(
    `3+${row.nodes - 3}`,
    { ...request, timeouts: {} },
    { isCut, nodesPerJob },
  );
  const home = stack.workers[0] ?? assert.fail();
  for (let index = 0; index < row.brokenWorkloads; index += 1)
    stack.add("Deployment", `preview-checkout-worker-${index}`);
  stack.program("preview-", { behave: () => crash });
  const reached = stack.track(hasIt);
  let hasBegun = false;
  let oldest: readonly string[] = [];
  const isAffected = (node: SimulatedNode): boolean =>
    row.victim === "DaemonSet" ? oldest.includes(node.name) : node === home;
  if (row.victim !== "nothing") {
    const nodeSelector = { "kubernetes.io/hostname": home.name };
    stack.add(row.victim, "victim", row.victim === "DaemonSet" ? {} : { nodeSelector });
    stack.program(
      "victim",
      crashesIf((node) => hasBegun && isAffected(node) && hasIt(node)),
    );
  }

  stack.when(
    () => reached.size >= row.afterNodes && hasIt(home),
    () => {
      hasBegun = true;
      // Not a share of `afterNodes`, because a wave takes the release far past that number.
      oldest = [...reached].slice(0, 0.75 * reached.size);
    },
    minuteMs,
  );
  const { code, text } = await stack.job();
  const leftovers = stack.store
    .peekAll("Node")
    .filter(({ metadata }) => changeAnnotation in (metadata.annotations ?? {}));
  const verdict = {
    code,
    isHomeChanged: hasIt(home),
    leftovers: code === "done" ? leftovers.length : 0,
  };
  return { verdict, text, reached: reached.size, cuts: stack.cuts() };
}

/** Runs the row whole and cut, and asserts that both end as they should. */
export async function assertSameOutcome(row: LargeRow): Promise<void> {
  const isHealthy = row.victim === "nothing";
  const expected = {
    code: isHealthy ? "done" : "ROLLED_BACK",
    isHomeChanged: isHealthy,
    leftovers: 0,
  };
  const cut = await runLargeRow(row, true);
  assert.deepEqual(cut.verdict, expected, cut.text);
  // A job finishes its wave, so a large cluster has fewer jobs than nodes.
  assert.ok(cut.cuts > Math.min(row.afterNodes, 10), `${cut.cuts} cuts`);
  const whole = await runLargeRow(row, false);
  assert.deepEqual(whole.verdict, expected, whole.text);
  assert.ok(cut.reached <= whole.reached, `${cut.reached} nodes have got it, not ${whole.reached}`);
}
