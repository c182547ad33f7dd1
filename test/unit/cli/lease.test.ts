import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { render } from "../../../provider/errors/render";
import { describeLease } from "../../../cli/describe-lease";
import {
  breakLease,
  describeFree,
  isHeld,
  leaseFlags,
  prepareForLease,
  requestStop,
} from "../../../cli/lease";
import { type LeaseRecord, recordText } from "../../../provider/state/run-record";
import { recordAnnotation } from "../../../provider/ports/leases";
import {
  inFlightAnnotation,
  inFlightOn,
  stopRequestedOn,
  withStopRequest,
} from "../../../provider/lease/lease";
import { plainTerminal } from "../../../cli/command-line/terminal";
import { executeCommandLine } from "../../../cli/command-line/run-command-line";
import { PortError } from "../../../provider/ports";
import { buildRecord } from "../provider/state/build-record";
import { heldLease, holder } from "./lease/held-lease";

const yes = () => Promise.resolve(true);

describe("breakLease", () => {
  it("does nothing if the Lease is not held", async () => {
    for (const how of [undefined, { holder: "" }]) {
      const access = await heldLease(how);
      const { exitCode, stdout } = await breakLease(access, yes);
      assert.equal(exitCode, 0);
      assert.match(stdout, /is free/);
      assert.deepEqual(access.leases.writes, []);
    }
  });

  it("shows the Lease in the prompt, then clears the holder and keeps the run record", async () => {
    const annotations = { [inFlightAnnotation]: "demo-worker-1", [recordAnnotation]: "kept" };
    const access = await heldLease({ annotations });
    let prompt = "";
    const result = await breakLease(access, (question) => {
      prompt = question;
      return yes();
    });
    assert.match(prompt, /owned by alice@laptop[^]*In flight: demo-worker-1[^]*Break the lease\?$/);
    assert.equal(result.exitCode, 0);
    const left = await access.leases.read(access.request);
    assert.deepEqual([left?.holder, left?.annotations], ["", { [recordAnnotation]: "kept" }]);
  });

  it("changes nothing if declined or without a terminal", async () => {
    const access = await heldLease({});
    const no = await breakLease(access, () => Promise.resolve(false));
    assert.deepEqual(no, { exitCode: 1, stdout: "", stderr: "Nothing was changed.\n" });
    const { exitCode, stdout, stderr } = await breakLease(access, undefined);
    assert.equal(exitCode, 1);
    assert.match(stdout, /owned by alice/);
    assert.match(stderr, /add --yes/);
    assert.deepEqual(access.leases.writes, []);
  });

  it("breaks a Lease that is renewed during the prompt", async () => {
    const access = await heldLease({});
    const { leases, request } = access;
    const renew = async (): Promise<boolean> => {
      const found = await leases.read(request);
      if (found !== undefined) await leases.replace({ ...found, renewedAt: 599_000 });
      return true;
    };
    assert.equal((await breakLease(access, renew)).exitCode, 0);
    assert.equal((await leases.read(request))?.holder, "");
  });

  it("does not break a Lease that another run acquired during the prompt", async () => {
    const access = await heldLease({});
    const { leases, request } = access;
    const change = async (): Promise<boolean> => {
      const found = await leases.read(request);
      if (found !== undefined) await leases.replace({ ...found, holder: "bob" });
      return true;
    };
    const { exitCode, stderr } = await breakLease(access, change);
    assert.equal(exitCode, 1);
    assert.match(stderr, /another run .*Nothing was changed/);
    assert.equal((await leases.read(request))?.holder, "bob");
  });
});

async function leaseOf(how: Parameters<typeof heldLease>[0]) {
  const { leases, request } = await heldLease(how);
  const found = await leases.read(request);
  if (found === undefined) throw new Error("It was not made.");
  return found;
}

describe("describeLease", () => {
  it("matches the golden output: holder, age, last renewal and operations in flight", async () => {
    assert.equal(
      describeLease(await leaseOf({}), 600_000),
      `The Lease kube-system/pulumi-talos-upgrade is owned by ${holder.replace(", run 8f2a", "")}.
  Acquired 10 min ago.
  Renewed 30 s ago; without a renewal it counts as abandoned after 2 min.
  In flight: demo-worker-1.
`,
    );
  });

  it("handles missing fields, and shows a stop request", async () => {
    const bare = { acquiredAt: undefined, renewedAt: undefined, durationMs: undefined };
    const lease = await leaseOf({ ...bare, holder: "x\u001b[2J", annotations: {} });
    const text = describeLease(withStopRequest(lease, { by: "bob", at: 5 }), 0);
    assert.match(render(text), /owned by "x \[2J"\.\n {2}Acquired at an unknown time\.\n/);
    assert.match(render(text), /nothing reported\.\n {2}bob .*stop\.\n$/);
  });

  it("shows the step from the holder's record, and ignores another run's record", async () => {
    const run = { who: "alice", host: "laptop", stack: "dev", processId: 4711, runId: "8f2a" };
    const describeWith = async (record: LeaseRecord) =>
      describeLease(
        await leaseOf({ annotations: { [recordAnnotation]: recordText(record) } }),
        600_000,
      );
    assert.match(
      render(await describeWith(buildRecord({ run }))),
      /At step "Upgrade the workers" since .*\n {2}Its etcd backup is \/srv\/.* on laptop\.\n$/,
    );
    const others = buildRecord({ run: { ...run, runId: "other" } });
    const bare = buildRecord({ run, step: undefined, backup: undefined });
    for (const record of [others, bare])
      assert.match(render(await describeWith(record)), /nothing reported\.\n$/);
  });

  it("recognises a Lease that is not held", async () => {
    assert.equal(isHeld(undefined), false);
    assert.equal(isHeld(await leaseOf({ holder: "" })), false);
    assert.equal(isHeld(await leaseOf({})), true);
    assert.equal(describeFree({ namespace: "a", name: "b" }), "The Lease a/b is free.\n");
  });
});

describe("leaseFlags", () => {
  it("select a cluster and take no versions", () => {
    assert.deepEqual(Object.keys(leaseFlags), [
      "stack",
      "stack-file",
      "talosconfig",
      "context",
      "kubeconfig",
    ]);
  });
});

describe("prepareForLease", () => {
  it("does not connect or run the action if there are validation errors", async () => {
    let calls = 0;
    const command = {
      name: "look",
      summary: "look at the Lease",
      flags: leaseFlags,
      examples: [],
      prepare: (given: Parameters<typeof prepareForLease>[0]) =>
        prepareForLease(given, plainTerminal(tmpdir()), () => {
          calls += 1;
          return Promise.resolve({ exitCode: 0, stdout: "", stderr: "" });
        }),
    };
    const { exitCode, stderr } = await executeCommandLine(
      ["look"],
      { commands: [command], version: "1.2.3" },
      plainTerminal(tmpdir()),
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /--talosconfig is required/);
    assert.equal(calls, 0);
  });
});

describe("requestStop", () => {
  it("does nothing if no upgrade is running", async () => {
    const access = await heldLease(undefined);
    const { exitCode, stdout } = await requestStop(access, "bob@desk");
    assert.equal(exitCode, 0);
    assert.match(stdout, /is free/);
  });

  it("adds the stop request and leaves the rest of the Lease unchanged", async () => {
    const access = await heldLease({});
    const { exitCode, stdout } = await requestStop(access, "bob@desk");
    assert.equal(exitCode, 0);
    assert.match(stdout, /^Asked alice@laptop[^]* notices within 40 s/);
    const lease = await access.leases.read(access.request);
    assert.ok(lease !== undefined);
    assert.deepEqual(stopRequestedOn(lease), { by: "bob@desk", at: 600_000 });
    assert.equal(inFlightOn(lease), "demo-worker-1");
    assert.equal(lease.renewedAt, 570_000);
    await requestStop(access, "eve@desk");
    assert.deepEqual(access.leases.writes, [`replace ${holder}`]);
  });

  it("retries on a conflict, a limited number of times", async () => {
    const access = await heldLease({});
    const { leases, request } = access;
    let conflicts = 2;
    const contested = {
      ...access,
      leases: {
        ...leases,
        replace: (lease: Parameters<typeof leases.replace>[0]) => {
          conflicts -= 1;
          if (conflicts < 0) return leases.replace(lease);
          return Promise.reject(new PortError({ kind: "conflict", message: "modified" }));
        },
      },
    };
    await requestStop(contested, "bob@desk");
    assert.ok(stopRequestedOn((await leases.read(request)) ?? { annotations: {} }) !== undefined);
    conflicts = Infinity;
    const { leases: fresh } = await heldLease({});
    const read: typeof leases.read = (key) => fresh.read(key);
    const other = { ...contested, leases: { ...contested.leases, read } };
    await assert.rejects(requestStop(other, "bob@desk"), { kind: "conflict" });
  });
});
