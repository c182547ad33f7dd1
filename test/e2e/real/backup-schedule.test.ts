import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { program } from "../../unit/cli/run-program";
import {
  type Engine,
  makeProgram,
  openEngine,
  succeed,
} from "../../integration/engine/support/engine";
import { type S3Server, startS3Server } from "../../unit/provider/backup/stores/s3-server";
import { coreDns } from "./applications";
import { until, useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";

const namespace = "etcd-backup";
const source = `
  const { Config } = require("@pulumi/pulumi");
  const { EtcdBackupSchedule } = require("pulumi-talos-upgrade/components");
  new EtcdBackupSchedule("nightly", new Config().requireObject("schedule"));
`;

describe("EtcdBackupSchedule on real Talos nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "1+1", "--talos", "1.13.0,1.13.4", "--backup-schedule");
  let s3: S3Server | undefined;
  after(() => s3?.close());

  /** The pod finds the Talos API by the name of its Service. */
  async function enableTalosApiAccess(): Promise<void> {
    const { nodes, upgrades } = real();
    const kubernetesTalosAPIAccess = {
      enabled: true,
      allowedRoles: ["os:etcd:backup"],
      allowedKubernetesNamespaces: [namespace],
    };
    const patch = JSON.stringify({ machine: { features: { kubernetesTalosAPIAccess } } });
    await upgrades.talosctl(nodes.controlPlanes, "patch", "machineconfig", "--patch", patch);
    const kubectl = await upgrades.inNamespace("dns");
    await kubectl("apply -f -", coreDns);
    await kubectl("rollout status deployment coredns");
    await until("Talos' CRD", async () =>
      Boolean(await kubectl("get crd serviceaccounts.talos.dev")),
    );
  }

  async function createStack(): Promise<Engine> {
    const { access, engine, environment } = real().upgrades;
    const PATH = [dirname(access.kubectl), engine.environment["PATH"]].join(delimiter);
    const stack = await openEngine({
      program: makeProgram(join(engine.directory, "program"), source),
      directory: join(engine.directory, "schedule"),
      environment: { ...environment, PATH, KUBECONFIG: access.kubeconfig },
    });
    await stack.init("dev");
    return stack;
  }

  it("takes a backup that can be restored, and keeps it when the schedule is destroyed", async () => {
    const { nodes, upgrades } = real();
    await enableTalosApiAccess();
    // The host's own address on the nodes' bridge.
    s3 = await startS3Server(undefined, nodes.registry.replace(/\d+:\d+$/, "254"));
    const { endpoint, credentials } = s3;
    const { bucket, prefix } = await s3.newBucket();
    const age = await import("age-encryption");
    const key = await age.generateX25519Identity();
    const identity = join(upgrades.engine.directory, "identity.txt");
    await writeFile(identity, key);

    const stack = await createStack();
    stack.configure("dev", {
      schedule: {
        schedule: "* * * * *",
        image: "ghcr.io/pulumi-talos-upgrade:test",
        stores: [{ bucket, prefix, endpoint, region: "us-east-1", pathStyle: true }],
        credentialsSecret: "bucket",
        recipients: [await age.identityToRecipient(key)],
        proof: "read",
      },
    });
    succeed(await stack.run("dev", "up", "--yes"));
    succeed(await stack.run("dev", "preview", "--expect-no-changes"));

    const kubectl = await upgrades.inNamespace("default");
    const inSchedule = (command: string, objects?: readonly object[]) =>
      kubectl(`--namespace ${namespace} ${command}`, objects);
    const stringData = {
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    };
    await inSchedule("apply -f -", [
      { apiVersion: "v1", kind: "Secret", metadata: { name: "bucket" }, stringData },
    ]);
    const phases = () => inSchedule("get pods --output=jsonpath={..phase}");
    await until("the first backup", async () => /Succeeded|Failed/.test(await phases()));
    const [pod = ""] = (await inSchedule("get pods --output=name")).split("\n");
    console.error(await inSchedule(`logs ${pod}`));
    assert.doesNotMatch(await phases(), /Failed/);

    succeed(await stack.run("dev", "destroy", "--yes"));
    assert.ok(
      !(await kubectl("get namespaces,clusterroles,clusterrolebindings --output=name")).includes(
        namespace,
      ),
    );

    Object.assign(upgrades.environment, stringData, { AWS_EC2_METADATA_DISABLED: "true" });
    const store = `s3://${bucket}/${prefix}`;
    const flags = ["--endpoint", endpoint, "--region", "us-east-1", "--path-style"];
    const [file = ""] =
      /[\w.-]+\.snapshot\.age/.exec(await upgrades.runCli("list-backups", store, ...flags)) ?? [];
    const verify = [
      program,
      "verify-backup",
      `${store}/${file}`,
      ...flags,
      "--identity",
      identity,
      "--level=restore",
    ];
    await execa(process.execPath, verify, {
      cwd: upgrades.engine.directory,
      env: upgrades.environment,
      stdout: process.stderr,
    });
  });
});
