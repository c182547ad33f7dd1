import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import {
  type ScheduleObjects,
  talosDirectory,
} from "../../../components/backup-schedule/schedule-objects";
import {
  readScheduleSettings,
  type ScheduleSettings,
  workingDirectory,
} from "../../../components/backup-schedule/schedule-settings";
import type { S3Setting } from "../../../provider/model/backup-settings";
import { projectRoot } from "../../../scripts/project-root";
import { recipient } from "../../unit/components/support/schedule-arguments";
import type { Credentials } from "../../unit/provider/backup/stores/s3-server";
import { talosctlBinary } from "./wire-cluster";

/** A nightly, encrypted backup into a bucket that keeps only the newest. */
export function nightlyInto(
  { bucket, endpoint = "", region = "us-east-1", prefix }: S3Setting,
  proof: ScheduleSettings["proof"],
): ScheduleSettings {
  return readScheduleSettings("nightly", {
    schedule: "@daily",
    clusterName: "production",
    image: "registry.example.org/pulumi-talos-upgrade:1.0.0",
    stores: [{ bucket, prefix, region, endpoint, pathStyle: true }],
    recipients: [recipient],
    retention: { newest: 1 },
    proof,
  });
}

/** Secrets and access that a pod gets in addition to its configuration. */
export interface PodAccess {
  readonly talosconfig: string;
  readonly kubeconfig: string;
}

/** Writes the files that the pod mounts into a directory, and returns the path of its configuration. */
export function layOutPod(
  dir: string,
  { configMap }: ScheduleObjects,
  { talosconfig, kubeconfig }: PodAccess,
): string {
  mkdirSync(join(dir, "talos"), { recursive: true });
  const secret = { mode: 0o600 };
  writeFileSync(join(dir, "talos", "config"), talosconfig, secret);
  writeFileSync(join(dir, "kubeconfig"), kubeconfig, secret);
  const config = configMap.data["backup.yaml"]
    .replaceAll(talosDirectory, join(dir, "talos"))
    .replaceAll(workingDirectory, join(dir, "work"))
    // The service account has a fixed path, which a test cannot use.
    .replace("inCluster: true", `kubeconfigPath: ${join(dir, "kubeconfig")}`);
  writeFileSync(join(dir, "backup.yaml"), config);
  return join(dir, "backup.yaml");
}

/** Runs the image's entry point with the container's arguments, in the directory of its configuration. */
export async function runPod(
  config: string,
  { client, credentials }: { readonly client: string; readonly credentials: Credentials },
) {
  const binary = await talosctlBinary(client);
  assert.ok("path" in binary);
  const dir = join(config, "..");
  return execa("node", [...entryPoint(), "--config", config], {
    cwd: dir,
    reject: false,
    extendEnv: false,
    env: {
      PATH: process.env["PATH"],
      HOME: dir,
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      PULUMI_TALOS_UPGRADE_TALOSCTL: binary.path,
    },
  });
}

/** The arguments of `node` in the Dockerfile, with paths of this checkout. */
function entryPoint(): readonly string[] {
  const dockerfile = readFileSync(join(projectRoot(), "Dockerfile"), "utf8");
  const [, list = ""] = /^ENTRYPOINT (\[.*\])$/m.exec(dockerfile) ?? [];
  const [node, program = "", ...words] = JSON.parse(list) as string[];
  assert.equal(node, "node");
  return [program.replace("/opt/pulumi-talos-upgrade", projectRoot()), ...words];
}
