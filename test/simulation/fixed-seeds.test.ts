import assert from "node:assert/strict";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { defaultDurations } from "../../simulator/cluster/create-cluster";
import { runScenario } from "./runner/run-scenario";
import { scenarioOf, type Trigger, type PlannedFault, type Scenario } from "./scenario/scenario";

/** What a scenario has in addition to its nodes and versions. */
interface Details extends Partial<
  Pick<Scenario, "defects" | "faults" | "actions" | "kills" | "refreshes" | "addOns">
> {
  readonly sim?: Scenario["sim"];
  readonly request?: Properties;
  /** Matches the timeline if the situation has occurred. Its lines are `subject node text`. */
  readonly shows?: RegExp;
}

const atOnce: Trigger = { kind: "time", ms: 0 };
const database = { namespace: "default", name: "db", replicas: 2, minAvailable: undefined };
const web = { namespace: "default", name: "web", replicas: 2 };
const api = { namespace: "default", name: "api-1" };

/** Tolerations of tigera-operator, Typha and cilium-operator (tigera/operator#2537, cilium/cilium#28549). */
const tolerant = {
  namespace: "default",
  name: "operator",
  tolerations: [{ effect: "NoSchedule", operator: "Exists" }],
};

/**
 * Minimal scenarios that found a bug. Do not remove them. `cluster` has the seed, the nodes (control
 * plane + workers), and the versions (Talos/Kubernetes) before and after.
 */
const fixedSeeds: readonly (readonly [bug: string, cluster: string, Details])[] = [
  [
    "a worker counted as upgraded because another node answered for it",
    "205 1+2 1.13.0/1.34.1 1.13.9/1.34.3",
    { faults: [respondsFor("demo-worker-2", "demo-control-plane-1")] },
  ],
  [
    "a worker counted as the canary because another node answered for it, and the others started together",
    "1156 3+3 1.13.0/1.34.1 1.13.9/1.34.3",
    {
      request: { workers: { parallel: 6 } },
      faults: [respondsFor("demo-worker-3", "demo-control-plane-2")],
    },
  ],
  [
    "a clock that was set forward ended a wait of half an hour after a minute, and a healthy node was given up",
    "282 1+1 1.13.0/1.35.1 1.13.0/1.35.1",
    {
      request: {
        allow: ["control-plane-downtime"],
        schematic: schematicWith("iscsi-tools", "qemu-guest-agent", "util-linux-tools"),
      },
      faults: [plan({ kind: "clock-jumps", ms: -6_821_949 }, { lastsMs: 60_000 })],
    },
  ],
  [
    "a node that came back with another schematic than requested counted as one that keeps its own",
    "147 3+0 1.12.0/1.34.1 1.12.4/1.35.1",
    {
      faults: [
        plan({ kind: "another-schematic", node: "demo-control-plane-3" }, { lastsMs: 1_800_000 }),
      ],
    },
  ],
  [
    "the cordon of a killed run made the preflight checks refuse every later run, although only a run could remove it",
    "2513 1+2 1.12.0/1.34.1 1.13.0/1.35.1",
    {
      request: {
        allow: ["control-plane-downtime", "etcd-minor-crossing"],
        drain: { kubelets: "never" },
      },
      faults: [plan({ kind: "operator-cordons", node: "demo-control-plane-1" })],
      kills: [{ run: 1, after: { action: "cordon", times: 2 }, event: 5, pauseMs: 1000 }],
      shows: /demo-worker-\d cordon (?:(?!uncordon)[^])*killed/,
    },
  ],
  [
    "a node that came back too late and with another schematic counted as one that keeps its own",
    "2225 3+1 1.12.0/1.34.1 1.13.0/1.35.1",
    {
      request: {
        timeouts: {
          healthSeconds: 113,
          nodeSeconds: 875,
          verifySeconds: 453,
          kubernetesSeconds: 1518,
        },
      },
      faults: [
        plan({ kind: "boot-slow", node: "demo-worker-1", ms: 900_000 }),
        plan({ kind: "another-schematic", node: "demo-worker-1" }),
      ],
    },
  ],
  [
    "a node that an operator uncordoned during its upgrade kept Talos's annotation and failed all later checks",
    "2522 1+2 1.12.0/1.34.1 1.13.0/1.35.1",
    {
      sim: {
        workloads: [
          { ...web, minAvailable: undefined },
          { ...api, replicas: 2, minAvailable: 1 },
        ],
      },
      actions: [
        {
          action: { kind: "keep-node", node: "demo-worker-1", by: "uncordon", afterMs: 3676 },
          begins: atOnce,
        },
      ],
    },
  ],
  [
    "a worker that joined inherited the missing extensions of another worker",
    "4253 3+2 1.13.0/1.34.1 1.13.9/1.34.3",
    {
      faults: [
        plan({ kind: "extensions-lost", node: "demo-worker-1" }),
        plan(
          { kind: "operator-adds-worker", name: "demo-added-689" },
          { begins: { kind: "log", action: "uncordon", times: 4 } },
        ),
      ],
    },
  ],
  [
    "etcd counted as unsafe because a member was queried at its old address until the deadline",
    "4303 3+0 1.13.0/1.34.1 1.13.9/1.34.3",
    {
      faults: [
        plan({ kind: "operator-cordons", node: "demo-control-plane-3" }),
        plan(
          { kind: "endpoint-moves", node: "demo-control-plane-3", address: "10.5.200.189" },
          { lastsMs: 60_000 },
        ),
      ],
    },
  ],
  [
    "a control-plane node broke quorum by its reboot because etcd was not checked after the installer had run",
    "9001 3+0 1.13.0/1.34.1 1.13.9/1.34.1",
    {
      sim: { durations: { ...defaultDurations, install: 120_000 } },
      faults: [
        plan({ kind: "node-stays-down", node: "demo-control-plane-3" }, { lastsMs: 600_000 }),
        plan(
          { kind: "second-upgrader", node: "demo-control-plane-3", act: "reboot" },
          { begins: { kind: "log", action: "lifecycle-upgrade", times: 1 } },
        ),
      ],
    },
  ],
  [
    "two workers took down both replicas of a database because a terminating pod counted as ready",
    "9002 1+3 1.13.0/1.34.1 1.13.9",
    {
      sim: {
        workloads: [{ ...database, kind: "StatefulSet" }],
        durations: { podTermination: 30_000 },
      },
      request: { workers: { parallel: 2 } },
    },
  ],
  [
    "a worker took down the last ready replica while the other one was still starting",
    "9003 1+3 1.13.0/1.34.1 1.13.9",
    { sim: { workloads: [{ ...database, readinessDelaySeconds: 300 }] } },
  ],
  [
    "a node that was locked while images were pulled was later drained without its image",
    "3771 5+1 1.13.0/1.34.1 1.13.9/1.34.1",
    {
      sim: { durations: { boot: 101_814, install: 58_861, pullImage: 30_688 } },
      actions: [
        {
          action: { kind: "lock", node: "demo-control-plane-2", reason: "a long job" },
          begins: { kind: "log", action: "kubernetes-create", times: 1 },
          lastsMs: 240_000,
        },
      ],
      shows: /demo-control-plane-1 cordon [^]*demo-control-plane-2 pull-image system/,
    },
  ],
  [
    "an extension that is renamed by an upgrade counted as lost, so that no node was upgraded",
    "9004 1+2 1.8.0/1.31.1 1.10.9/1.31.1",
    {
      request: {
        allow: ["control-plane-downtime", "etcd-minor-crossing"],
        schematic: schematicWith("i915-ucode", "iscsi-tools", "util-linux-tools"),
      },
    },
  ],
  [
    "the public installer turned a cloud node without a schematic into a metal one",
    "9005 1+1 1.12.0/1.34.1 1.13.9",
    {
      sim: { platform: "hcloud", schematic: undefined },
      request: { allow: ["control-plane-downtime"] },
    },
  ],
  [
    "the only node was never drained because a pod that tolerates every taint came back after each eviction",
    "9006 1+0 1.13.0/1.34.1 1.13.9",
    {
      sim: { workloads: [{ ...tolerant, replicas: 1, minAvailable: undefined }] },
      request: { allow: ["control-plane-downtime"] },
    },
  ],
  [
    "a drain waited forever for a pod that tolerates every taint, although its other replica was ready",
    "9007 1+2 1.12.0/1.34.1 1.12.4",
    {
      sim: { workloads: [{ ...tolerant, replicas: 2, minAvailable: 1 }] },
      request: { allow: ["control-plane-downtime"] },
    },
  ],
  [
    "a worker counted as its own canary when its image was repeated because of missing extensions",
    "6813 1+3 1.12.0/1.34.1 1.13.0/1.35.1",
    {
      request: { workers: { parallel: 2 } },
      faults: [plan({ kind: "extensions-lost", node: "demo-worker-1" })],
    },
  ],
  [
    "the oracle rejected a correct refusal: two members cannot be downgraded to a release without the lifecycle API",
    "10249 2+0 1.13.0/1.34.1 1.11.0/1.33.1",
    { request: { upgradeType: "os" } },
  ],
  [
    "the oracle rejected a correct refusal: a Lease that a run with a fast clock could not release seems held",
    "10936 3+0 1.12.0/1.34.1 1.13.0/1.35.1",
    {
      defects: [{ kind: "bare-pod", node: "demo-control-plane-1" }],
      faults: [
        plan({ kind: "kubernetes-api-away" }, { begins: { kind: "time", ms: 951_493 } }),
        plan({ kind: "clock-jumps", ms: 3_044_976 }),
      ],
    },
  ],
  [
    "a node was reported as fallen back because another node answered at its address",
    "4940 3+1 1.12.0/1.34.1 1.12.4/1.35.1",
    {
      faults: [
        plan({ kind: "upgrade-mutex-held" }),
        respondsFor("demo-control-plane-1", "demo-control-plane-3", {
          kind: "log",
          action: "upgrade-refused",
          times: 2,
        }),
      ],
      shows: /upgrade-refused [^]*fault fired {2}apid-answers-for-another[^]*NODE_NOT_BACK/,
    },
  ],
  [
    "a node was reported as not rebooted because its earlier boot id had come from another node",
    "4989 1+2 1.13.0/1.34.1 1.13.9/1.34.3",
    { faults: [respondsFor("demo-worker-1", "demo-worker-2")] },
  ],
  [
    "a new machine with the name of a drained node had its pods evicted again and again",
    "6189 1+2 1.13.9/1.35.3 1.13.0/1.35.1",
    {
      sim: {
        workloads: [
          { ...web, minAvailable: 1 },
          { ...api, replicas: 3, minAvailable: undefined },
        ],
      },
      request: { allow: ["downgrade"] },
      faults: [
        plan(
          { kind: "operator-replaces-worker", node: "demo-worker-1" },
          { begins: { kind: "log", action: "evict", times: 5 } },
        ),
      ],
    },
  ],
  [
    "the oracle objected to a reused backup, because a run in between had failed the built-in health checks",
    "1065 3+0 1.12.0/1.34.1 1.13.0/1.35.1",
    {
      faults: [
        plan(
          { kind: "pull-fails", node: "demo-control-plane-3" },
          { begins: { kind: "log", action: "pull-image", times: 3 } },
        ),
        plan(
          { kind: "etcd-lagging", node: "demo-control-plane-2", entries: 100 },
          { begins: { kind: "log", action: "pull-image", times: 4 } },
        ),
      ],
      shows: /IMAGE_NOT_PULLED[^]*CHECKS_FAILED/,
    },
  ],
  [
    "a worker's machine configuration was attributed to the control-plane node at whose address it answered",
    "5109 3+1 1.12.0/1.34.1 1.13.0",
    { faults: [respondsFor("demo-control-plane-2", "demo-worker-1")] },
  ],
  [
    "the oracle blamed a refresh for the taint of a killed run",
    "5056 3+0 1.13.0/1.34.1 1.13.9",
    {
      kills: [
        { run: 1, after: { action: "lifecycle-upgrade", times: 1 }, event: 5, pauseMs: 1000 },
      ],
      refreshes: [2],
    },
  ],
  [
    "the oracle rejected a correct refusal: somebody upgraded a node past the version of its override",
    "5168 3+1 1.13.0/1.34.1 1.13.9/1.34.1",
    {
      request: { overrides: [{ nodes: ["demo-worker-1"], talosVersion: "1.13.0" }] },
      faults: [plan({ kind: "operator-upgrades", node: "demo-worker-1", talosVersion: "1.13.1" })],
      shows: /TALOS_DOWNGRADE/,
    },
  ],
  [
    "a node kept its workload baseline after its soak, because it had fallen back before the upgrade that succeeded",
    "5784 3+0 1.12.0/1.34.1 1.13.0",
    {
      request: { workers: { soakSeconds: 132 } },
      faults: [plan({ kind: "upgrade-exits-without-doing", node: "demo-control-plane-1" })],
      shows: /NODE_FELL_BACK/,
    },
  ],
  [
    "the oracle rejected a true refusal: Longhorn blocks the drain of the last worker that is left",
    "5899 3+2 1.13.0/1.34.1 1.13.9",
    {
      addOns: ["longhorn"],
      faults: [plan({ kind: "operator-removes-worker", node: "demo-worker-1" })],
      shows: /volume-with-one-copy/,
    },
  ],
  [
    "every job waited an hour for Longhorn to rebuild a replica on a node that someone had cordoned",
    "986854355 3+2 1.13.0/1.34.1 1.13.9",
    {
      addOns: ["longhorn"],
      defects: [{ kind: "human-cordon", node: "demo-worker-2" }],
      shows: /rebuilds none[^]*kubectl uncordon demo-worker-2/,
    },
  ],
  [
    "a retry reused a backup after a run that its maintenance window had stopped, and the oracle did not expect that",
    "7525 3+0 1.11.0/1.33.1 1.13.0/1.35.1",
    {
      request: { maintenanceWindows: [{ start: "00:00", end: "00:07" }] },
      actions: [
        {
          action: { kind: "stored-configuration" },
          begins: { kind: "log", action: "apply-configuration", times: 9 },
        },
      ],
      shows: /VERSIONS_CHANGED[^]*RUN_STOPPED/,
    },
  ],
  [
    "another machine's configuration at a node's address was reported as someone else's change",
    "443 3+0 1.13.0/1.34.1 1.13.0/1.34.3",
    {
      faults: [
        respondsFor("demo-control-plane-1", "demo-control-plane-3", {
          kind: "log",
          action: "apply-configuration",
          times: 2,
        }),
      ],
      shows: /QUORUM_AT_RISK/,
    },
  ],
  [
    "the oracle rejected a true refusal: the owner of the configurations has reverted one kubelet",
    "518 1+2 1.13.0/1.34.1 1.13.0/1.34.3",
    {
      request: { drain: { kubelets: "always" } },
      actions: [
        {
          action: { kind: "stored-configuration", node: "demo-worker-1" },
          begins: { kind: "log", action: "cordon", times: 3 },
        },
      ],
      shows: /VERSIONS_CHANGED[^]*NODE_FELL_BACK_BEFORE/,
    },
  ],
  [
    "workers whose kubelets an older machine configuration had reverted were to be repaired",
    "702439026 3+4 1.13.0/1.34.1 1.13.0/1.34.3",
    {
      request: { workers: { parallel: "100%" } },
      actions: [
        {
          action: { kind: "stored-configuration" },
          begins: { kind: "log", action: "apply-configuration", times: 11 },
        },
      ],
      shows: /Code: VERSIONS_CHANGED/,
    },
  ],
];

/** A fault that begins at once and lasts until all faults are cleared, unless `when` overrides that. */
function plan(fault: PlannedFault["fault"], when: Partial<PlannedFault> = {}): PlannedFault {
  return { fault, begins: atOnce, ...when };
}

function respondsFor(node: string, instead: string, begins = atOnce): PlannedFault {
  return plan({ kind: "apid-answers-for-another", node, instead }, { begins });
}

function schematicWith(...extensions: readonly string[]): Properties {
  const officialExtensions = extensions.map((name) => `siderolabs/${name}`);
  return { customization: { systemExtensions: { officialExtensions } } };
}

/** Without a Kubernetes version to go to, Talos alone is upgraded. */
function requestFor(to: string): Properties {
  const [talosVersion, kubernetesVersion] = to.split("/");
  return { talosVersion, ...(kubernetesVersion ? { kubernetesVersion } : { upgradeType: "os" }) };
}

function scenarioFor(
  cluster: string,
  { sim, request, shows: _shows, ...events }: Details,
): Scenario {
  const [seed, nodes = "", from = "", to = ""] = cluster.split(" ");
  const [controlPlanes, workers] = nodes.split("+").map(Number);
  const [talosVersion, kubernetesVersion] = from.split("/");
  return scenarioOf({
    seed: Number(seed),
    sim: { controlPlanes, workers, talosVersion, kubernetesVersion, ...sim },
    request: { ...requestFor(to), ...request },
    ...events,
  });
}

describe("regression scenarios", () => {
  for (const [bug, cluster, details] of fixedSeeds)
    it(bug, async () => {
      const lines: string[] = [];
      await runScenario(scenarioFor(cluster, details), ({ subject, node = "", text }) => {
        if (subject !== "us") lines.push(`${subject} ${node} ${text}`);
      });
      if (details.shows !== undefined) assert.match(lines.join("\n"), details.shows);
    });
});
