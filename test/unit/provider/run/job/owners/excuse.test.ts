import assert from "node:assert/strict";
import {
  decideExcuse,
  type Excuse,
  type ExcuseContext,
  exemptionOf,
  type Standing,
  type TemplateStanding,
} from "../../../../../../provider/run/job/owners/excuse";
import { buildRequest, allowing } from "../../../../../support/request-builder";
import { buildPodFacts } from "../../pods";

type Facts = Partial<Omit<Standing, "template"> & TemplateStanding & ExcuseContext>;

const ordinary = {
  exitsAsBefore: false,
  isExpired: false,
  predatesUpgrade: false,
  worked: "now",
  hasExpiredPod: false,
  wasBroken: false,
  failsWithoutChange: false,
  isUsersRollout: false,
  exemption: undefined,
  hasRegression: false,
  isNewComponent: false,
  isKubernetesHop: false,
} as const;

describe("decideExcuse", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, Facts, Excuse | undefined])[] = [
    ["has worked in this job", {}, undefined],
    ["has worked in an earlier job", { worked: "earlier" }, undefined],
    ["has never worked", { worked: "never" }, "never-worked"],
    ["is exempt, even with a regression", { exemption: "brokenPods", hasRegression: true }, "brokenPods"],
    ["may be lost", { exemption: "lose-workload" }, "lose-workload"],
    ["exits as it did before", { exitsAsBefore: true }, "exits-as-before"],
    ["began to fail hours after the last job", { isExpired: true }, "failed-long-after"],
    ["has such a sibling, and none that works", { hasExpiredPod: true, worked: "earlier" }, "failed-long-after"],
    ["has such a sibling, and one that has worked since", { hasExpiredPod: true }, undefined],
    ["was unready before the upgrade", { predatesUpgrade: true }, "failed-before"],
    ["has a template that was broken", { wasBroken: true }, "failed-before"],
    ["also fails without the change", { failsWithoutChange: true }, "fails-without-change"],
    ["has an open regression", { hasRegression: true, failsWithoutChange: true, worked: "never" }, undefined],
    ["was deployed during a Kubernetes hop", { isUsersRollout: true, isKubernetesHop: true }, "users-rollout"],
    ["was deployed during a Talos hop, and has worked", { isUsersRollout: true }, undefined],
    ["is the component that a repair has installed", { isNewComponent: true, wasBroken: true }, undefined],
  ];
  for (const [title, differences, excuse] of rows)
    it(`gives ${excuse ?? "no excuse"} for a pod that ${title}`, () => {
      const facts = { ...ordinary, ...differences };
      assert.equal(decideExcuse({ ...facts, template: facts }, facts), excuse);
    });
});

describe("exemptionOf", () => {
  const pod = buildPodFacts({ controller: { kind: "StatefulSet", name: "db" } });
  for (const [settings, exemption] of [
    [{}, undefined],
    [{ brokenPods: { matchLabels: { app: "web" } } }, "brokenPods"],
    [{ brokenPods: { matchLabels: { app: "other" } } }, undefined],
    [{ allow: allowing("lose-workload:default/db") }, "lose-workload"],
    [{ allow: allowing("lose-workload:other/db") }, undefined],
  ] as const)
    it(`is ${exemption} with ${JSON.stringify(settings)}`, () => {
      assert.equal(exemptionOf(buildRequest(settings), pod), exemption);
    });
});
