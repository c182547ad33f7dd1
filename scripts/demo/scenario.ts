import { parseArgs } from "node:util";
import { render } from "../../provider/errors/render";
import { defaultBackupVerification } from "../../provider/inputs/defaults";
import { type VerificationLevel, verificationLevels } from "../../provider/model/backup-settings";
import { isAtLeastMinor, parseVersion } from "../../provider/model/version";
import { talosReleases } from "../../simulator/cluster/factory/releases";
import type { WorkloadOptions } from "../../simulator/cluster/types";
import type { Role } from "../../provider/model/node";
import { builtInMatrix } from "../../provider/releases/matrix";
import { findPath } from "../../provider/plan/path/find-path";
import type { Path, PathNode } from "../../provider/plan/path/search-space";
import { withVersion } from "../../provider/errors/allow-entries";

/** A pair of versions, without `v`. */
interface Versions {
  readonly talosVersion: string;
  readonly kubernetesVersion: string;
}

const scenarioNames = ["upgrade", "storage", "rehearse"] as const;

/** A demo scenario: a cluster, its current versions and the target versions. */
export interface Scenario {
  readonly name: (typeof scenarioNames)[number];
  readonly controlPlanes: number;
  readonly workers: number;
  readonly from: Versions;
  readonly to: Versions;
  /** Verification level of the pre-upgrade backup. */
  readonly proof: VerificationLevel;
  /** Keep the simulator running at the end. */
  readonly keep: boolean;
}

export const usage =
  "npm run demo -- [--scenario upgrade|storage|rehearse] [--from 1.12.0/1.34.1] [--to 1.13.0/1.35.1] [--nodes 3+2] [--proof read] [--keep]";

/** Parses the command line. Throws if an argument is invalid or the scenario cannot be run. */
export function parseScenario(commandLine: readonly string[]): Scenario {
  const { values } = parseArgs({
    args: [...commandLine],
    options: {
      scenario: { type: "string" },
      story: { type: "string", default: "upgrade" },
      from: { type: "string", default: "1.12.0/1.34.1" },
      to: { type: "string", default: "1.13.0/1.35.1" },
      nodes: { type: "string", default: "3+2" },
      proof: { type: "string", default: defaultBackupVerification },
      keep: { type: "boolean", default: false },
    },
  });
  const scenario = {
    name: parseName(values.scenario ?? values.story),
    ...parseNodes(values.nodes),
    from: parseVersions("from", values.from),
    to: parseVersions("to", values.to),
    proof: parseProof(values.proof),
    keep: values.keep,
  };
  const refusals = refusalsOf(scenario);
  if (refusals.length === 0) return scenario;
  const flags = `--from ${values.from} --to ${values.to} --nodes ${values.nodes}`;
  throw new Error(`${flags}: ${refusals.join("\n")}`);
}

function parseName(text: string): Scenario["name"] {
  const name = scenarioNames.find((each) => each === text);
  if (name === undefined)
    throw new Error(`--scenario ${text}: expected ${scenarioNames.join(" or ")}.`);
  return name;
}

function parseNodes(text: string): Pick<Scenario, "controlPlanes" | "workers"> {
  const match = /^([1-9])(?:\+(\d{1,2}))?$/.exec(text);
  if (match === null) {
    throw new Error(`--nodes ${text}: expected control-plane nodes and workers, such as 3+2.`);
  }
  return { controlPlanes: Number(match[1]), workers: Number(match[2] ?? 0) };
}

function parseVersions(name: string, text: string): Versions {
  const [talos = "", kubernetes = "", ...rest] = text.split("/");
  const talosVersion = parseVersion(talos);
  const kubernetesVersion = parseVersion(kubernetes);
  if (talosVersion === undefined || kubernetesVersion === undefined || rest.length > 0) {
    throw new Error(`--${name} ${text}: expected Talos/Kubernetes, such as 1.13.0/1.35.1.`);
  }
  if (!talosReleases().includes(talosVersion)) {
    throw new Error(`--${name} ${text}: the simulator does not have Talos ${talosVersion}.`);
  }
  return { talosVersion, kubernetesVersion };
}

function parseProof(text: string): VerificationLevel {
  const proof = verificationLevels.find((level) => level === text);
  if (proof === undefined) {
    throw new Error(`--proof ${text}: expected one of ${verificationLevels.join(", ")}.`);
  }
  return proof;
}

/** Reasons why the scenario cannot be run, if any. */
function refusalsOf(scenario: Scenario): readonly string[] {
  const path = upgradePath(scenario);
  if (path.kind === "refused") return path.refusals.map(({ message }) => render(message));
  const isLegacy = path.hops.some(
    ({ kind, from }) => kind === "talos" && !isAtLeastMinor(from, 13),
  );
  if (scenario.controlPlanes !== 2 || !isLegacy) return [];
  // v1.14.0-rc.1 internal/pkg/etcd/etcd.go ValidateForUpgrade, which nodes before 1.13 call.
  return ["Talos before 1.13 cannot upgrade a control plane of exactly two nodes: use 1 or 3."];
}

/** The entries of `allow` that the stack needs for this scenario. */
export function hazardsOf(scenario: Scenario): readonly string[] {
  const { hops } = upgradePath(scenario);
  const isSmall = scenario.controlPlanes < 3 && hops.some(({ kind }) => kind === "talos");
  return allowed
    .filter((hazard) =>
      hazard === "control-plane-downtime"
        ? isSmall
        : hops.some(({ hazards }) => hazards.includes(hazard)),
    )
    .map((hazard) => withVersion(hazard, [scenario.to.talosVersion]));
}

/** Hazards of a small control plane, which the demo allows automatically. It never downgrades or skips a minor. */
const allowed = ["control-plane-downtime", "etcd-minor-crossing"] as const;

function upgradePath(scenario: Scenario): Path {
  const { controlPlanes, workers, from, to } = scenario;
  const node = (role: Role): PathNode => ({
    role,
    talos: from.talosVersion,
    kubernetes: [from.kubernetesVersion],
    isRequested: true,
    waitsForImage: false,
    traits: [],
  });
  const nodes = [
    ...Array.from({ length: controlPlanes }, () => node("controlplane")),
    ...Array.from({ length: workers }, () => node("worker")),
  ];
  const request = {
    nodes,
    talos: to.talosVersion,
    kubernetes: to.kubernetesVersion,
    allow: allowed,
  };
  return findPath(request, builtInMatrix);
}

/** If pods can move between workers: one workload with a PDB and, for `rehearse`, a single replica that has downtime. */
export function workloadsOf({ name, workers }: Scenario): readonly WorkloadOptions[] {
  if (workers < 2) return [];
  const web = { namespace: "default", name: "web", replicas: workers + 1, minAvailable: workers };
  const checkout = { namespace: "shop", name: "checkout", replicas: 1, minAvailable: undefined };
  return name === "rehearse" ? [web, checkout] : [web];
}

/** `Talos 1.12.0, Kubernetes 1.34.1`. */
export function describeVersions({ talosVersion, kubernetesVersion }: Versions): string {
  return `Talos ${talosVersion}, Kubernetes ${kubernetesVersion}`;
}

/** Real time per unit of simulated time: a one-minute boot takes 1.2 s. */
export const factor = 0.02;
