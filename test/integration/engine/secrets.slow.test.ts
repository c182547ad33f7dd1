import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { startSimulator, type Simulator } from "../../../simulator/start-simulator";
import { projectRoot } from "../../../scripts/project-root";
import { makeProgram, succeed } from "./support/engine";
import { openStage, secretsOf, type Stage } from "./support/stage";

/**
 * The program gets secrets in every way except from the stack's settings. Pulumi removes those from its output,
 * which would hide a leak.
 */
const source = `
const { readFileSync } = require("node:fs");
const pulumi = require("@pulumi/pulumi");
const { TalosClusterVersion } = require("pulumi-talos-upgrade");
const { ClusterUpgrade } = require("pulumi-talos-upgrade/components");
const { name, way, all } = JSON.parse(readFileSync(__dirname + "/given.json", "utf8"));
const vault = { create: async (inputs) => ({ id: "vault", outs: inputs }), diff: async () => ({ changes: false }) };
class Vault extends pulumi.dynamic.Resource {
  constructor(content) { super(vault, "vault", { content: pulumi.secret(content) }); }
}
const ways = {
  program: () => pulumi.secret(all[name]),
  resource: () => new Vault(all[name]).content,
  stack: () => new pulumi.StackReference("organization/other/source").requireOutput("all").apply((given) => given[name]),
  // Not marked as secret: the resource itself must keep it.
  plain: () => pulumi.output(all[name]),
};
if (pulumi.getStack() === "source") {
  exports.all = pulumi.secret(all);
  exports.talosconfig = pulumi.secret(all["a talosconfig with a broken line"].talosconfig);
} else {
  const given = ways[way]();
  const args = Object.fromEntries(Object.keys(all[name]).map((key) => [key, given.apply((values) => values[key])]));
  const Kind = "clusterStack" in args ? ClusterUpgrade : TalosClusterVersion;
  new Kind("cluster", args);
}
`;

type Arguments = Readonly<Record<string, unknown>>;

/** A mistake in an argument with secrets, and our error for it. */
interface Case {
  readonly args: Arguments;
  readonly says: readonly RegExp[];
}

// Part of every secret that the test makes up.
const marker = "quiet-5f1d";
/** Separate, because secrets of the environment are removed from all output, which would hide a leak. */
const awsKey = "quiet-aws-5f1d";

/** A program that prints its arguments. */
const printing = ["sh", "-c", "echo refused: $0 >&2; exit 1", `--token=${marker}`];

/** A user's own store that prints what it is given. */
const storeSource = `
const load = (name) => require(${JSON.stringify(join(projectRoot(), "dist"))} + name);
const ports = { files: load("/provider/adapters/system/files").systemFiles, clock: load("/provider/adapters/system/clock").systemClock };
exports.openStore = ({ token, directory }) => {
  if (directory === undefined) throw new Error("cannot log in with " + token);
  const place = "https://anna:" + token + "@vault";
  const placeOf = (name) => "https://vault/" + name + "?token=" + token;
  return { ...load("/provider/backup/stores/folder-store").folderStore({ directory }, ports), place, placeOf };
};
`;

describe("engine: secrets that a program passes", function () {
  let stage: Stage;
  let other: Simulator;
  let server: Server;
  let url: string;
  let refused: Readonly<Record<string, Case>>;
  let runs: Readonly<Record<string, Case>>;

  before(async () => {
    const folder = join(projectRoot(), "scratch", "engine", randomBytes(6).toString("hex"));
    const program = makeProgram(join(folder, "program"), source);
    writeFileSync(join(program, "store.js"), storeSource);
    // With credentials in the environment the AWS SDK does not look for others.
    const environment = { AWS_ACCESS_KEY_ID: "anna", AWS_SECRET_ACCESS_KEY: awsKey };
    const engine = { folder, program, environment };
    stage = await openStage({ engine, checker: { controlPlaneMayStop: true } });
    const sim = { controlPlanes: 1, workers: 1, workloads: [], seed: 2 };
    other = await startSimulator({ sim, directory: join(folder, "other") });
    // Refuses everything, and quotes the request.
    server = createServer((request, response) => {
      response.statusCode = 403;
      response.end(`${request.url ?? ""} ${JSON.stringify(request.headers)}`);
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    url = `127.0.0.1:${String((server.address() as AddressInfo).port)}`;
    refused = await makeRefused();
    runs = makeRuns();
    await stage.engine.init("dev");
    await stage.engine.init("source");
    give("", "program");
    succeed(await stage.engine.run("source", "up", "--yes", "--skip-preview"));
    give("good", "program");
    succeed(await stage.engine.run("dev", "up", "--yes", "--skip-preview"));
  });

  after(() => {
    server.close();
    other.stop();
    stage.close();
  });

  const give = (name: string, way: string): void => {
    const cases = Object.entries({ ...refused, ...runs });
    const all = Object.fromEntries(cases.map(([each, { args }]) => [each, args]));
    const file = join(stage.engine.folder, "program", "given.json");
    writeFileSync(file, JSON.stringify({ name, way, all }));
  };

  /** Runs a command of the engine, and returns everything that could be read afterwards. */
  const tell = async (...argv: readonly string[]) => {
    const events = join(stage.engine.folder, "events.json");
    const ended = await stage.engine.run("dev", ...argv, "--event-log", events);
    // With --debug Pulumi itself prints everything that the program passes to it.
    const lines = readFileSync(events, "utf8").split("\n");
    const seen = lines.filter((line) => !line.includes('"severity":"debug"'));
    return { ...ended, told: [ended.output, ...seen].join("\n") };
  };

  const holdsSecret = (text: string): boolean =>
    [...secretsOf(stage), ...secretsOf({ simulator: other }), marker, awsKey].some((secret) =>
      text.includes(secret),
    );

  async function makeRefused(): Promise<Record<string, Case>> {
    const { talosconfig, kubeconfig, sign } = stage.simulator;
    const good = { ...stage.settings, talosconfig };
    const behind = { ...good, talosVersion: "1.13.0" };
    const { ca, crt, key } = onlyContext(talosconfig);
    const clientConfiguration = { caCertificate: ca, clientCertificate: crt, clientKey: key };
    const signed = (request: Parameters<typeof sign>[0]) => sign(request);
    const ended = { notBefore: new Date(Date.now() - 2e7), notAfter: new Date(Date.now() - 1e7) };
    const kubeconfigWith = (change: object): string =>
      stringify({ ...(parse(kubeconfig) as object), ...change });
    const userWith = (user: object): string => {
      const { users } = parse(kubeconfig) as { users: { name: string }[] };
      return kubeconfigWith({ users: users.map(({ name }) => ({ name, user })) });
    };
    return {
      "arguments that are all wrong": {
        args: {
          ...stage.settings,
          talosconfig: parse(talosconfig) as object,
          talosconfigPath: talosconfig,
          clientConfiguration,
          talosconifg: talosconfig,
          kubeConfig: { token: marker },
          schematic: { customization: { extraKernelArg: [`jointoken=${marker}`], meta: marker } },
          installerImage: `https://anna:${marker}@registry.example.org/installer`,
          factory: `anna:${marker}@factory.example.org`,
          backup: {
            stores: [{ kind: "s3", bucket: "etcd", endpoint: `https://anna:${marker}@s3` }],
            encryption: { recipients: [`AGE-SECRET-KEY-${marker}`], passphrasePath: marker },
          },
          healthChecks: [
            { prometheus: { url: `anna:${marker}@prometheus`, query: "up", expect: "empty" } },
            { command: printing, timeout: "soon" },
          ],
          hooks: {
            beforeRun: [
              { webhook: `hooks.example.org/${marker}` },
              { command: printing.join(" ") },
            ],
            afterRun: `https://hooks.example.org/${marker}`,
          },
          silences: { alertmanager: `anna:${marker}@alerts`, matchers: ["a=b"] },
        },
        says: [
          /talosconfig must be text/,
          /talosconfig cannot be used with talosconfigPath/,
          /talosconfigPath is the content of a file/,
          /clientConfiguration cannot be used with talosconfig/,
          /talosconifg is no argument/,
          /kubeConfig is no argument/,
          /schematic .*extraKernelArg/,
          /installerImage is a registry path/,
          /factory must be only the host/,
          /backup\.stores\[0\]\.endpoint has credentials/,
          /backup\.encryption\.recipients\[0\] is not an age recipient/,
          /healthChecks\[0\]\.prometheus\.url must/,
          /healthChecks\[1\]\.timeout must/,
          /hooks\.beforeRun\[0\]\.webhook must/,
          /hooks\.beforeRun\[1\]\.command must/,
          /hooks\.afterRun must/,
          /silences\.alertmanager must/,
        ],
      },
      "texts that cannot be read": {
        args: {
          ...good,
          schematic: `customization:\n\tembeddedMachineConfiguration: "${marker}"`,
          hooks: marker,
          kubeconfig: [marker],
        },
        says: [/schematic .*line 2/, /hooks must/, /kubeconfig must/],
      },
      "a talosconfig with a broken line": {
        args: { ...good, talosconfig: talosconfig.replace(/\n\s+key:/, "\n\tkey:") },
        says: [/TALOSCONFIG_UNUSABLE/],
      },
      "a context that is not there": {
        args: { ...good, context: "staging" },
        says: [/TALOSCONFIG_UNUSABLE/],
      },
      "a talosconfig that expired": {
        args: { ...good, talosconfig: await signed({ validity: ended }) },
        says: [/expired on/],
      },
      "a talosconfig that may only read": {
        args: { ...behind, talosconfig: await signed({ roles: ["os:reader"] }) },
        says: [/os:admin/],
      },
      "a talosconfig that the cluster does not know": {
        args: { ...good, talosconfig: await signed({ isByStranger: true }), onUnreachable: "fail" },
        says: [/ACCESS_REJECTED/],
      },
      "a cluster that is away": {
        args: {
          ...{ ...good, onUnreachable: "fail" },
          talosconfig: talosconfig.replace(/127\.0\.0\.1:\d+/g, url),
        },
        says: [/CLUSTER_UNREACHABLE/],
      },
      "a cluster that was rebuilt": {
        args: { ...good, talosconfig: other.talosconfig },
        says: [/CLUSTER_CHANGED/],
      },
      "a clientConfiguration whose cluster is away": {
        args: { ...stage.settings, clientConfiguration, endpoints: [url], onUnreachable: "fail" },
        says: [/CLUSTER_UNREACHABLE/],
      },
      "a clientConfiguration with a misspelt key, and no endpoints": {
        args: {
          ...stage.settings,
          clientConfiguration: { caCertificate: ca, clientCertificate: crt, clientkey: key },
        },
        says: [/lacks clientConfiguration\.clientKey and endpoints/],
      },
      "another stack's talosconfig that cannot be used": {
        args: { ...stage.settings, clusterStack: "organization/other/source" },
        says: [/TALOSCONFIG_UNUSABLE/],
      },
      "a kubeconfig without its context": {
        args: { ...good, kubeconfig: kubeconfigWith({ "current-context": "staging" }) },
        says: [/KUBECONFIG_UNREADABLE/],
      },
      "a kubeconfig with a broken line": {
        args: { ...good, kubeconfig: `${userWith({ token: marker })}\n\tpassword: ${marker}` },
        says: [/KUBECONFIG_UNREADABLE/],
      },
      "a kubeconfig of another cluster": {
        args: { ...good, kubeconfig: other.kubeconfig },
        says: [/CLUSTER_MISMATCH/],
      },
      "a kubeconfig with a token that is refused": {
        args: { ...good, kubeconfig: userWith({ token: marker }), onUnreachable: "fail" },
        says: [/ACCESS_REJECTED/],
      },
      "a kubeconfig whose program fails": {
        args: {
          ...{ ...good, onUnreachable: "fail" },
          kubeconfig: userWith({
            exec: {
              apiVersion: "client.authentication.k8s.io/v1",
              ...{ command: "sh", args: printing.slice(1), interactiveMode: "Never" },
            },
          }),
        },
        says: [/KUBECONFIG_UNREADABLE|CLUSTER_UNREACHABLE/],
      },
    };
  }

  function makeRuns(): Record<string, Case> {
    const good = { ...stage.settings, talosconfig: stage.simulator.talosconfig };
    const behind = { ...good, talosVersion: "1.13.0" };
    const backup = stage.settings["backup"] as object;
    const webhook = `http://${url}/services/${marker}`;
    const directory = join(stage.engine.folder, "kept");
    const options = { token: marker, directory };
    return {
      good: { args: good, says: [/1 created/] },
      "a bucket that refuses": {
        args: {
          ...behind,
          backup: {
            ...backup,
            stores: [{ kind: "s3", bucket: "etcd", endpoint: `http://${url}` }],
          },
        },
        says: [/BACKUP_STORE_UNUSABLE/],
      },
      "a store that refuses": {
        args: {
          ...behind,
          backup: {
            ...backup,
            stores: [{ kind: "module", module: "./store.js", options: { token: marker } }],
          },
        },
        says: [/BACKUP_STORE_UNUSABLE/],
      },
      "a hook that fails": {
        args: { ...behind, hooks: { beforeRun: [{ webhook }, { command: printing }] } },
        says: [/HOOK_FAILED/],
      },
      "an upgrade": {
        args: {
          ...behind,
          backup: { ...backup, stores: [{ kind: "module", module: "./store.js", options }] },
          healthChecks: [{ command: ["true", `--token=${marker}`] }],
          hooks: { beforeRun: [{ webhook }], afterRun: [{ command: printing }] },
          silences: { alertmanager: `http://anna:${marker}@${url}`, matchers: ["a=b"] },
        },
        says: [/The afterRun hook sh failed: sh exited with code 1: refused: /],
      },
    };
  }

  const ways = ["program", "resource", "stack"] as const;

  it("are told in no preview, whatever is wrong", async () => {
    const wrong: string[] = [];
    for (const [index, [name, { says }]] of Object.entries(refused).entries()) {
      give(name, ways[index % ways.length] ?? "program");
      const { told, exitCode } = await tell("preview", "--diff");
      if (exitCode === 0 || !says.every((text) => text.test(told)))
        wrong.push(`${name}: it says ${told.slice(0, 2_000)}`);
      if (holdsSecret(told)) wrong.push(`${name}: a secret is told`);
    }
    assert.deepEqual(wrong, []);
  });

  for (const name of [
    "a bucket that refuses",
    "a store that refuses",
    "a hook that fails",
    "an upgrade",
  ])
    it(`are kept by pulumi up: ${name}`, async () => {
      give(name, "plain");
      const { told, exitCode } = await tell("up", "--yes", "--diff");
      for (const text of runs[name]?.says ?? [/$^/]) assert.match(told, text);
      assert.equal(exitCode === 0, name === "an upgrade");
      const { kubernetes } = stage.simulator.sim;
      const backups = join(stage.engine.folder, "backups");
      const files = readdirSync(backups).filter((file) => /\.(?:log|json)$/.test(file));
      const written = {
        "the terminal": told,
        "the state": stage.engine.state("dev"),
        "the cluster": JSON.stringify([kubernetes.list("ConfigMap"), kubernetes.list("Lease")]),
        ...Object.fromEntries(
          files.map((file) => [file, readFileSync(join(backups, file), "utf8")]),
        ),
      };
      const loud = Object.entries(written).filter(([, text]) => holdsSecret(text));
      assert.deepEqual(
        loud.map(([place]) => place),
        [],
      );
    });
});

function onlyContext(talosconfig: string): Readonly<Record<"ca" | "crt" | "key", string>> {
  const { contexts } = parse(talosconfig) as { contexts: Record<string, never> };
  const [context] = Object.values(contexts);
  assert.ok(context);
  return context;
}
