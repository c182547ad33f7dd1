import { parseRequest } from "../../../provider/inputs/parse-request";
import type { Fields } from "../../../provider/model/fields";
import type { ConfigurationFacts, Node } from "../../../provider/model/node";
import type { Finding, Hop, Plan } from "../../../provider/model/plan";
import type { Request } from "../../../provider/model/request";
import type { ClusterSnapshot } from "../../../provider/model/snapshot";
import type { ObjectSelection } from "../../../provider/ports";
import { type Facts, kubernetesMoves, nodeMoves } from "../../../provider/preflight/facts";
import { findingsOf } from "../../../provider/preflight/preflight";
import { buildFacts } from "../../support/facts-builder";
import { buildPlan } from "../../support/preflight-cluster";
import { buildRequest } from "../../support/request-builder";
import { buildSnapshot, withNode } from "../../support/snapshot-builder";
import { inputContext, minimalInputs } from "../../unit/provider/inputs/minimal-inputs";

/** The findings of `rehearse` have one more severity. */
export type SampleFinding = Pick<Finding, "code" | "message"> & {
  readonly severity: string;
  readonly node?: string | null | undefined;
};

/** Runs the product's code on a situation. Findings with other codes than the sample's are ignored. */
export type Sample = () => readonly SampleFinding[] | Promise<readonly SampleFinding[]>;

/** Samples by the code that they produce. A finding that can be a blocker must be one in its sample. */
export type Samples = Readonly<Record<string, Sample>>;

export const controlPlaneNode = "demo-control-plane-1";
export const worker = "demo-worker-1";

/** Three control-plane nodes and two workers, on Talos 1.12.0 and Kubernetes 1.34.1. */
export const snapshot = buildSnapshot();

/** Talos 1.13.0 and Kubernetes 1.35.1. */
export const request = buildRequest();

export const plan = planOf();

/** A Kubernetes hop, and then a Talos hop. */
export function planOf({ talos = "1.13.0", kubernetes = "1.35.1" } = {}, cluster = snapshot): Plan {
  const base = buildPlan(cluster);
  const controlPlane = kubernetesMoves(base).map((move) => ({ ...move, to: kubernetes }));
  const nodes = nodeMoves(base).map((move) => ({ ...move, to: talos }));
  const common = { reason: "", hazards: [] };
  const hops: Hop[] = [
    { ...common, kind: "kubernetes", from: "1.34.1", to: kubernetes, changes: controlPlane },
    { ...common, kind: "talos", from: "1.12.0", to: talos, changes: nodes },
  ];
  return { ...base, hops, changes: [...controlPlane, ...nodes] };
}

/** Evaluates all preflight rules on a healthy cluster with these differences. */
export function preflight(facts: Partial<Facts>): readonly Finding[] {
  return findingsOf(buildFacts({ plan, ...facts }));
}

/** The request of a stack file with these settings. */
export function requestWith(settings: Fields): Request {
  const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const parsed = parseRequest({ ...minimalInputs, ...versions, ...settings }, inputContext);
  if (parsed.kind !== "request") throw new Error(`Invalid settings: ${JSON.stringify(parsed)}`);
  return parsed.request;
}

export function withWorker(facts: Partial<Node>): ClusterSnapshot {
  return withNode(snapshot, worker, facts);
}

export function configured(node: string, facts: Partial<ConfigurationFacts>): ClusterSnapshot {
  return withNode(snapshot, node, { configuration: buildConfiguration(facts) });
}

export function buildConfiguration(facts: Partial<ConfigurationFacts>): ConfigurationFacts {
  const empty = { images: {}, documentKinds: [], settings: [] };
  return { ...empty, installsExtensions: false, shape: "", ...facts };
}

/** An API server that has these objects, by kind, and serves no other kinds. */
export function serving(objects: Readonly<Record<string, readonly Fields[]>>) {
  return ({ kind }: ObjectSelection) => Promise.resolve(objects[kind]);
}

/** For a port that the sample does not need. */
export function unexpectedCall(): Promise<never> {
  return Promise.reject(new Error("The sample does not expect this call."));
}
