import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { allCommands } from "../../../../cli/all-commands";
import { kubernetesLeases } from "../../../../provider/adapters/kubernetes/kubernetes-leases";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { projectRoot } from "../../../../scripts/project-root";
import { type Fixture, mutationsOf, openFixture, secretsOf } from "./fixture";

/** A project whose cluster runs Talos 1.13.4 on three nodes, and whose program reads the namespace `upgrade`. */
export interface OwnProject {
  readonly fixture: Fixture;
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Writes a program that sets the cluster's credentials, `backup` and `lease.name` itself. */
  readonly writeProgram: (
    values: Readonly<Record<"backups" | "recipient" | "lease", string>>,
  ) => void;
}

/** Runs every command that takes a stack, while TALOSCONFIG names another cluster. */
export function describeEveryCommand(project: () => OwnProject): void {
  describe("commands, with arguments in the program and another cluster in TALOSCONFIG", () => {
    let other: Fixture;
    const path = (name: string): string => join(project().fixture.engine.directory, name);
    const stackFile = (): string =>
      readFileSync(join(project().directory, "Pulumi.own.yaml"), "utf8");
    const backupFiles = (): readonly string[] => readdirSync(path("own-backups"));

    function backupFile(pattern: RegExp): string {
      const name = backupFiles().find((each) => pattern.test(each));
      return join(path("own-backups"), name ?? assert.fail(backupFiles().join()));
    }

    function run(file: string, words: readonly string[]) {
      const { directory: cwd, environment } = project();
      const env = { ...environment, TALOSCONFIG: other.simulator.talosconfigPath };
      return execa(file, words, { cwd, env, all: true, reject: false, stdin: "ignore" });
    }

    async function pulumi(line: string): Promise<void> {
      const { exitCode, all } = await run("pulumi", line.split(" "));
      assert.equal(exitCode, 0, all);
    }

    async function cli(words: readonly string[], expected = 0): Promise<string> {
      const program = join(projectRoot(), "dist/cli/pulumi-talos-upgrade.js");
      const { exitCode, all } = await run("node", [program, ...words]);
      assert.equal(exitCode, expected, all);
      for (const secret of secretsOf(project().fixture)) assert.ok(!all.includes(secret));
      assert.ok(!all.includes("1.12.3"), all);
      assert.deepEqual([await readLease(other), mutationsOf(other)], ["", []]);
      return all;
    }

    /** Empty if the cluster has no such Lease. */
    async function readLease({ simulator }: Fixture): Promise<string> {
      const leases = kubernetesLeases(simulator.kubeconfig, { clock: systemClock });
      const names = ["own-lease", "pulumi-talos-upgrade"];
      const found = await Promise.all(
        names.map((name) => leases.read({ namespace: "kube-system", name })),
      );
      return found.map((lease) => (lease ? JSON.stringify(lease) : "")).join("");
    }

    before(async () => {
      other = await openFixture({ sim: { seed: 2, workers: 0, talosVersion: "1.12.3" } });
      const age = await import("age-encryption");
      const identity = await age.generateX25519Identity();
      writeFileSync(path("identity"), identity, { mode: 0o600 });
      const recipient = await age.identityToRecipient(identity);
      project().writeProgram({ backups: path("own-backups"), recipient, lease: "own-lease" });
      await pulumi("stack init own");
      await pulumi(
        "config set-all --plaintext upgrade:talosVersion=1.13.4 --plaintext upgrade:kubernetesVersion=1.34.1",
      );
    });

    after(() => {
      other.close();
    });

    it("do nothing that depends on the program before its first update", async () => {
      assert.match(await cli(["pause"], 1), /COMMAND_LINE_WRONG/);
      await pulumi("up --yes --skip-preview");
    });

    const snapshot = (): string[] => [
      backupFile(/\.snapshot\.age$/),
      "--identity",
      path("identity"),
    ];

    /** Each continues where the previous one ended. */
    const checks: Readonly<Record<string, () => Promise<void>>> = {
      init: async () => {
        const before = stackFile();
        await cli(["init"]);
        assert.equal(stackFile(), before);
      },
      pause: async () => {
        await cli(["pause", "--reason=INC-4711"]);
        assert.match(await readLease(project().fixture), /own-lease.*INC-4711/);
      },
      status: async () => {
        assert.match(await cli(["status", "--stack=own"]), /INC-4711/);
      },
      resume: async () => {
        await cli(["resume", "--stack=own"]);
        assert.doesNotMatch(await readLease(project().fixture), /INC-4711/);
      },
      stop: async () => {
        assert.match(await cli(["stop"]), /own-lease/);
      },
      unlock: async () => {
        assert.match(await cli(["unlock", "--yes"]), /own-lease/);
      },
      backup: async () => {
        await cli(["backup"]);
        assert.match(readFileSync(backupFile(/\.snapshot/), "latin1"), /^age-encryption/);
        assert.deepEqual(
          backupFiles().filter((name) => /\.(?:snapshot|yaml)$/.test(name)),
          [],
        );
        assert.ok(!existsSync(join(project().directory, "talos-backups")));
      },
      "list-backups": async () => {
        assert.match(await cli(["list-backups", "--json"]), /own-backups.*snapshot\.age/);
      },
      "verify-backup": async () => {
        await cli(["verify-backup", "--stack=own", "--level=read", ...snapshot()]);
      },
      "read-backup": async () => {
        await cli(["read-backup", "--stack=own", "--output", path("read"), ...snapshot()]);
        assert.ok(existsSync(path("read")));
      },
      "restore-help": async () => {
        const script = await cli(["restore-help", ...snapshot()]);
        assert.match(script, /"stack": "own"/);
        assert.ok(!script.includes(other.simulator.talosconfigPath), script);
      },
      "export-talosconfig": async () => {
        await cli(["export-talosconfig", "--output", path("exported")]);
        const exported = readFileSync(path("exported"), "utf8");
        assert.ok(secretsOf(project().fixture).some((secret) => exported.includes(secret)));
      },
      report: async () => {
        assert.match(await cli(["report"], 1), /own-backups/);
      },
      versions: async () => {
        await cli(["versions", "--offline", "--write=patch"]);
        assert.match(stackFile(), /talosVersion: "?1\.13\.\d\d/);
      },
      plan: async () => {
        await pulumi("config set upgrade:talosVersion 1.13.6");
        assert.match(await cli(["plan", "--json"], 2), /"from":"1\.13\.4","to":"1\.13\.6"/);
      },
      rehearse: async () => {
        assert.match(
          await cli(["rehearse", "--runs=1", "--json"]),
          /"order":.*demo-control-plane-3/,
        );
      },
    };

    it("are all listed here", () => {
      const names = allCommands.filter(({ flags }) => "stack" in flags).map(({ name }) => name);
      assert.deepEqual(Object.keys(checks).toSorted(), names.toSorted());
    });

    for (const [name, check] of Object.entries(checks)) it(`${name} acts as the stack`, check);

    for (const line of ["pause", "backup", "versions --offline --write=patch"])
      it(`${line} refuses the credentials of the other cluster for this stack`, async () => {
        const before = [stackFile(), backupFiles()];
        const access = ["--stack=own", "--talosconfig", other.simulator.talosconfigPath];
        assert.match(await cli([...line.split(" "), ...access], 1), /CLUSTER_CHANGED/);
        assert.deepEqual([stackFile(), backupFiles()], before);
      });
  });
}
