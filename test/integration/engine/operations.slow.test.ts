import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { armFault } from "../../../simulator/cluster/faults";
import { findTalosctl } from "../../../scripts/find-tools";
import { commandsOf, readPage } from "../../support/manual";
import { tempDirectory } from "../../support/temp-directory";
import { rawRequests } from "../contract/kubernetes-under-test";
import type { RawRequest } from "../contract/kubernetes-under-test";
import { clusterIn, type CommandOutcome, type StartedCommand, succeed } from "./support/engine";
import { openFixture, runningOn, type Fixture, whenLogged } from "./support/fixture";
import {
  assertNothingLeft,
  endLanguageHostsOf,
  requireProcesses,
  signalProvider,
  whenProviderExits,
} from "./support/traces";

const ourProgram = resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js");

/** Documented commands that are not run here: where they are tested, or what they mean. */
const elsewhere: Readonly<Record<string, string>> = {
  "talosctl rollback -n <address>": "test/simulation/cases/overrides.test.ts",
  "talosctl upgrade": "test/e2e/real/disturbances.test.ts",
  "talosctl apply-config -n 10.5.0.2 --mode=staged --file controlplane-1.yaml":
    "test/integration/engine/recovery.slow.test.ts",
  "pulumi preview --diff": "test/integration/plugin/guided-project.ts",
  "kubectl uncordon": "test/simulation/bad-changes/containment.test.ts",
  "kubectl rollout restart": "test/e2e/real/surge.test.ts",
  "kubectl describe node": "test/integration/contract/kubernetes-suite.ts",
  "npm run update-package -- <checkout, tarball or git+URL>":
    "test/integration/package/pack.slow.test.ts",
  "pulumi stack output": "test/integration/engine/support/engine.ts",
};

const pages = ["docs/troubleshooting.md", "docs/recipes.md"];
const documented = commandsOf(pages.map(readPage).join("\n"));

describe(`engine: the commands in ${pages.join(" and ")}`, () => {
  let fixture: Fixture;
  const typed = new Set<string>();
  const cwd = tempDirectory();

  /** Returns the command. It must be documented verbatim. */
  const type = (command: string): string => {
    assert.ok(documented.includes(command), `not in ${pages.join(" or ")}: ${command}`);
    typed.add(command);
    return command;
  };
  const startPulumi = (command: string): StartedCommand => {
    const [, name = "", ...rest] = type(command).split(" ");
    // Tests cannot respond to a prompt.
    const noPrompt = name === "preview" ? ["--json"] : ["--yes", "--skip-preview"];
    return fixture.engine.start("dev", name, ...rest, ...noPrompt);
  };
  const pulumi = (command: string): Promise<CommandOutcome> => startPulumi(command).ended;
  const kubectl = async (command: string): Promise<void> => {
    const request = asKubectl(type(command).replace("node w-3", "node demo-worker-2"));
    const { code, body } = await rawRequests(fixture.simulator.kubeconfig).send(request);
    assert.equal(code, 200, JSON.stringify(body));
  };
  const ours = async (command: string, ...more: readonly string[]) => {
    const line = type(command).replace("--stack production", "--talosconfig <file>");
    const [, , , ...argv] = line.match(/"[^"]*"|\S+/g) ?? [];
    const access = argv.map((word) =>
      word === "<file>" ? fixture.simulator.talosconfigPath : word.replaceAll('"', ""),
    );
    const options = { reject: false, cwd, env: fixture.environment };
    return execa("node", [ourProgram, ...access, ...more], options);
  };
  const requestUpgrade = (leaseSeconds: number): void => {
    const request = { talosVersion: "1.13.0", lease: { durationSeconds: leaseSeconds } };
    fixture.configure({ ...request, upgradeType: "os" });
  };

  before(async function () {
    requireProcesses(this);
    const environment = { PULUMI_TALOS_UPGRADE_PACE: "0.05" };
    fixture = await openFixture({ sim: { workers: 2 }, engine: { environment } });
    await fixture.openStack("dev");
    // With a short lease the run sees sooner that it should stop.
    requestUpgrade(15);
  });

  after(() => {
    endLanguageHostsOf(fixture);
    fixture.close();
  });

  it("save the cluster for a bug report, without its names", async () => {
    const { exitCode, stdout, stderr } = await ours(
      "npx --no-install pulumi-talos-upgrade rehearse --save cluster.json --anonymous",
      ...["--talosconfig", fixture.simulator.talosconfigPath, "--runs", "1"],
      ...["--upgrade-type", "os", "--talos", "1.13.0", "--allow", "control-plane-downtime"],
    );
    assert.notEqual(exitCode, 1, stdout + stderr);
    const saved = readFileSync(join(cwd, "cluster.json"), "utf8");
    assert.match(saved, /1\.12\.0/);
    assert.doesNotMatch(saved, /demo-worker/);
  });

  it("lock a node and unlock it", async () => {
    await kubectl(
      'kubectl annotate node w-3 talos-upgrade.pulumi.com/locked="disk is being replaced"',
    );
    const { stdout } = succeed(await pulumi("pulumi preview"));
    const { newState } = clusterIn(JSON.parse(stdout) as Parameters<typeof clusterIn>[0]);
    const plan = (newState?.inputs?.["plan"] as readonly string[]).join("\n");
    assert.match(plan, /\[demo-worker-2 \S+\] locked: disk is being replaced/);
    assert.match(plan, /\[demo-worker-1 \S+\] Talos 1\.12\.0 → 1\.13\.0/);
    await kubectl("kubectl annotate node w-3 talos-upgrade.pulumi.com/locked-");
  });

  it("stop a run, which finishes the current node and starts no other", async () => {
    const node = "demo-worker-1";
    // The node stays down until the command has reached the run.
    const letBoot = armFault(fixture.simulator.sim, { kind: "node-stays-down", node });
    const up = startPulumi("pulumi up");
    const stopping = up.waitForOutput(/Stopping: /);
    await whenLogged(fixture, (entry) => entry.node === node && entry.action === "down");
    assert.equal(
      (await ours("npx --no-install pulumi-talos-upgrade stop --talosconfig <file>")).exitCode,
      0,
    );
    await stopping;
    letBoot();
    assert.match((await up.ended).output, /Code: RUN_STOPPED/);
    assert.deepEqual(talosOn(fixture), ["1.13.0", "1.13.0", "1.12.0"]);
  });

  it("pause upgrades, so that pulumi up changes nothing and says why", async () => {
    const pause =
      'npx --no-install pulumi-talos-upgrade pause --stack production --reason "checkout errors"';
    assert.equal((await ours(pause)).exitCode, 0);
    assert.match(succeed(await pulumi("pulumi up")).output, /checkout errors/);
    assert.deepEqual(talosOn(fixture), ["1.13.0", "1.13.0", "1.12.0"]);
    assert.equal(
      (await ours("npx --no-install pulumi-talos-upgrade resume --stack production")).exitCode,
      0,
    );
  });

  it("inspect and release the Lease of a run whose machine died", async () => {
    // Longer than this test, so the Lease never expires.
    requestUpgrade(600);
    const up = startPulumi("pulumi up");
    await whenLogged(
      fixture,
      ({ node, action }) => node === "demo-worker-2" && action === "cordon",
    );
    up.signal("SIGKILL");
    signalProvider(fixture, "SIGKILL");
    await Promise.all([up.ended, whenProviderExits(fixture)]);
    const status = await ours(
      "npx --no-install pulumi-talos-upgrade status",
      "--talosconfig",
      fixture.simulator.talosconfigPath,
    );
    assert.equal(status.exitCode, 0, status.stderr);
    assert.match(status.stdout, /demo-worker-2/);
    const unconfirmed = await ours(
      "npx --no-install pulumi-talos-upgrade unlock --talosconfig <file>",
    );
    assert.match(unconfirmed.stdout, /kube-system\/pulumi-talos-upgrade/);
    assert.equal(unconfirmed.exitCode, 1);
    assert.equal(
      (await ours("npx --no-install pulumi-talos-upgrade unlock --talosconfig <file>", "--yes"))
        .exitCode,
      0,
    );
    const locked = await pulumi("pulumi up");
    assert.match(locked.output, /the stack is currently locked by 1 lock/);
    type("pulumi cancel --yes");
    await fixture.engine.cancel("dev");
  });

  it("resume the run, and remove the cluster from the stack", async () => {
    succeed(await pulumi("pulumi up"));
    assert.deepEqual(talosOn(fixture), ["1.13.0", "1.13.0", "1.13.0"]);
    await assertNothingLeft(fixture);
    succeed(await pulumi("pulumi refresh --yes --clear-pending-creates"));
    const { output } = succeed(await pulumi("pulumi destroy"));
    assert.match(output, /The cluster is not changed/);
    await kubectl("kubectl -n kube-system delete lease pulumi-talos-upgrade");
  });

  it("remove it from the state even if the package cannot be loaded", async () => {
    succeed(await pulumi("pulumi up"));
    const [, ...show] = type("pulumi stack --show-urns").split(" ");
    const { stdout } = succeed(await fixture.engine.runPlain("dev", ...show));
    const urn = /urn:\S+talos:Talos::\S+/.exec(stdout)?.[0] ?? assert.fail(stdout);
    const [, ...forget] = type("pulumi state delete '<urn>'").replace("'<urn>'", urn).split(" ");
    succeed(await fixture.engine.runPlain("dev", ...forget, "--yes"));
    assert.ok(!fixture.engine.state("dev").includes("/talos:Talos"));
  });

  it("list the hops and the images for an air-gapped cluster", async () => {
    const { stdout } = await ours(
      "npx --no-install pulumi-talos-upgrade path --from 1.12.4/1.34.1 --to 1.14.8/1.35.8",
    );
    assert.match(stdout, /Talos 1\.12\.4 → 1\.13\./);
    for (const command of ["talosctl image k8s-bundle", "talosctl image default"]) {
      const [, ...words] = type(command).split(" ");
      assert.match((await execa(await findTalosctl("1.13.0"), words)).stdout, /\/etcd:/);
    }
  });

  it("are all run above or tested elsewhere", () => {
    assert.deepEqual([...documented].toSorted(), [...typed, ...Object.keys(elsewhere)].toSorted());
    for (const [command, file] of Object.entries(elsewhere)) {
      const text = readPage(file);
      const [, word = ""] = command.split(" ");
      assert.ok(text.includes(word), `${file} does not test ${command}`);
    }
  });
});

function talosOn(fixture: Fixture): readonly (string | undefined)[] {
  return runningOn(fixture).map((line) => line.split(" ")[1]);
}

/**
 * The API request behind a kubectl command, because not every machine has kubectl. Throws for commands that the
 * documents do not use.
 */
function asKubectl(command: string): RawRequest {
  const annotate = /^kubectl annotate node (\S+) ([^\s=]+?)(?:-|="([^"]*)")$/.exec(command);
  if (annotate !== null) {
    const [, node = "", key = "", value = null] = annotate;
    return {
      method: "PATCH",
      path: `/api/v1/nodes/${node}`,
      contentType: "application/merge-patch+json",
      body: { metadata: { annotations: { [key]: value } } },
    };
  }
  const deletion = /^kubectl -n (\S+) delete lease (\S+)$/.exec(command);
  if (deletion !== null) {
    const [, namespace = "", name = ""] = deletion;
    const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
    return { method: "DELETE", path: `${leases}/${name}` };
  }
  throw new Error(`Unsupported kubectl command: ${command}`);
}
