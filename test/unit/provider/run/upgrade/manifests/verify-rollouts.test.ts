import assert from "node:assert/strict";
import { provenMs } from "../../../../../../provider/model/watches";
import { readObject } from "../../../../../../provider/run/upgrade/manifests/record-rollouts";
import { awaitRollouts } from "../../../../../../provider/run/upgrade/manifests/verify-rollouts";
import { revisionOf, templateOf } from "../../../../../../provider/workloads/templates";
import { simulate } from "../../../../../simulation/simulate";

const coredns = { kind: "Deployment", namespace: "kube-system", name: "coredns" } as const;

describe("awaitRollouts", () => {
  it("watches the new pods of a suspect add-on for two minutes, however short verifySeconds is", async () => {
    const { start, settle, clock } = simulate();
    const begun = await start().begin();
    const timeouts = { ...begun.request.timeouts, verifyMs: 30_000 };
    const run = { ...begun, request: { ...begun.request, timeouts } };
    const { kubernetes } = run.ports;
    const after = revisionOf(templateOf((await settle(readObject(run, coredns))) ?? assert.fail()));
    const pods = await settle(kubernetes.podsIn(coredns.namespace));
    for (const pod of pods.filter(({ name }) => name.startsWith(coredns.name)))
      await settle(kubernetes.deletePod(pod));
    const started = clock.now();
    const rollout = {
      ...coredns,
      isOfTalos: true,
      unavailable: 0,
      after,
      isSuspect: true,
    } as const;
    assert.equal(await settle(awaitRollouts(run, [rollout])), undefined);
    assert.ok(clock.now() - started >= provenMs);
  });
});
