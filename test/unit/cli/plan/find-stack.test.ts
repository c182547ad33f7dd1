import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { withoutArguments } from "../../../../cli/lease";
import { readRequest } from "../../../../cli/plan/plan-request";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import type { Credential } from "../../../../provider/model/request";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { tempDirectory } from "../../../support/temp-directory";
import { given } from "../command-line/given";

const settings = (values: Readonly<Record<string, string>>): string => {
  const entries = Object.entries(values).map(([name, value]) => [`infra:${name}`, { value }]);
  return `echo '${JSON.stringify(Object.fromEntries(entries))}'`;
};
const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

/** A stack that gets its credentials from another one, whose `pulumi stack output` runs `outputs`. */
const referring = (outputs: string, more = {}): string =>
  `case "$*" in *output*--stack=org/infra/prod) ${outputs};; *) ${settings({ ...versions, clusterStack: "org/infra/prod", ...more })};; esac`;
const outputs = `echo '{"talosconfig":"context: of-output","admin":"context: of-admin","kubeconfig":"kind: +kubeconfig"}'`;

/** What `pulumi config` does; the messages are those of pulumi 3.259.0. */
const pulumis = {
  readable: settings({ ...versions, talosconfigPath: "of-stack" }),
  "without access": settings(versions),
  "of another project": settings({ region: "north" }),
  "with unreadable state": `[ "$2" != export ] && ${settings({ talosconfigPath: "of-stack" })}`,
  "with clusterStack": referring(outputs),
  "with output names": referring(outputs, { clusterStackOutputs: '{"talosconfig":"admin"}' }),
  "with clusterStack and a path": referring(outputs, { talosconfigPath: "of-stack" }),
  "with an empty clusterStack": referring("echo {}"),
  "with a locked clusterStack": referring("exit 1"),
  locked: "echo 'error: passphrase must be set with PULUMI_CONFIG_PASSPHRASE' >&2; exit 1",
  unselected: "echo 'error: no stack selected; please use pulumi stack select' >&2; exit 1",
  missing: undefined,
  "missing, without stack files": undefined,
};

const commands = { plan: {}, status: { isStackWanted: true }, stop: withoutArguments("lease") };

type Case = readonly [
  command: keyof typeof commands,
  pulumi: keyof typeof pulumis,
  flagsAndVariables: Readonly<Record<string, string>>,
  talosconfigOrError: string,
];

const both = { talos: "1.13.0", kubernetes: "1.35.1" };
const cases: readonly Case[] = [
  ["plan", "readable", {}, "of-stack"],
  ["status", "readable", {}, "of-stack"],
  ["stop", "readable", {}, "of-stack"],
  ["plan", "readable", { talos: "1.13.1" }, "of-stack"],
  ["plan", "readable", { TALOSCONFIG: "of-variable" }, "of-stack"],
  ["status", "readable", { TALOSCONFIG: "of-variable" }, "of-stack"],
  ["stop", "readable", { TALOSCONFIG: "of-variable" }, "of-stack"],
  // Command lines that were complete without a stack keep their cluster.
  ["plan", "readable", both, "config"],
  ["plan", "readable", { kubernetes: "1.35.1", "upgrade-type": "k8s" }, "config"],
  ["status", "readable", both, "config"],
  ["stop", "readable", { context: "prod" }, "config"],
  ["stop", "locked", { talosconfig: "of-flag" }, "of-flag"],
  ["stop", "unselected", {}, "config"],
  ["stop", "of another project", {}, "config"],
  ["stop", "missing, without stack files", {}, "config"],
  // A stack that cannot be read never leads to the default talosconfig.
  ["stop", "without access", { TALOSCONFIG: "of-variable" }, "invalid"],
  ["stop", "with unreadable state", {}, "STACK_FILE_UNUSABLE"],
  ["stop", "locked", {}, "STACK_FILE_UNUSABLE"],
  ["status", "locked", {}, "STACK_FILE_UNUSABLE"],
  ["stop", "missing", {}, "STACK_FILE_UNUSABLE"],
  ["stop", "with an empty clusterStack", {}, "STACK_FILE_UNUSABLE"],
  ["stop", "with a locked clusterStack", {}, "STACK_FILE_UNUSABLE"],
  // clusterStack provides what the settings and flags lack.
  ["plan", "with clusterStack", {}, "of-output+kubeconfig"],
  ["stop", "with output names", {}, "of-admin+kubeconfig"],
  ["plan", "with clusterStack and a path", {}, "of-stack+kubeconfig"],
  ["plan", "with a locked clusterStack", { stack: "prod", talosconfig: "of-flag" }, "of-flag"],
];

const nameOf = (credential: Credential): string =>
  credential.kind === "path" ? basename(credential.path) : credential.content.replace(/^.*: /, "");

describe("the cluster of a command run in a Pulumi project", () => {
  let directory: string;

  beforeEach(() => {
    directory = tempDirectory();
    mkdirSync(join(directory, ".talos"));
    writeFileSync(join(directory, ".talos", "config"), "contexts: {}");
    writeFileSync(join(directory, "Pulumi.yaml"), "name: infra");
  });

  for (const [command, pulumi, { TALOSCONFIG, ...texts }, expected] of cases) {
    const title = `${command} ${JSON.stringify({ TALOSCONFIG, ...texts })}, pulumi ${pulumi}`;
    it(`${title}: ${expected}`, async () => {
      const script = pulumis[pulumi];
      if (script !== undefined)
        writeFileSync(join(directory, "pulumi"), `#!/bin/sh\n${script}\n`, { mode: 0o700 });
      if (pulumi !== "missing, without stack files")
        writeFileSync(join(directory, "Pulumi.prod.yaml"), "");
      const variables = { PATH: directory, HOME: directory, TALOSCONFIG };
      const options = { directory, files: systemFiles, variables, ...commands[command] };
      const result = await readRequest(given({ texts }), options).then(
        (read) =>
          read.kind === "request"
            ? [read.request.talosconfig, read.request.kubeconfig ?? []].flat().map(nameOf).join("")
            : "invalid",
        (error: unknown) => (error instanceof UpgradeError ? error.code : error),
      );
      assert.equal(result, expected);
    });
  }

  it("records the stack and output of an inherited credential", async () => {
    const script = `#!/bin/sh\n${pulumis["with clusterStack"]}\n`;
    writeFileSync(join(directory, "pulumi"), script, { mode: 0o700 });
    const variables = { PATH: directory, HOME: directory };
    const read = await readRequest(given({}), { directory, files: systemFiles, variables });
    assert.ok(read.kind === "request" && read.request.kubeconfig?.kind === "content");
    const expected = { kind: "stack", stack: "org/infra/prod", output: "kubeconfig" };
    assert.deepEqual(read.request.kubeconfig.source, expected);
  });
});
