import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { withoutArguments } from "../../../../cli/lease";
import { readRequest } from "../../../../cli/plan/plan-request";
import { redact } from "../../../../provider/errors/redact";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import type { Request } from "../../../../provider/model/request";
import { tempDirectory } from "../../../support/temp-directory";
import { given } from "../command-line/given";
import { assertLike } from "../../../support/assert-like";
import { memoryFiles } from "./memory-files";
import { bundledPatch, newestPair } from "../../../support/releases";
import { allowing } from "../../../support/request-builder";

const project = { "/srv/Pulumi.yaml": "name: cluster" };

function withStack(config: string): Readonly<Record<string, string>> {
  return { ...project, "/srv/stacks/Pulumi.dev.yaml": config };
}

const readWith = (
  texts: Readonly<Record<string, string>>,
  files: Readonly<Record<string, string>> = {},
  lists: Readonly<Record<string, readonly string[]>> = {},
) => readRequest(given({ texts, lists }), { directory: "/srv", files: memoryFiles(files) });

async function requestOf(...parts: Parameters<typeof readWith>): Promise<Request> {
  const read = await readWith(...parts);
  if (read.kind === "invalid") throw new Error(JSON.stringify(read.validationErrors));
  return read.request;
}

async function validationErrorsOf(
  ...parts: Parameters<typeof readWith>
): Promise<readonly string[]> {
  const read = await readWith(...parts);
  if (read.kind === "request") return [];
  return read.validationErrors.map(({ property, reason }) => `${property} ${reason}`);
}

const stackFile = { "stack-file": "stacks/Pulumi.dev.yaml" };
const flags = { talosconfig: "talosconfig", talos: "v1.13.0", kubernetes: "1.35.1" };
const stack = `
config:
  cluster:talosVersion: 1.12.0
  cluster:kubernetesVersion: 1.34.1
  cluster:talosconfigPath: access/talosconfig
  cluster:drain: { timeoutSeconds: 60 }
`;

describe("readRequest", () => {
  it("reads flags alone", async () => {
    const request = await requestOf(flags, {}, { allow: ["downgrade"], nodes: ["cp-1"] });
    assert.equal(request.talosVersion, "1.13.0");
    assert.equal(request.kubernetesVersion, "1.35.1");
    assert.deepEqual(request.talosconfig, { kind: "path", path: "/srv/talosconfig" });
    assert.deepEqual(request.allow, allowing("downgrade"));
    assert.deepEqual(request.nodes, ["cp-1"]);
  });

  it("reads the settings of a stack", async () => {
    const request = await requestOf(stackFile, withStack(stack));
    assert.equal(request.talosVersion, "1.12.0");
    assert.deepEqual(request.talosconfig, { kind: "path", path: "/srv/access/talosconfig" });
    assert.equal(request.drain.timeoutMs, 60_000);
  });

  for (const [misspelt, named] of [
    [/cluster:(?=\w+Version)/g, /cluster:talosconfigPath.*prefix "clutser:"/],
    [/cluster:(?=talosconfigPath)/g, /clutser:talosconfigPath.*prefix "cluster:"/],
    [/cluster:(?=talosVersion)/g, /clutser:talosVersion.*prefix "cluster:"/],
  ] as const)
    it(`names both prefixes if a required setting has another one: ${misspelt.source}`, async () => {
      const files = withStack(stack.replace(misspelt, "clutser:"));
      const [error = "", ...others] = await validationErrorsOf(stackFile, files);
      assert.match(error, named);
      assert.deepEqual(others, []);
    });

  it("reports a safety setting under another project's prefix", async () => {
    const pasted = `${stack}  clusters:after: { stacks: [canary], soak: 7d }\n`;
    assert.deepEqual((await requestOf(stackFile, withStack(pasted))).unreadSettings, [
      "clusters:after",
    ]);
    assert.equal((await requestOf(stackFile, withStack(stack))).unreadSettings, undefined);
  });

  it("reports a setting outside config:", async () => {
    const files = { ...project, "/srv/Pulumi.dev.yaml": `${stack}after: canary\n` };
    const request = await requestOf({ "stack-file": "Pulumi.dev.yaml" }, files);
    assert.match(request.misplacedSettings?.join() ?? "", /^Pulumi\.dev\.yaml .*after/);
  });

  it("lets a flag override a setting", async () => {
    const texts = { ...stackFile, talos: "1.13.0", talosconfig: "mine" };
    const secret = stack.replace("access/talosconfig", "{ secure: v1:abc }");
    const request = await requestOf(texts, withStack(secret));
    assert.equal(request.talosVersion, "1.13.0");
    assert.equal(request.kubernetesVersion, "1.34.1");
    assert.deepEqual(request.talosconfig, { kind: "path", path: "/srv/mine" });
  });

  it("keeps the nodes of a cluster without discovery for commands that need no request", () => {
    assert.ok(withoutArguments("backup").settings.includes("nodes"));
  });

  it("ignores settings that the command does not need, even invalid or secret ones", async () => {
    const config = `
config:
  cluster:talosVersion: latest
  cluster:schematic: { secure: v1:abc }
  cluster:talosconfigPath: talosconfig
  cluster:lease: { name: mine }
`;
    const read = await readRequest(given({ texts: stackFile }), {
      directory: "/srv",
      files: memoryFiles(withStack(config)),
      ...withoutArguments("lease"),
    });
    assert.equal(read.kind, "request");
    assert.equal(read.request.lease.name, "mine");
    assert.deepEqual(read.request.talosconfig, { kind: "path", path: "/srv/talosconfig" });
  });

  it("reports missing arguments and where to set them", async () => {
    assertLike(await validationErrorsOf({}), [
      "--talos … required … --upgrade-type is k8s … --talos <version> … --stack …",
      "--kubernetes … required … --upgrade-type is os … --kubernetes <version> … --stack …",
      "--talosconfig … required … --talosconfig <file> … --stack …",
    ]);
    assertLike(await validationErrorsOf({ "upgrade-type": "os", talosconfig: "x" }), [
      "--talos … required … --upgrade-type is k8s … --talos <version> … --stack …",
    ]);
    const alone = withStack("config: { cluster:talosVersion: 1.13.0 }");
    assertLike(await validationErrorsOf(stackFile, alone), [
      "--kubernetes … required … --kubernetes <version> … stacks/Pulumi.dev.yaml",
      "--talosconfig … required … --talosconfig <file> … stacks/Pulumi.dev.yaml",
    ]);
  });

  it("reports all validation errors by flag or setting", async () => {
    const wrong = withStack(`
config:
  cluster:talosVersion: 1.13
  cluster:talosconfig: { secure: v1:abc }
  cluster:workers: { parallel: 0 }
`);
    const texts = { ...stackFile, kubernetes: "latest", "upgrade-type": "all" };
    assertLike(await validationErrorsOf(texts, wrong, { allow: ["downgrad"] }), [
      "stacks/Pulumi.dev.yaml: talosconfig … secret … --talosconfig <file>",
      `stacks/Pulumi.dev.yaml: talosVersion "1.13" … minor … "${bundledPatch("talos", "1.13")}"`,
      `--kubernetes "latest" … "${newestPair.kubernetes}"`,
      '--upgrade-type … "k8s", "os" or "both"',
      'stacks/Pulumi.dev.yaml: workers.parallel … positive integer … "1%" … "100%"',
      '--allow … control-plane-downtime, skip-talos-minor, downgrade, etcd-minor-crossing, force-drain, unproven-backup, generic-image, prune-manifests, downgrade-manifests, cluster-changed, manual-step, small-boot-partition … retry-fallback:<node name> … "downgrade"?',
    ]);
  });

  it("requires --talosconfig if credentials come from another stack", async () => {
    const other = withStack(`
config:
  cluster:talosVersion: 1.13.0
  cluster:kubernetesVersion: 1.35.1
  cluster:clusterStack: organization/provisioning/production
`);
    assertLike(await validationErrorsOf(stackFile, other), [
      "stacks/Pulumi.dev.yaml: clusterStack … outputs … --talosconfig <file>",
    ]);
    assert.deepEqual(await validationErrorsOf({ ...stackFile, talosconfig: "mine" }, other), []);
  });

  it("reports why a stack file is unusable", async () => {
    const problemOf = async (files: Readonly<Record<string, string>>) => {
      const error = await readWith(stackFile, files).catch((thrown: unknown) => thrown);
      return error instanceof UpgradeError ? [error.code, error.values["problem"]] : error;
    };
    assertLike(await problemOf(project), ["STACK_FILE_UNUSABLE", "… no such file"]);
    assertLike(await problemOf(withStack("config: text")), [
      "STACK_FILE_UNUSABLE",
      "… no config section …",
    ]);
  });

  it("registers plain-text secrets for redaction, in any setting", async () => {
    const config = `${stack.replace("access/talosconfig", "https://me:stack-one@example.org/")}
  cluster:hooks: '{"afterNode":[{"webhook":"https://chat.example.org/hooks/stack-two"}]}'
`;
    const request = await requestOf(stackFile, withStack(config));
    assert.match(JSON.stringify(request), /stack-one.*stack-two/);
    assert.doesNotMatch(redact(JSON.stringify(request)), /stack-one|stack-two/);
  });

  it("ignores settings that are no arguments, with a notice of those that may be misspelt", async () => {
    const lines: string[] = [];
    const read = await readRequest(given({ texts: { ...stackFile, kubernetes: "1.35.1" } }), {
      directory: "/project",
      files: memoryFiles({
        "/project/Pulumi.yaml": "name: cluster",
        "/project/stacks/Pulumi.dev.yaml": `${stack}  cluster:domain: example.org\n  cluster:worker: {}\n`,
      }),
      progress: { line: (line) => lines.push(line) },
    });
    assert.equal(read.kind, "request");
    assert.deepEqual(lines.join().match(/\b(?:domain|worker)\b/g), ["worker"]);
  });

  it("finds a talosconfig where talosctl does, unless a flag or a stack names one", async () => {
    const usual = { "/home/me/.talos/config": "", "/var/run/secrets/talos.dev/config": "" };
    const pathFor = async (
      variables: Readonly<Record<string, string>>,
      texts: Readonly<Record<string, string>> = {},
    ) => {
      const files = memoryFiles({ ...withStack(stack), ...usual });
      const parsed = given({ texts: { talos: "1.13.0", kubernetes: "1.35.1", ...texts } });
      const read = await readRequest(parsed, { directory: "/srv", files, variables });
      assert.equal(read.kind, "request");
      return read.request.talosconfig.kind === "path" && read.request.talosconfig.path;
    };
    const [HOME, TALOSCONFIG] = ["/home/me", "/etc/talosconfig"];
    assert.equal(await pathFor({ HOME, TALOSCONFIG }), TALOSCONFIG);
    assert.equal(await pathFor({ HOME, TALOSCONFIG: "" }), "/home/me/.talos/config");
    assert.equal(await pathFor({}), "/var/run/secrets/talos.dev/config");
    assert.equal(await pathFor({ TALOSCONFIG }, { talosconfig: "mine" }), "/srv/mine");
    assert.equal(await pathFor({ TALOSCONFIG }, stackFile), "/srv/access/talosconfig");
  });

  describe("with --stack", () => {
    const directory = tempDirectory();
    const talosconfig = "contexts: { dev: { key: c2VjcmV0LWtleS1vZi1kZXY= } }";
    const config = {
      "cluster:talosVersion": { value: "1.13.0", secret: false },
      "cluster:kubernetesVersion": { value: "1.30.10", secret: false },
      "cluster:talosconfig": { value: talosconfig, secret: true },
      "cluster:drain": { value: '{"timeoutSeconds":60}', objectValue: { timeoutSeconds: 60 } },
    };
    const program = `#!/bin/sh\n[ "$2" = export ] && echo {} && exit\n[ "$*" = "config --json --show-secrets --non-interactive --stack dev" ] || { echo "error: no stack" >&2; exit 1; }\n`;
    writeFileSync(
      join(directory, "pulumi"),
      `${program}/bin/cat <<'END'\n${JSON.stringify(config)}\nEND\n`,
      { mode: 0o700 },
    );
    const readFromStack = (name: string | undefined) =>
      readRequest(given({ texts: name === undefined ? {} : { stack: name } }), {
        directory,
        files: memoryFiles({ [join(directory, "Pulumi.yaml")]: "name: cluster" }),
        variables: { PATH: directory },
        isStackWanted: true,
      });

    it("reads settings and secrets through pulumi", async () => {
      const read = await readFromStack("dev");
      assert.equal(read.kind, "request");
      const { kubernetesVersion, drain } = read.request;
      assert.deepEqual(read.request.talosconfig, { kind: "content", content: talosconfig });
      assert.deepEqual([kubernetesVersion, drain.timeoutMs], ["1.30.10", 60_000]);
      assert.equal(redact("it says c2VjcmV0LWtleS1vZi1kZXY="), "it says [redacted]");
    });

    it("reports pulumi's error", async () => {
      await assert.rejects(readFromStack("prod"), /the stack prod: pulumi .*: error: no stack/);
    });
  });

  it("does not check the backup directory, because it takes no backup", async () => {
    const temporary = withStack(`${stack}  cluster:backup: { directory: /tmp/backups }\n`);
    assert.equal((await requestOf(stackFile, temporary)).backupDirectory, "/tmp/backups");
  });
});
