import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { removeDirectory } from "../../support/remove-directory";
import { makeProgram, succeed } from "./support/engine";
import { type Fixture, mutationsOf, openFixture } from "./support/fixture";

/** Secrets from a setting of the resource, from another setting, and from the program. None looks like one. */
const secrets = { argument: "swordfish", directory: "cellar-7391", program: "correct-horse-22" };

const source = `
const pulumi = require("@pulumi/pulumi");
const { stackSettings, TalosClusterVersion } = require("pulumi-talos-upgrade");
const { hooks, backup, ...settings } = stackSettings();
const cellar = new pulumi.Config("site").requireSecret("cellar");
const script = pulumi.interpolate\`echo "refused \${pulumi.secret("${secrets.program}")}"; exit 1\`;
new TalosClusterVersion("cluster", {
  ...settings,
  backup: { directory: pulumi.interpolate\`\${backup.directory}/\${cellar}\` },
  hooks: { beforeNode: hooks.beforeNode, afterRun: hooks.afterRun, afterNode: [{ command: ["sh", "-c", script] }] },
});
`;

describe("engine: the settings of a stack", () => {
  const directory = mkdtempSync(join(tmpdir(), "settings-"));
  const bodies: string[] = [];
  const server = createServer((request, response) => {
    void readText(request).then((body) => response.end(String(bodies.push(body))));
  });
  let fixture: Fixture;

  const configure = (more: Readonly<Record<string, unknown>> = {}): void => {
    const webhook = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const command = [
      "sh",
      "-c",
      'echo "login failed for $0"; printf %s "$0" | od -An -tx1; exit 3',
    ];
    const hooks = { beforeNode: [{ command }], afterRun: [{ webhook }] };
    fixture.configure({ talosVersion: "1.13.0", hooks, ...more });
  };

  before(async () => {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    fixture = await openFixture({ engine: { program: makeProgram(directory, source) } });
    await fixture.openStack("dev");
    await fixture.engine.setSecret("dev", "site:cellar", secrets.directory);
  });

  after(() => {
    server.close();
    fixture.close();
    removeDirectory(directory);
  });

  it("stop an upgrade if after has another project's prefix", async () => {
    configure({ "clusters:after": { stacks: ["canary"], soak: "7d" } });
    assert.match(await fixture.fails("up"), /clusters:after[^]*SETTING_NOT_READ/);
    assert.match(bodies.join(), /SETTING_NOT_READ/);
    // The Lease remembers that the webhook has heard of the refusal.
    const changed = mutationsOf(fixture).map(({ detail }) => detail);
    assert.deepEqual(changed, ["Lease kube-system/pulumi-talos-upgrade"]);
  });

  it("are neither stored nor sent if they are secret, even if a hook prints them", async () => {
    const { engine, simulator } = fixture;
    configure();
    const path = "hooks.beforeNode[0].command[3]";
    succeed(await engine.run("dev", "config", "set", "--secret", "--path", path, secrets.argument));
    const output = await fixture.fails("up");
    assert.match(output, /login failed for[^]*pulumi up --stack dev[^]*HOOK_FAILED/);
    assert.match(output, /refused \[(?:redacted|secret)\]/);
    assert.match(bodies.join(), /--stack dev/);
    const afterUp = engine.state("dev");
    await fixture.succeeds("refresh");

    const backups = join(engine.directory, "backups", secrets.directory);
    const files = readdirSync(backups).filter((file) => /\.(?:log|json)$/.test(file));
    const { kubernetes } = simulator.sim;
    const stored = {
      ...Object.fromEntries(files.map((file) => [file, readFileSync(join(backups, file), "utf8")])),
      "the state": afterUp,
      "the refreshed state": engine.state("dev"),
      "the cluster": JSON.stringify(
        ["Lease", "Node", "Event"].map((kind) => kubernetes.list(kind)),
      ),
      "the webhook": bodies.join(),
    };
    const inHex = Buffer.from(secrets.argument)
      .toString("hex")
      .replace(/..(?!$)/g, "$& ");
    const leaks = Object.entries(stored).flatMap(([location, text]) =>
      [...Object.values(secrets), inHex].flatMap((secret) =>
        text.includes(secret) ? `${secret} in ${location}` : [],
      ),
    );
    assert.deepEqual(leaks, []);
    assert.ok(Object.values(secrets).every((secret) => !output.includes(secret)));
  });
});
