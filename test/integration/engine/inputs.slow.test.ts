import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { projectRoot } from "../../../scripts/project-root";
import { findTalosctl } from "../../../scripts/find-tools";
import { removeDirectory } from "../../support/remove-directory";
import { mutationsOf, openFixture, secretsOf, type Fixture } from "./support/fixture";
import { clusterIn, makeProgram, storedCluster } from "./support/engine";

const hour = 3_600_000;

describe("engine: bad configuration", function () {
  let fixture: Fixture;

  before(async () => {
    fixture = await openFixture();
    await fixture.openStack("dev");
  });

  after(() => {
    assert.deepEqual(mutationsOf(fixture), []);
    fixture.close();
  });

  const refuses = (title: string, settings: () => Settings, ...messages: readonly RegExp[]) => {
    it(title, async () => {
      fixture.configure({ ...settings() });
      const output = await fixture.fails("preview");
      for (const message of messages) assert.match(output, message);
    });
  };

  // The specs of provider/inputs check each message. This checks that all of them reach the terminal together.
  refuses(
    "reports every invalid setting at once",
    () => ({
      talosVersion: "1.13",
      kubernetesVersion: "1.35.1+abc",
      talosVersoin: "1.13.0",
      talosconfigPath: fixture.simulator.talosconfigPath,
      workers: { parallel: 0, paralel: 2 },
      allow: ["downtime"],
    }),
    /talosVersion.*"1\.13" names a minor release line.*"1\.13\.[1-9]\d*"/,
    /kubernetesVersion.*"1\.35\.1\+abc" has a build suffix.*write "1\.35\.1"/,
    /talosVersoin.*did you mean "talosVersion"\?/,
    /talosconfig.*cannot be used with talosconfigPath/,
    /workers\.parallel.*must be a positive integer/,
    /workers\.paralel.*did you mean "parallel"\?/,
    /allow\[0\] is not a hazard.*control-plane-downtime/,
  );
  refuses(
    "refuses a version below the running one",
    () => ({ talosVersion: "1.11.0" }),
    /talosVersion.*1\.12\.0.*TALOS_DOWNGRADE/s,
  );
  refuses(
    "refuses hazards that are not allowed, and prints the complete allow list",
    () => ({ talosVersion: "1.14.0", allow: [] }),
    /etcd-minor-crossing: .*config set allow '\["control-plane-downtime","etcd-minor-crossing@1\.14\.0"/s,
  );

  it("refuses a talosconfig that expired, without printing it", async () => {
    const now = Date.now();
    const expired = await fixture.simulator.sign({
      validity: { notBefore: new Date(now - 2 * hour), notAfter: new Date(now - hour) },
    });
    fixture.configure();
    await fixture.engine.setSecret("dev", "talosconfig", expired);
    const output = await fixture.fails("preview");
    assert.match(output, /the certificate in crt expired on/);
    for (const secret of [...secretsOf(fixture), /key: (\S+)/.exec(expired)?.[1] ?? ""]) {
      assert.ok(!output.includes(secret), "a secret was printed");
    }
  });
});

type Settings = Readonly<Record<string, unknown>>;

/** A version that is known only after another resource has been created. */
const source = `
const pulumi = require("@pulumi/pulumi");
const { TalosClusterVersion } = require("pulumi-talos-upgrade");
const later = { create: async (inputs) => ({ id: "later", outs: { value: inputs.request } }) };
class Later extends pulumi.dynamic.Resource {
  constructor(name, request) { super(later, name, { request, value: undefined }); }
}
const config = new pulumi.Config();
const cluster = new TalosClusterVersion("cluster", {
  talosVersion: new Later("later", config.require("talosVersion")).value,
  kubernetesVersion: config.require("kubernetesVersion"),
  talosconfig: config.requireSecret("talosconfig"),
  backup: config.requireObject("backup"),
});
exports.plan = cluster.plan;
exports.talosVersion = cluster.talosVersion;
`;

describe("engine: inputs that are not known in a preview", function () {
  let fixture: Fixture;

  before(async () => {
    const dir = join(projectRoot(), "scratch", "engine", randomBytes(6).toString("hex"));
    const program = makeProgram(join(dir, "program"), source);
    fixture = await openFixture({ engine: { directory: dir, program } });
    await fixture.openStack("dev");
  });

  after(() => {
    assert.deepEqual(mutationsOf(fixture), []);
    fixture.close();
  });

  it("leave the plan unknown without failing", async () => {
    const { newState } = clusterIn(await fixture.engine.preview("dev"));
    assert.notEqual(newState?.inputs?.["plan"], undefined);
    assert.ok(!Array.isArray(newState?.inputs?.["plan"]));
  });

  it("do not hide validation errors of known inputs", async () => {
    fixture.configure({ kubernetesVersion: "1.34" });
    const output = await fixture.fails("preview");
    assert.match(output, /kubernetesVersion.*names a minor release line/);
    fixture.configure();
  });

  it("are resolved by up, also in a user's own program", async () => {
    await fixture.succeeds("up --yes");
    const outputs = await fixture.engine.outputs("dev");
    assert.deepEqual(outputs, { plan: [], talosVersion: "1.12.0" });
  });
});

describe("engine: a setting that was set with --secret", function () {
  let fixture: Fixture;

  before(async () => {
    fixture = await openFixture({ sim: { controlPlanes: 1, workers: 1 } });
    await fixture.openStack("dev");
  });

  after(() => {
    fixture.close();
  });

  it("stays secret in the resource's inputs, even if it is a list", async () => {
    await fixture.engine.setSecret("dev", "nodes", JSON.stringify(["demo-worker-1"]));
    const { newState } = clusterIn(await fixture.engine.preview("dev"));
    assert.equal(newState?.inputs?.["nodes"], "[secret]");
    assert.equal(newState.inputs["talosVersion"], "1.12.0");
  });
});

describe("engine: a run of a large cluster that fails early", () => {
  const dir = mkdtempSync(join(tmpdir(), "large-failure-"));
  const talosctl = join(dir, "talosctl");

  before(async () => {
    const real = await findTalosctl("1.13.0");
    const refuse = `case "$*" in *"etcd snapshot"*) echo "no snapshot today" >&2; exit 1;; esac`;
    writeFileSync(talosctl, `#!/bin/sh\n${refuse}\nexec "${real}" "$@"\n`, { mode: 0o755 });
  });

  after(() => {
    removeDirectory(dir);
  });

  it("exits and stores the partial state, with 500 workers", async () => {
    const workers = 500;
    const environment = { PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl };
    const fixture = await openFixture({ sim: { workers }, engine: { environment } });
    try {
      await fixture.openStack("dev");
      const request = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
      fixture.configure(request);
      const output = await fixture.fails("up");
      assert.match(output, /no snapshot today/);
      const { initErrors, outputs } = storedCluster(fixture.engine, "dev");
      assert.match(initErrors?.join() ?? "", /no snapshot today/);
      assert.ok(outputs.nodes.length > 50, String(outputs.nodes.length));
      assert.ok(outputs.plan.length > 0);
      await fixture.succeeds("refresh --yes");
      assert.equal(storedCluster(fixture.engine, "dev").outputs.nodes.length, workers + 1);
    } finally {
      fixture.close();
    }
  });
});
