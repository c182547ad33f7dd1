import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { findPythonHost } from "../../../scripts/find-tools";
import { cordonedNodes } from "../../simulation/node-objects";
import { describeEveryCommand } from "../engine/support/every-command";
import { mutationsOf, secretsOf, whenLogged } from "../engine/support/fixture";
import {
  assertUpgraded,
  type GuidedProject,
  newTalos,
  oldTalos,
  openGuidedProject,
  recordAndPreview,
  talosVersionsOf,
} from "./guided-project";

const cli = "npx --no-install pulumi-talos-upgrade";
const token = "quiet-7c41e9";

const nodeProgram = `
  const { stackSettings } = require("pulumi-talos-upgrade");
  const { ClusterUpgrade } = require("pulumi-talos-upgrade/components");
  new ClusterUpgrade("cluster", stackSettings({ namespace: "upgrade" }));`;

/** Sets its arguments in code, and reads the running versions. */
const programWithArguments = `
import pulumi, yaml
import pulumi_talos_upgrade as upgrade

context = next(iter(yaml.safe_load(open("talosconfig"))["contexts"].values()))
access = dict(
    client_configuration=upgrade.ClientConfigurationArgs(
        ca_certificate=context["ca"], client_certificate=context["crt"], client_key=context["key"]
    ),
    endpoints=context["endpoints"],
)
running = upgrade.RunningVersions(
    "running",
    nodes=["10.5.0.2"],
    initial=upgrade.InitialArgs(talos_version="1.9.0", kubernetes_version="1.30.0"),
    **access,
)
cluster = upgrade.ClusterUpgrade(
    "cluster",
    talos_version=pulumi.Config().require("talosVersion"),
    upgrade_type=upgrade.UpgradeType.OS,
    rollback_on_failure=pulumi.Config("upgrade").get_bool("rollbackOnFailure"),
    after=upgrade.AfterArgs(stacks=["dev"], soak="7d", allow_newer=True),
    drain=upgrade.DrainArgs(leave=upgrade.LabelSelectorArgs(match_labels={"app_name": "cache"})),
    hooks={"after_run": [{"command": ["true", "--token=${token}"]}]},
    opts=pulumi.ResourceOptions(depends_on=[running]),
    **access,
)
pulumi.export("running", running.talos_version)
pulumi.export("patches", running.nodes["10.5.0.2"].patches)
pulumi.export("gate", cluster.gate.state)
pulumi.export("reason", cluster.gate.waiting_for[0].reason)
pulumi.export("versions", cluster.nodes.apply(lambda nodes: [node.talos_version for node in nodes]))
`;

describe("the plugin in a Python program that follows the guide", () => {
  let project: GuidedProject;
  const write = (name: string, text: string): void => {
    writeFileSync(join(project.directory, name), text);
  };

  before(async () => {
    const runtime = "{ name: python, options: { virtualenv: venv } }";
    project = await openGuidedProject(runtime, await findPythonHost());
    await project.shell("python3 -m venv venv");
    await project.shell(project.guide("Python", "sh"));
    write("__main__.py", project.guide("Python", "python"));
    await project.shell("pulumi config set talosVersion v1.9");
  });

  after(() => {
    (project as GuidedProject | undefined)?.close();
  });

  it("records the cluster, and previews the upgrade node by node", async () => {
    await recordAndPreview(project);
  });

  it("has the same plan on the command line, and keeps the program's own talosVersion", async () => {
    // It exits with 2 while changes are pending.
    const plan = await project.shell(`${cli} plan || test $? = 2`);
    assert.match(plan, new RegExp(`${oldTalos}.*${newTalos}`));
    assert.equal(await project.shell("pulumi config get talosVersion"), "v1.9");
  });

  it("ends a refusal without stack frames, and warns of a newer version without the prefix", async () => {
    const output = await project.shell(
      "! pulumi preview --diff --config upgrade:talosVersion=1.12.0 --config talosVersion=1.13.7",
    );
    await project.shell(`pulumi config set upgrade:talosVersion ${newTalos}`);
    await project.shell("pulumi config set talosVersion v1.9");
    assert.match(output, /warning: .*machines:talosVersion.*"upgrade:"/);
    const below = output.split("TALOS_DOWNGRADE")[1] ?? assert.fail(output);
    assert.ok(below.split("\n").length < 25, output);
  });

  it("stops between two nodes after Ctrl-C", async () => {
    const { fixture, directory: cwd, environment: env } = project;
    const options = { cwd, env, all: true, reject: false, stdin: "ignore" } as const;
    const run = execa("pulumi", ["up", "--skip-preview"], options);
    await Promise.race([
      whenLogged(fixture, ({ action }) => action === "down"),
      once(run.nodeChildProcess, "exit"),
    ]);
    run.kill("SIGINT");
    const { all, failed } = await run;
    assert.ok(failed, all);
    assert.match(all, /RUN_STOPPED/);
    // On a busy machine, the second node may start before the signal has reached the provider.
    assert.deepEqual(new Set(talosVersionsOf(project)), new Set([oldTalos, newTalos]), all);
    assert.deepEqual(cordonedNodes(fixture.simulator.sim), []);
  });

  it("resumes, and reboots each node only once", async () => {
    await project.shell("pulumi up --skip-preview");
    await assertUpgraded(project);
    const reboots = project.fixture.simulator.sim.log.filter(({ action }) => action === "down");
    assert.equal(reboots.length, 3);
  });

  it("lets the command line read the stack's report and backup", async () => {
    assert.match(await project.shell(`${cli} report`), /demo-control-plane-3/);
    assert.match(await project.shell(`${cli} status`), /backups\/\S+\.snapshot\.age/);
  });

  it("runs the CI job in a new clone, and fails it for an unhealthy cluster", async () => {
    await project.shell(project.guide("Run it in CI", "sh"));
    const git = "git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false";
    await project.shell(
      `git init -q && git add . && ${git} commit -qm first && git clone -q . ../clone`,
    );
    const inClone = (commands: string): Promise<string> =>
      project.shell(`cd ../clone; ${commands}`);
    await inClone("test ! -e venv; npm ci --ignore-scripts");
    assert.match(await inClone("STACK=dev node ci/up.mjs"), /^Up to date/m);
    const checks = JSON.stringify([{ command: ["false"], timeout: "5s" }]);
    await inClone(`pulumi config set --stack dev upgrade:healthChecks '${checks}'`);
    assert.match(await inClone("! STACK=dev node ci/up.mjs"), /^Unhealthy/m);
    await project.shell("pulumi up --skip-preview");
  });

  it("takes over a stack from a TypeScript program without any change", async () => {
    const manifest = readFileSync(join(project.directory, "Pulumi.yaml"), "utf8");
    const runtime = "runtime: { name: nodejs, options: { typescript: false } }";
    write("Pulumi.yaml", manifest.replace(/^runtime:.*/m, runtime));
    write("index.js", nodeProgram);
    try {
      await project.shell("pulumi stack init ported --copy-config-from dev");
      await project.shell("pulumi up --skip-preview");
    } finally {
      write("Pulumi.yaml", manifest);
      rmSync(join(project.directory, "index.js"));
    }
    write("__main__.py", project.guide("Python", "python").replace(/^pulumi\.export.*/gm, ""));
    await project.shell("pulumi up --skip-preview --expect-no-changes");
  });

  it("takes typed arguments, waits for the stack in after, and returns typed outputs", async () => {
    write("__main__.py", programWithArguments);
    await project.shell("pulumi stack init production");
    await project.shell("pulumi config set talosVersion 1.13.7 && pulumi up --skip-preview");
    const { patches, reason, ...outputs } = JSON.parse(
      await project.shell("pulumi stack output --json"),
    ) as Record<string, unknown>;
    const versions = [newTalos, newTalos, newTalos];
    assert.deepEqual(outputs, { running: newTalos, gate: "waiting", versions });
    assert.match(String(reason), /1\.13\.4|1\.13\.8/);
    assert.match(String(patches), /kube-apiserver:v/);
  });

  it("stores no secret in clear text", () => {
    const { fixture } = project;
    const stored = [
      ...["dev", "production"].map((stack) => fixture.engine.state(stack)),
      readFileSync(join(project.directory, "Pulumi.dev.yaml"), "utf8"),
    ].join("\n");
    for (const secret of [token, ...secretsOf(fixture)]) assert.ok(!stored.includes(secret));
  });

  it("is destroyed without touching the cluster", async () => {
    const before = mutationsOf(project.fixture).length;
    await project.shell("pulumi destroy --skip-preview --stack dev");
    assert.doesNotMatch(project.fixture.engine.state("dev"), /talos:Talos/);
    assert.equal(mutationsOf(project.fixture).length, before);
  });

  describeEveryCommand(() => ({
    ...project,
    writeProgram: ({ backups, recipient, lease }) => {
      const source = [
        "import pulumi_talos_upgrade as upgrade",
        'upgrade.ClusterUpgrade("cluster", settings_namespace="upgrade",',
        `  talosconfig=open("talosconfig").read(), lease={"name": "${lease}"},`,
        `  backup={"directory": "${backups}", "encryption": {"recipients": ["${recipient}"]}})`,
      ];
      write("__main__.py", source.join("\n"));
    },
  }));
});
