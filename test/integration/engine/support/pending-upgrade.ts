import type { CommandOutcome, StartedCommand } from "./engine";
import { openFixture, type Fixture } from "./fixture";

/** How Talos is upgraded: before 1.13 one call does everything; since 1.13 the run installs, then reboots. */
export type UpgradeApi = "legacy" | "lifecycle";

/** The cluster and the upgrade that is interrupted. */
export interface Scenario {
  readonly api: UpgradeApi;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly upgradeType: "both" | "k8s" | "os";
}

/** A cluster with a stack, and newer versions requested. */
export interface PendingUpgrade {
  readonly fixture: Fixture;
  readonly scenario: Scenario;
  readonly request: Requested;
  /** The stack's configuration. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Starts `pulumi up`. */
  up(): StartedCommand;
  /** Runs `pulumi up` to its end. */
  runUp(): Promise<CommandOutcome>;
  close(): void;
}

interface Requested {
  readonly talosVersion: string;
  readonly kubernetesVersion: string;
}

const pairs = {
  legacy: {
    talosctl: "1.12.0",
    from: { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
    to: { talosVersion: "1.12.6", kubernetesVersion: "1.35.0" },
  },
  lifecycle: {
    talosctl: "1.13.0",
    from: { talosVersion: "1.13.0", kubernetesVersion: "1.35.0" },
    to: { talosVersion: "1.13.9", kubernetesVersion: "1.36.0" },
  },
} as const;

/** The next run waits until the Lease of a killed run has expired. */
const lease = { durationSeconds: 15, waitSeconds: 240 };

export async function openPendingUpgrade(scenario: Scenario): Promise<PendingUpgrade> {
  const { api, controlPlanes, workers, upgradeType } = scenario;
  const { talosctl, from } = pairs[api];
  const fixture = await openFixture({
    sim: { controlPlanes, workers, ...from },
    talosctl,
    checker: { controlPlaneMayStop: controlPlanes < 3 },
  });
  const request = requestOf(scenario);
  await fixture.openStack("dev");
  const settings = { ...fixture.settings, ...request, upgradeType, lease };
  fixture.engine.configure("dev", settings);
  const up = () => fixture.engine.start("dev", "up", "--yes", "--skip-preview");
  return {
    fixture,
    scenario,
    request,
    settings,
    up,
    runUp: () => up().ended,
    close: () => {
      fixture.close();
    },
  };
}

export function describeScenario({ api, controlPlanes, workers, upgradeType }: Scenario): string {
  return `${api}, ${controlPlanes}+${workers}, ${upgradeType}`;
}

function requestOf({ api, upgradeType }: Scenario): Requested {
  const { from, to } = pairs[api];
  if (upgradeType === "os") return { ...to, kubernetesVersion: from.kubernetesVersion };
  if (upgradeType === "k8s") return { ...to, talosVersion: from.talosVersion };
  return to;
}
