import { evaluateGate } from "../../../provider/gate/evaluate-gate";
import { readStackState } from "../../../provider/gate/stack-state";
import {
  previewChecks,
  previewExecutables,
  previewRollbackChecks,
} from "../../../provider/health-checks/preview-checks";
import { pausedRefusals } from "../../../provider/lifecycle/engine/create-lifecycle";
import { explainConcurrentRun } from "../../../provider/lifecycle/engine/explain-concurrent-run";
import { readLastFailure } from "../../../provider/lifecycle/engine/last-failure";
import { gateFindings, pausedGate } from "../../../provider/lifecycle/engine/read-gate";
import type { Gate } from "../../../provider/model/gate";
import type { Planned, Refusal } from "../../../provider/model/plan";
import type { ClusterSnapshot } from "../../../provider/model/snapshot";
import { nothingUnresolved } from "../../../provider/model/unresolved";
import { withAllowScope } from "../../../provider/plan/allow-scope";
import { markRepairs, repairFindings } from "../../../provider/plan/declared-repair";
import { failedVersionFindings } from "../../../provider/plan/failed-versions";
import { irreversibleFindings } from "../../../provider/plan/irreversible";
import { overruledFindings } from "../../../provider/plan/overruled";
import { installationFindings } from "../../../provider/plan/pending-installations";
import { allowFindings } from "../../../provider/plan/unused-allow";
import { keptKubernetesFindings } from "../../../provider/plan/way-back";
import type { LeaseFacts } from "../../../provider/ports/leases";
import { readLeftovers } from "../../../provider/run/recovery/advice/leftovers";
import { clusterPorts } from "../../support/cluster-ports";
import { buildPlacedPod, now } from "../../support/preflight-cluster";
import { buildResource, buildState } from "../../support/stack-builder";
import {
  plan,
  preflight,
  request,
  requestWith,
  type Samples,
  serving,
  snapshot,
  unexpectedCall,
  withWorker,
  worker,
} from "./sample";

const planned: Planned = { kind: "plan", plan };
const unresolved = nothingUnresolved;
const time = "2027-01-08T09:00:00Z";
const pause = pausedGate({ by: "alice@laptop", reason: "checkout errors", time });

function refusedWith(code: Refusal["code"]): Planned {
  return { kind: "refused", plan, refusals: [{ code, hazard: undefined, message: "" }] };
}

function requestAllowing(entry: string) {
  return withAllowScope(requestWith({ allow: [entry] }), snapshot, undefined);
}

function allowing(entry: string) {
  const input = { snapshot, planned, findings: [], storedUid: snapshot.clusterUid };
  return allowFindings({ ...input, request: requestAllowing(entry) });
}

function behind(gate: Gate) {
  return gateFindings(gate, { request, snapshot, plan, unresolved });
}

async function withLease(facts: Partial<LeaseFacts>, result: Planned = planned) {
  const lease = {
    ...{ namespace: "kube-system", name: "pulumi-talos-upgrade", uid: "", resourceVersion: "1" },
    holder: "alice@laptop, stack production, process 7, run 9",
    durationMs: 120_000,
    acquiredAt: now - 600_000,
    renewedAt: now - 10_000,
    transitions: 0,
    annotations: {},
    ...facts,
  };
  const context = {
    leases: { read: () => Promise.resolve(lease) },
    clock: { now: () => now },
    request,
  };
  return (await explainConcurrentRun({ snapshot, planned: result, findings: [] }, context))
    .findings;
}

const cordoned = { unschedulable: true, cordonState: "false" };

function leftovers(cluster: ClusterSnapshot) {
  const pod = buildPlacedPod("web-1", {
    isDetached: true,
    labels: { "pod-template-hash": "5d8f" },
  });
  const reads = { podsOnNode: () => Promise.resolve([pod]), objects: serving({}) };
  return readLeftovers({ ...clusterPorts(cluster).kubernetes, ...reads }, cluster.nodes);
}

export const runSamples: Samples = {
  "allow-in-force": () => allowing("force-drain:apps/db@1.13.0"),
  "allow-incomplete": () => preflight({ request: requestWith({ allow: ["downgrade"] }) }),
  "allow-unused": () => allowing("force-drain:apps/db@1.12.0"),
  "etcd-restored": () => withLease({ resourceVersion: "900000000", renewedAt: now - 300_000 }),
  "installation-pending": () => {
    const image = "ghcr.io/siderolabs/installer:v1.13.0";
    const installations = [{ node: worker, address: "10.5.1.2", image, isComplete: true }];
    return installationFindings({ installations, changes: [] });
  },
  "kubernetes-kept": () => keptKubernetesFindings({ ...plan, keptKubernetes: "1.35.1" }),
  "last-run-failed": async () => {
    const failed = {
      request,
      snapshot,
      planned,
      unresolved: { ...unresolved, failure: "DRAIN_BLOCKED" },
    };
    const failure = await readLastFailure(failed, { objects: serving({}) });
    return failure === undefined ? [] : [failure];
  },
  "no-rollback": () => irreversibleFindings(plan, request),
  "node-contained": () => {
    const fallback = { kind: "old-slot", node: worker, image: "", bootId: "" } as const;
    return leftovers(withWorker({ ...cordoned, fallback }));
  },
  overruled: () =>
    overruledFindings({ request: requestAllowing("overrule:pod-network@1.13.0"), plan }),
  paused: () => behind(pause),
  "pod-detached": () => leftovers(withWorker(cordoned)),
  "refused-after-pause": () =>
    pausedRefusals({ planned: refusedWith("TALOS_DOWNGRADE"), gate: pause }),
  "repair-declared": () => {
    const repair = requestWith({ allow: ["repair-from:1.12.0"] });
    return repairFindings(markRepairs(plan.hops, { snapshot, request: repair }));
  },
  "rollback-uses-kexec": () =>
    irreversibleFindings(plan, requestWith({ rebootMode: "powercycle" })),
  "run-leftover": () => leftovers(withWorker(cordoned)),
  "upgrade-under-way": () => withLease({}, refusedWith("ETCD_NOT_WHOLE")),
  "upgrader-at-work": () => withLease({}),
  "version-failed-before": () => {
    const rejected = [
      { component: "talos", version: "1.13.0", reason: `${worker} was rolled back`, time } as const,
    ];
    const history = { talos: [], kubernetes: [], lastRun: null, rejected };
    return failedVersionFindings(planned, unresolved, history);
  },
};

const withChecks = requestWith({
  healthChecks: [
    { apiVersion: "argoproj.io/v1alpha1", kind: "Application", expr: 'status.health == "Healthy"' },
    { command: ["./check-storage"] },
  ],
});

function runChecks() {
  const Application = [
    { metadata: { namespace: "argocd", name: "shop" }, status: { health: "Degraded" } },
  ];
  const kubernetes = { objects: serving({ Application }) };
  return previewChecks(withChecks.healthChecks, {
    kubernetes,
    external: { run: unexpectedCall, send: unexpectedCall },
  });
}

/** The preflight checks run on a Friday at 08:00 UTC. */
function withWindow(start: string, end: string) {
  const maintenanceWindows = [{ days: ["fri"], start, end, timeZone: "UTC" }];
  return preflight({ request: requestWith({ maintenanceWindows }) });
}

/** The stack `canary` has run Talos 1.13.0 since November 1, and must do so for a week. */
function gateOf(talos: string, day: string): Gate {
  const today = Date.parse(day);
  const updates = [{ startedAt: today, endedAt: today, hasSucceeded: true }];
  return evaluateGate({
    after: { stacks: ["canary"], soakMs: 7 * 86_400_000, allowNewer: true },
    target: { talos },
    stateOf: () => readStackState({ kind: "state", text: buildState([buildResource()]) }),
    updatesOf: () => ({ kind: "updates", updates }),
    isSelf: () => false,
    now: today,
  });
}

export const conditionSamples: Samples = {
  "gate-closed": () => behind(gateOf("1.13.0", "2026-11-02")),
  "gate-note": () => behind(gateOf("1.12.4", "2026-11-10")),
  "health-check-closed": runChecks,
  "health-check-not-asked": runChecks,
  "health-check-rolls-back": () => previewRollbackChecks(withChecks),
  "program-missing": () =>
    previewExecutables(withChecks, {
      problemWithProgram: () => Promise.resolve("executable not found: /srv/program/check-storage"),
    }),
  "several-jobs": () => preflight({ request: requestWith({ timeouts: { runSeconds: "30m" } }) }),
  "window-too-short": () => withWindow("06:00", "08:30"),
  "windows-closed": () => withWindow("22:00", "23:00"),
};
