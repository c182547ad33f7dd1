import assert from "node:assert/strict";
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { defaultLease } from "../../../provider/inputs/defaults";
import { pauseAnnotation } from "../../../provider/state/pause";
import { findTalosctl } from "../../../scripts/find-tools";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { tempDirectory } from "../../support/temp-directory";
import { program } from "../../unit/cli/run-program";
import { type S3Server, startS3Server } from "../../unit/provider/backup/stores/s3-server";
import { type Engine, openEngine } from "./support/engine";

/** Both clusters have the same context name and node addresses. */
function startCluster(seed: number): Promise<Simulator> {
  const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const sim = { controlPlanes: 1, workers: 0, workloads: [], ...versions, seed };
  return startSimulator({ directory: tempDirectory(), factor: 0.02, sim });
}

const changes = ({ sim }: Simulator) => sim.log.filter(({ isMutation }) => isMutation);
const talosconfig = ({ talosconfigPath }: Simulator) => readFileSync(talosconfigPath, "utf8");

describe("recovery with a secret talosconfig, S3 and age", () => {
  const [bin, temporary] = [tempDirectory(), tempDirectory()];
  const identity = join(bin, "identity.txt");
  const script = join(bin, "recover.sh");
  let own: Simulator, other: Simulator;
  let engine: Engine;
  let s3: S3Server;
  let options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv };
  let snapshot: string;

  const cli = (...args: readonly string[]) => execa(process.execPath, [program, ...args], options);

  /** A shell whose talosconfig is the other cluster's. */
  function shell(...args: readonly string[]) {
    const env = {
      ...options.env,
      TALOSCONFIG: other.talosconfigPath,
      TMPDIR: temporary,
      ROLL_BACK: "yes",
      PULUMI_TALOS_UPGRADE_PACE: "0.05",
    };
    return execa("sh", args, { ...options, env, reject: false });
  }

  before(async () => {
    [own, other, engine, s3] = await Promise.all([
      startCluster(1),
      startCluster(2),
      openEngine({}),
      startS3Server(),
    ]);
    symlinkSync(await findTalosctl("1.13.0"), join(bin, "talosctl"));
    for (const absent of ["aws", "age"])
      writeFileSync(join(bin, absent), "#!/bin/sh\nexit 127\n", { mode: 0o700 });
    const env = {
      ...engine.environment,
      PATH: [bin, engine.environment["PATH"]].join(delimiter),
      NO_PROXY: "127.0.0.1",
      AWS_ACCESS_KEY_ID: s3.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: s3.credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: "true",
    };
    options = { cwd: join(engine.directory, "config"), env };

    const age = await import("age-encryption");
    const key = await age.generateX25519Identity();
    writeFileSync(identity, key);
    const { bucket, prefix, endpoint } = await s3.newBucket();
    const backup = {
      directory: join(engine.directory, "backups"),
      stores: [{ kind: "s3", bucket, prefix, endpoint, region: "us-east-1", pathStyle: true }],
      encryption: { recipients: [await age.identityToRecipient(key)] },
    };
    await engine.init("dev");
    await engine.setSecret("dev", "talosconfig", talosconfig(own));
    engine.configure("dev", { backup });
    await cli("backup");
    const listed = (await cli("list-backups", "--stack=dev", "--json")).stdout;
    snapshot = /s3:[^"]+\.snapshot\.age/.exec(listed)?.[0] ?? assert.fail(listed);
    const { stdout } = await cli("restore-help", snapshot, "--identity", identity);
    writeFileSync(script, stdout);
    // Selects that stack.
    await engine.init("other");
  });

  after(async () => {
    own.stop();
    other.stop();
    await s3.close();
    engine.remove();
  });

  it("changes no cluster if the stack now has another one's talosconfig", async () => {
    const before = changes(own);
    await engine.setSecret("dev", "talosconfig", talosconfig(other));
    const { exitCode, stderr } = await shell(script);
    await engine.setSecret("dev", "talosconfig", talosconfig(own));
    assert.deepEqual([exitCode, changes(own), changes(other)], [1, before, []]);
    assert.match(stderr, /TALOSCONFIG_FOREIGN/);
  });

  it("restores only its own cluster, whatever the shell selects, and leaves no file", async () => {
    const files = readdirSync(options.cwd);
    const { kubernetes } = own.sim;
    kubernetes.create({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace: "default", name: "later" },
    });
    const { exitCode, stderr } = await shell(script);
    assert.equal(exitCode, 0, stderr);
    assert.deepEqual(changes(other), []);
    assert.equal(kubernetes.get("ConfigMap", "default", "later"), undefined);
    const lease = kubernetes.get("Lease", defaultLease.namespace, defaultLease.name);
    assert.ok(lease?.metadata.annotations?.[pauseAnnotation]);
    assert.deepEqual([readdirSync(options.cwd), readdirSync(temporary)], [files, []]);
  });

  it("pipes a machine configuration from the bucket to talosctl", async () => {
    const file = snapshot.replace(".snapshot", ".demo-control-plane-1.machine-configuration.yaml");
    const read = `node '${program}' read-backup --identity '${identity}' --stack dev ${file}`;
    const apply = "talosctl apply-config -n 10.5.0.2 --mode=staged --file /dev/stdin";
    const { exitCode, stderr } = await shell("-c", `${read} | sh '${script}' ${apply}`);
    assert.equal(exitCode, 0, stderr);
    assert.deepEqual(changes(other), []);
  });
});
