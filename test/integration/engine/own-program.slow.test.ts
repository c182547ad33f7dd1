import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import ts from "typescript";
import { parse } from "yaml";
import { projectRoot } from "../../../scripts/project-root";
import { codeBlock } from "../../support/code-blocks";
import { removeDirectory } from "../../support/remove-directory";
import { makeProgram, storedCluster } from "./support/engine";
import { type Fixture, mutationsOf, openFixture } from "./support/fixture";

/** Has settings of its own that are named like arguments, and creates a cluster. */
const existingProgram = `
  import * as pulumi from "@pulumi/pulumi";
  const config = new pulumi.Config();
  export const own = [config.require("talosVersion"), config.require("nodes"), config.require("region")];
  const create = async (outs) => ({ id: "created", outs });
  const { id } = new pulumi.dynamic.Resource({ create }, "secrets", {});
  // Unknown in the first preview.
  const secrets = { clientConfiguration: pulumi.secret(id.apply(() => config.requireObject("credentials"))) };
  const endpoints = [config.require("address")];
  const bootstrap = new pulumi.dynamic.Resource({ create }, "bootstrap", { secrets: id });
`;

/** More than an update makes that does not wait. */
const refusedConnections = 8;

describe("engine: the README's snippet in a program that creates its cluster", () => {
  let directory: string;
  let fixture: Fixture;
  let connections = 0;
  const endpoint = createServer((socket) => {
    if (++connections <= refusedConnections) return void socket.destroy();
    const [target = ""] = fixture.simulator.endpoints.values();
    const upstream = connect(Number(target.split(":")[1]), "127.0.0.1");
    socket.on("error", () => upstream.destroy()).pipe(upstream);
    upstream.on("error", () => socket.destroy()).pipe(socket);
  });

  const configure = (talosVersion: string): void => {
    const { contexts } = parse(fixture.simulator.talosconfig) as {
      contexts: { demo: Record<"ca" | "crt" | "key", string> };
    };
    const { ca: caCertificate, crt: clientCertificate, key: clientKey } = contexts.demo;
    fixture.engine.configure("dev", {
      talosVersion: "v1.9",
      nodes: ["first", "second"],
      region: "north",
      credentials: { caCertificate, clientCertificate, clientKey },
      address: `127.0.0.1:${(endpoint.address() as AddressInfo).port}`,
      "upgrade:talosVersion": talosVersion,
      "upgrade:kubernetesVersion": fixture.settings["kubernetesVersion"],
    });
  };

  before(async () => {
    const snippet = codeBlock(join(projectRoot(), "docs/languages.md"), "TypeScript", "typescript");
    const source = ts.transpile(existingProgram + snippet, {
      module: ts.ModuleKind.CommonJS,
      target: ts.ScriptTarget.ES2022,
    });
    directory = mkdtempSync(join(tmpdir(), "own-program-"));
    fixture = await openFixture({ engine: { program: makeProgram(directory, source) } });
    await once(endpoint.listen(0, "127.0.0.1"), "listening");
    await fixture.engine.init("dev");
  });

  after(() => {
    endpoint.close();
    fixture.close();
    removeDirectory(directory);
  });

  it("previews, waits until the new cluster responds, and records it", async () => {
    configure("1.12.0");
    await fixture.succeeds("preview");
    assert.equal(connections, 0);
    await fixture.succeeds("up");
    assert.equal(storedCluster(fixture.engine, "dev").outputs.nodes.length, 2);
    assert.deepEqual(mutationsOf(fixture), []);
  });

  it("gives advice for the settings of the upgrade, not for those of the program", async () => {
    configure("1.12.4");
    assert.match(await fixture.fails("preview"), /pulumi config set .*upgrade:allow/);
  });

  it("warns of a default in Pulumi.yaml that the stack's file drops", async () => {
    configure("1.12.4");
    appendFileSync(
      join(directory, "Pulumi.yaml"),
      "config:\n  upgrade:timeouts:\n    value: { runSeconds: 4h }\n",
    );
    writeFileSync(
      join(directory, "Pulumi.dev.yaml"),
      "config:\n  upgrade:timeouts: { nodeSeconds: 30m }\n",
    );
    assert.match(
      await fixture.fails("preview"),
      /^ +pulumi config set --path upgrade:timeouts.runSeconds 4h/m,
    );
  });
});
