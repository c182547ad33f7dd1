import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runTalosctl, type CommandResult } from "../../e2e/accept/commands";
import { projectRoot } from "../../../scripts/project-root";
import { rowsOf } from "../../support/rows-of";

/** A real or simulated cluster, and what talosctl needs to query it. */
export interface QueriedCluster {
  readonly talosctl: string;
  /** Talosconfigs with the role os:admin and os:reader. */
  readonly admin: string;
  readonly reader: string;
  /** Addresses by the node names in `queries`. Queries for other nodes are skipped. */
  readonly nodes: Readonly<Partial<Record<string, string>>>;
}

/** A documentation address (RFC 5737): no cluster has such a node. */
export const unknown = "192.0.2.1";

/**
 * The queries that the product or its talosctl commands rely on: role, node and command. In the real cluster,
 * controlPlane and worker are containers, and machine has disks and a boot loader.
 */
const queries = rowsOf(`
  admin  | controlPlane | version
  admin  | controlPlane | services
  admin  | worker       | services
  admin  | controlPlane | etcd members
  admin  | controlPlane | etcd status
  admin  | controlPlane | etcd alarm list
  admin  | controlPlane | read /proc/sys/kernel/random/boot_id
  admin  | controlPlane | read /etc/machine-id
  admin  | controlPlane | read /etc
  admin  | controlPlane | read /no/such/file
  admin  | controlPlane | image list --namespace system
  admin  | controlPlane | get members
  admin  | worker       | get members
  admin  | controlPlane | get machinestatus
  admin  | controlPlane | get machinestatus other
  admin  | controlPlane | get diagnostics
  admin  | controlPlane | get machineconfig
  admin  | controlPlane | get nodename
  admin  | controlPlane | get nodestatus
  admin  | controlPlane | get manifests
  admin  | worker       | get manifests
  admin  | controlPlane | get kubeletspec
  admin  | controlPlane | get kubeletconfig
  admin  | controlPlane | get staticpods
  admin  | controlPlane | get staticpodstatus
  admin  | controlPlane | get apiserverconfig
  admin  | controlPlane | get controllermanagerconfig
  admin  | controlPlane | get schedulerconfig
  admin  | controlPlane | get bootstrapmanifestsconfig
  admin  | controlPlane | get etcdmember
  admin  | worker       | get etcdmember
  admin  | controlPlane | get services kubelet
  admin  | controlPlane | get nosuchresource
  admin  | worker       | etcd members
  admin  | worker       | etcd status
  admin  | worker       | etcd forfeit-leadership
  admin  | worker       | etcd snapshot FILE
  admin  | worker       | kubeconfig -
  admin  | controlPlane | image pull --namespace system example.invalid/none:v1
  admin  | worker       | image pull --namespace system ghcr.io/siderolabs/kubelet:v1.34.0
  admin  | controlPlane | events --tail 20 --duration 1s
  admin  | unknown      | version
  admin  | machine      | version
  admin  | machine      | get extensions
  admin  | machine      | get securitystate
  admin  | machine      | get discoveredvolumes
  admin  | machine      | get volumestatus EPHEMERAL
  reader | controlPlane | get machineconfig
  reader | controlPlane | get machinestatus
  reader | controlPlane | etcd status
  reader | controlPlane | etcd snapshot FILE
  reader | controlPlane | etcd forfeit-leadership
  reader | controlPlane | read /proc/sys/kernel/random/boot_id
  reader | controlPlane | kubeconfig -
  reader | controlPlane | upgrade --image example.invalid/none:v1 --legacy --wait=false
`);

/** The lines of each response, by query. Values that differ between clusters are masked. */
export type Responses = Readonly<Record<string, readonly string[]>>;

/** Runs all queries, a few at a time. */
export async function queryAll(cluster: QueriedCluster): Promise<Responses> {
  const responses: Record<string, readonly string[]> = {};
  const left = queries.filter(([, node = ""]) => cluster.nodes[node] !== undefined);
  const names = left.map(nameOf);
  const worker = async (): Promise<void> => {
    for (let row = left.shift(); row !== undefined; row = left.shift())
      responses[nameOf(row)] = await runQuery(cluster, row);
  };
  await Promise.all([worker(), worker(), worker()]);
  return Object.fromEntries(names.map((query) => [query, responses[query] ?? []]));
}

function nameOf([who = "", node = "", command = ""]: readonly string[]): string {
  return `${who}, ${node}: ${command}`;
}

async function runQuery(
  cluster: QueriedCluster,
  [who, node = "", command = ""]: readonly string[],
) {
  const { talosctl, nodes } = cluster;
  const talosconfig = who === "reader" ? cluster.reader : cluster.admin;
  // Not /dev/null: if a refusal is ever missing, talosctl renames the snapshot over its target.
  const words = command
    .split(" ")
    .map((word) => (word === "FILE" ? `${talosconfig}.snapshot` : word));
  const form = words[0] === "get" ? ["--output", "json"] : [];
  const args = ["--nodes", nodes[node] ?? "", ...words, ...form];
  return describe(await runTalosctl({ talosctl, talosconfig }, args, { seconds: 60 }));
}

function describe({ isGood, text, errorText }: CommandResult): readonly string[] {
  const documents = text.split(/^(?=\{$)/m).filter((document) => document.startsWith("{\n"));
  const printed = documents.length === 0 ? text.split("\n") : documents.flatMap(linesOf);
  const lines = [...printed, ...(isGood ? [] : ["exit code 1"]), ...errorText.split("\n")]
    .map((line) => mask(line).trim())
    .filter((line) => line !== "" && !nondeterministic.test(line) && !line.includes(optionalFlag));
  return [...new Set(lines)];
}

/**
 * Nondeterministic lines. talosctl prints the first only if the response is slower than its display. The second is
 * known only to the node that won the race to apply the manifests (v1.13.0
 * internal/app/machined/pkg/controllers/k8s/manifest_apply.go). The third describes a container that restarted, as
 * some do while a slow cluster starts.
 */
const nondeterministic = /waiting for actor ID$|\/owning-inventory: |\.lastState\./;

/** Real nodes have this flag of kube-apiserver unless they were started with `--slow-shutdown`. */
const optionalFlag = "shutdown-watch-termination-grace-period";

/** Each value with its path, such as `spec.status.ready: true`. */
function linesOf(document: string): readonly string[] {
  return valuesOf(JSON.parse(document), "").filter((line) => !commonFields.test(line));
}

/** Fields that every resource has. */
const commonFields = /^(?:node|metadata\.(?:created|updated|version|phase)): /;

function valuesOf(value: unknown, path: string): readonly string[] {
  if (Array.isArray(value)) {
    return value.length === 0
      ? [`${path}: []`]
      : value.flatMap((item) => valuesOf(item, `${path}[]`));
  }
  if (typeof value === "object" && value !== null) {
    return Object.entries(value).flatMap(([key, item]) =>
      valuesOf(item, path === "" ? key : `${path}.${key}`),
    );
  }
  const isLong = typeof value === "string" && (value.includes("\n") || value.length > 100);
  return [`${path}: ${isLong ? "<text>" : String(value)}`];
}

const masks: readonly (readonly [RegExp, string])[] = [
  [/(?<=\bstringData\.[\w-]+: ).*/, "<secret>"],
  [/(?<=\bbootstrap-token-)\w+/g, "<id>"],
  [/\/devices\/pci\S+(?=\/block\/)/, "/devices/<bus>"],
  [/\b\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)/g, "<time>"],
  [/\b(?:\d+[hms])+ ago/g, "<time> ago"],
  [/\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, "<uuid>"],
  [/\b\d{1,3}(?:\.\d{1,3}){3}(?:[:/]\d+)?\b/g, "<address>"],
  [/\b(?:demo-)?(?:control-?plane|worker)-\d+\b/g, "<node>"],
  [/\b(?:[0-9a-f]{12,}|[0-9A-Za-z]{43,45})\b/g, "<id>"],
  [/\b\d+(?:\.\d+)? ?[kMGT]?i?B\b/g, "<size>"],
  // In `etcd status`, before the storage version.
  [/(?<=\s3\.\d\.)\d+(?=\s+3\.\d\.0\b)/, "<patch>"],
  [/\b\d+\.\d+%/g, "<share>"],
  [/(?<=: | {2})\d+(?=$| {2})/g, "<number>"],
  [/ {2,}/g, "  "],
];

function mask(line: string): string {
  return masks.reduce((text, [pattern, kind]) => text.replace(pattern, kind), line);
}

const recordingOf = (version: string): string =>
  join(projectRoot(), `test/integration/contract/talos-${version}.json`);

/** The responses of real nodes with this Talos. */
export function readRecordedResponses(version: string): Responses {
  return JSON.parse(readFileSync(recordingOf(version), "utf8")) as Responses;
}

/** Asserts that the responses match the recording, or records them with RECORD=1. */
export function requireRecorded(version: string, responses: Responses): void {
  const recorded = readRecordedResponses(version);
  if (process.env["RECORD"] === "1") {
    const all = { ...recorded, ...responses };
    const known = queries.map(nameOf).filter((query) => query in all);
    const sorted = Object.fromEntries(known.map((query) => [query, all[query]]));
    writeFileSync(recordingOf(version), `${JSON.stringify(sorted, undefined, 2)}\n`);
    return;
  }
  const known = Object.keys(responses).map((query) => [query, recorded[query]]);
  assert.deepEqual(responses, Object.fromEntries(known));
}
