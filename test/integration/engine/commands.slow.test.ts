import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { tempDirectory } from "../../support/temp-directory";
import { makeProgram } from "./support/engine";
import { describeEveryCommand, type OwnProject } from "./support/every-command";
import { type Fixture, openFixture } from "./support/fixture";

interface Talosconfig {
  readonly contexts: { readonly demo: object };
}

describe("engine: a TypeScript program", () => {
  let fixture: Fixture;
  let directory: string;

  before(async () => {
    directory = makeProgram(tempDirectory(), "");
    rmSync(join(directory, "index.js"));
    writeFileSync(join(directory, "package.json"), '{ "main": "index.ts" }');
    writeFileSync(join(directory, "Pulumi.yaml"), "name: other\nruntime: nodejs\n");
    fixture = await openFixture({
      sim: { talosVersion: "1.13.4", controlPlanes: 3, workers: 0 },
      engine: { program: directory, environment: { PULUMI_NODEJS_TRANSPILE_ONLY: "true" } },
    });
  });

  after(() => {
    fixture.close();
  });

  const writeProgram: OwnProject["writeProgram"] = ({ backups, recipient, lease }) => {
    const { contexts } = parse(fixture.simulator.talosconfig) as Talosconfig;
    const source = `
      import { stackSettings } from "pulumi-talos-upgrade";
      import { ClusterUpgrade } from "pulumi-talos-upgrade/components";
      const { ca, crt, key, endpoints } = ${JSON.stringify(contexts.demo)};
      new ClusterUpgrade("cluster", {
        ...stackSettings({ namespace: "upgrade" }),
        clientConfiguration: { caCertificate: ca, clientCertificate: crt, clientKey: key },
        endpoints,
        backup: { directory: "${backups}", encryption: { recipients: ["${recipient}"] } },
        lease: { name: "${lease}" },
      });`;
    writeFileSync(join(directory, "index.ts"), source);
  };

  describeEveryCommand(() => ({
    fixture,
    directory,
    environment: fixture.engine.environment,
    writeProgram,
  }));
});
