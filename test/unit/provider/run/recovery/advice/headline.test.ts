import assert from "node:assert/strict";
import type { Evidence } from "../../../../../../provider/model/regression";
import {
  type HeadlineFacts,
  headlineOf,
} from "../../../../../../provider/run/recovery/advice/headline";
import type { ObservedRegression } from "../../../../../../provider/run/job/owners/judge";

function seen(
  withoutChange: Evidence["withoutChange"],
  more: Partial<ObservedRegression> = {},
): readonly ObservedRegression[] {
  const evidence = { withChange: "keeps-failing", withoutChange } as const;
  const regression = {
    signal: "pod-network",
    subject: "w-1",
    nodes: ["w-1"],
    symptom: "",
  } as const;
  return [{ ...regression, impact: "node", evidence, ...more }];
}

const held = { hasHelped: true, isHeld: true, isPartial: false };
const web = { signal: "pods", workload: "Deployment shop/web" } as const;

const cases: readonly (readonly [Partial<HeadlineFacts>, string | undefined])[] = [
  [{}, "Talos 1.13.14 cut the pod network of w-1. That node was rolled back."],
  [{ rollback: undefined }, "Talos 1.13.14 cut the pod network of w-1."],
  [{ rollback: undefined, regressions: seen("untested") }, undefined],
  [
    { regressions: seen("works", web), restoredNodes: ["w-1", "w-2"] },
    "Talos 1.13.14 broke Deployment shop/web on w-1. 2 nodes were rolled back.",
  ],
  [
    { regressions: seen("works", web), rollback: { ...held, isHeld: false } },
    "With Talos 1.13.14, Deployment shop/web on w-1 failed. That node was rolled back.",
  ],
  [
    { regressions: seen("keeps-failing"), rollback: { ...held, hasHelped: false } },
    "With Talos 1.13.14, the pod network of w-1 failed. That node was rolled back, which did not help.",
  ],
  [
    {
      change: "Kubernetes 1.36.8",
      regressions: seen("works", { signal: "data-path", nodes: [] }),
      rollback: { ...held, isPartial: true },
      restoredNodes: [],
    },
    "Kubernetes 1.36.8 cut the pod network. A part of the change was rolled back.",
  ],
  [
    {
      regressions: [
        ...seen("works", { signal: "workloads" }),
        ...seen("untested", { signal: "recovery", workload: "shop/db" }),
      ],
    },
    "Talos 1.13.14 broke shop/db on w-1. That node was rolled back.",
  ],
  [{ regressions: [] }, "The change to Talos 1.13.14 failed. w-1 was rolled back."],
];

describe("headlineOf", () => {
  const facts = {
    change: "Talos 1.13.14",
    regressions: seen("works"),
    rollback: held,
    restoredNodes: ["w-1"],
  };
  for (const [given, expected] of cases)
    it(expected ?? "has none for a regression that is still open", () => {
      assert.equal(headlineOf({ ...facts, ...given }), expected);
    });
});
