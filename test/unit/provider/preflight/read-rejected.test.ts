import assert from "node:assert/strict";
import fc from "fast-check";
import type { Node } from "../../../../provider/model/node";
import type { PreflightInput, FailedRead } from "../../../../provider/preflight/facts";
import { healthyCluster, inputOf, portsOf } from "../../../support/preflight-cluster";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { readRejected, redactValues } from "../../../../provider/preflight/read-rejected";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { attemptsInto } from "../../../support/attempts";

function inputWith(eachNode: Partial<Node>, workers: number): PreflightInput {
  return inputOf(healthyCluster({ snapshot: buildSnapshot({ workers, eachNode }) }));
}

function shaped(shape: string): Partial<Node> {
  const configuration = {
    images: {},
    documentKinds: [],
    settings: [],
    installsExtensions: false,
    shape,
  };
  return { configuration };
}

describe("readRejected", () => {
  it("validates one of each shape for 500 nodes and names them all", async () => {
    const queried: string[] = [];
    const validate = (text: string, mode: string) => {
      queried.push(`${mode} ${text.trim()}`);
      return Promise.resolve("not registered");
    };
    const rejected = await readRejected(
      { ...inputWith(shaped("a"), 500), validate },
      attemptsInto([]),
    );
    assert.deepEqual(queried, ["metal machine: {}", "metal machine: {}"]);
    assert.deepEqual(
      rejected.map(({ nodes, reason }) => [nodes.length, reason]),
      [
        [3, "not registered"],
        [500, "not registered"],
      ],
    );
  });

  it("validates nodes with different keys separately", async () => {
    const input = inputWith(shaped("a"), 2);
    const nodes = input.snapshot.nodes.map((node, index) => ({ ...node, ...shaped(`${index}`) }));
    let queried = 0;
    const validate = () => Promise.resolve(void (queried += 1));
    const snapshot = { ...input.snapshot, nodes };
    await readRejected({ ...input, snapshot, validate }, attemptsInto([]));
    assert.equal(queried, nodes.length);
  });

  it("validates cloud machines in cloud mode", async () => {
    const modes = new Set<string>();
    const validate = (_text: string, mode: string) => {
      modes.add(mode);
      return Promise.resolve(undefined);
    };
    for (const platform of ["aws", "container", "metal"])
      await readRejected({ ...inputWith({ platform }, 1), validate }, attemptsInto([]));
    assert.deepEqual([...modes], ["cloud", "container", "metal"]);
  });

  it("reads no configuration without a validator", async () => {
    const cluster = healthyCluster();
    const ports = portsOf(cluster);
    const machineConfiguration = () => Promise.reject(new Error("asked"));
    const { validate: _validate, ...input } = inputOf(cluster, {
      ports: { ...ports, talos: { ...ports.talos, machineConfiguration } },
    });
    assert.deepEqual(await readRejected(input, attemptsInto([])), []);
  });

  it("records a missing talosctl", async () => {
    const unread: FailedRead[] = [];
    const values = { looked: "PATH", seen: "nothing", wanted: "1.13", download: "a talosctl" };
    const validate = () => Promise.reject(new UpgradeError("TALOSCTL_MISSING", { values }));
    await readRejected({ ...inputWith({}, 1), validate }, attemptsInto(unread));
    assert.deepEqual(
      unread.map(({ reason }) => reason),
      ["error TALOSCTL_MISSING", "error TALOSCTL_MISSING"],
    );
  });
});

const secret = "sup3rs3cret";

// The errors are real output of talosctl 1.13.0 validate.
describe("redactValues", () => {
  it("keeps the names of unknown keys", () => {
    assert.equal(
      redactValues(
        `error decoding document /v1alpha1/ (line 1): unknown keys found during decoding:\nmachine:\n    bogusKey: ${secret}\n    list:\n        - ${secret}\n        - token: ${secret}\n    text: |\n        ${secret}\n\n        * ${secret}\n`,
      ),
      "error decoding document /v1alpha1/ (line 1): unknown keys found during decoding: machine bogusKey list token text",
    );
  });

  it("keeps the errors that follow unknown keys", () => {
    const stderr =
      "error decoding document /v1alpha1/ (line 1): unknown keys found during decoding:\nmachine:\n    a: b\n\n1 error occurred:\n\t* etcd config is only allowed on control plane machines\n";
    assert.match(
      redactValues(stderr),
      /decoding: machine a 1 error occurred: etcd config is only allowed on control plane machines$/,
    );
  });

  it("redacts quoted strings", () => {
    assert.equal(
      redactValues(
        `yaml: construct errors:\n  line 212: parse "foo bar://${secret}": first path segment in URL cannot contain colon`,
      ),
      'yaml: construct errors: line 212: parse "…": first path segment in URL cannot contain colon',
    );
  });

  it("redacts an unterminated string in a truncated error", () => {
    assert.equal(redactValues('bad value "secret'), 'bad value "…"');
    assert.equal(redactValues('bad value "sec\\"ret\\'), 'bad value "…"');
  });

  it("processes a long error in linear time", () => {
    assert.equal(redactValues(`a${" .".repeat(200_000)}b`).length, 400_002);
    assert.equal(redactValues(`"${'\\"'.repeat(200_000)}`), '"…"');
  });

  it("keeps the kind of an unknown document", () => {
    assert.equal(
      redactValues('"FancyConfig" "v1alpha1": not registered\n'),
      "FancyConfig v1alpha1: not registered",
    );
  });

  it("redacts what looks like a key or a token", () => {
    assert.equal(redactValues("bad token abcdef.0123456789abcdef."), "bad token …");
    assert.equal(redactValues(`bad key ${"QUJD".repeat(10)}==`), "bad key …");
  });

  it("never leaks the value of an unknown key", () => {
    fc.assert(
      fc.property(fc.stringMatching(/^[a-z0-9]{8,40}$/), (value) => {
        const stderr = `error decoding document /v1alpha1/ (line 1): unknown keys found during decoding:\nx:\n    y: ${value}Z\n`;
        assert.equal(redactValues(stderr).includes(`${value}Z`), false);
      }),
    );
  });
});
