import { createHash } from "node:crypto";
import type { Message } from "../../../../provider/errors/message";
import { render } from "../../../../provider/errors/render";
import { verifySnapshotFile } from "../../../../provider/backup/verify/verify-snapshot";
import { describeOutcome } from "../../../../provider/run/job/connection/talosctl-command";
import { failingHealthCheck } from "../../../../provider/run/upgrade/steps/check-health";
import { redactValues } from "../../../../provider/preflight/read-rejected";
import { explainFailure } from "../../../../provider/adapters/talosctl/exec";
import { redact } from "../../../../provider/errors/redact";
import { parseClientVersion } from "../../../../provider/adapters/talosctl/talosctl";
import { kubernetesProgressReporter } from "../../../../provider/run/upgrade/manifests/upgrade-k8s";
import { buildEtcdDatabase } from "../../../support/bbolt-builder";
import type { CommandResult, Reporter } from "../../../../provider/ports";
import { type Parser, readsBytes, readsText } from "../parser";
import { eventLines } from "../../../../provider/model/progress-event";

/** The result of a failed talosctl. */
export const endOf = (change: Partial<CommandResult>): CommandResult => ({
  exitCode: 1,
  signal: undefined,
  timedOut: false,
  stdout: "",
  stderr: "",
  durationMs: 1_000,
  ...change,
});

/** Output of upgrades, successful and failed (texts of talosctl 1.9 to 1.14). */
const outputs = [
  'watching nodes: [10.5.0.2]\n    * 10.5.0.2: task: upgrade action: START\n    * 10.5.0.2: stage: REBOOTING ready: false\nerror: rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: dial tcp 10.5.0.2:50000: connect: connection refused"\n',
  'automatically detected the lowest Kubernetes version 1.34.1\ndiscovered controlplane nodes ["10.5.0.2"]\nchecking for resource APIs to be deprecated in version 1.35.0\nupdating "kube-apiserver" to version "1.35.0"\n > "10.5.0.2": starting update\nupdating kubelet to version "1.35.0"\n',
  'error validating installer image "ghcr.io/siderolabs/installer:v9": not found\nfailed to pull image "ghcr.io/siderolabs/installer:v9": not found\n',
  "host version 1.9.5 is too old to upgrade to Talos 1.13.0\nsha256 checksum not found (size 5378080)\n",
  "x509: certificate has expired or is not yet valid\ncontext deadline exceeded\nunknown flag: --legacy\n",
];

/** The bytes as a complete snapshot file with a correct checksum. */
function fileOf(database: Uint8Array) {
  const blocks = Math.ceil(database.length / 512);
  const size = blocks * 512 + 32;
  const padded = Buffer.concat([database, Buffer.alloc(blocks * 512 - database.length)]);
  const file = Buffer.concat([padded, createHash("sha256").update(padded).digest()]);
  return {
    size: () => Promise.resolve(size),
    stream: async function* () {
      yield await Promise.resolve(file);
    },
    readBytes: (_path: string, offset: number, length: number) => {
      return Promise.resolve(file.subarray(offset, offset + Math.max(0, length)));
    },
  };
}

const endParsers: readonly Parser[] = [
  readsText("describeOutcome", outputs, (text) => describeOutcome(endOf({ stderr: text }))),
  readsText(
    "failingHealthCheck",
    ["waiting for etcd to be healthy: OK\nwaiting for coredns to report ready: no ready pods\n"],
    failingHealthCheck,
  ),
  readsText(
    "redactValues",
    [
      '1 error occurred:\n\t* invalid value "a"\nunknown keys found during decoding:\nmachine:\n    kubelets:\n        image: "b"\n',
      'error decoding document "A" "v1alpha1": not registered\n',
    ],
    redactValues,
  ),
];

/** What the reporter prints for these lines. */
function outputOf(text: string, follow: (reporter: Reporter) => (line: string) => void): string[] {
  const lines: string[] = [];
  const note = (line: Message): void => void lines.push(render(line));
  const onLine = follow({ emit: eventLines(note), info: note, warn: note });
  for (const line of text.split("\n", 50)) onLine(line);
  return lines;
}

export const talosctlParsers = (): readonly Parser[] => [
  ...endParsers,
  readsText("kubernetesProgressReporter", outputs, (text) =>
    outputOf(text, kubernetesProgressReporter),
  ),
  readsText("explainFailure", outputs, (text) => explainFailure({ stdout: text, stderr: text })),
  readsText(
    "redact",
    [
      ...outputs,
      "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\nkey: LS0tLS1CRUdJTg==\n",
    ],
    redact,
  ),
  readsText(
    "parseClientVersion",
    ["Client:\nTalos v1.13.0\n", "Client:\n\tTag:         v1.14.0-rc.1\n\tSHA:         abc\n"],
    parseClientVersion,
  ),
  readsBytes(
    "verifySnapshotFile",
    [
      buildEtcdDatabase(5, { pageSize: 1024 }),
      buildEtcdDatabase(60, { pageSize: 1024, keysPerPage: 8 }),
      buildEtcdDatabase(3, { pageSize: 1024, inline: ["meta"] }),
    ],
    (bytes) => verifySnapshotFile(fileOf(bytes), "etcd.db", { level: "read" }),
  ),
];
