import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { describeLease } from "../../../cli/describe-lease";
import {
  breakLease,
  describeFree,
  isHeld,
  leaseFlags,
  prepareForLease,
  requestStop,
} from "../../../cli/lease";
import { type LeaseRecord, recordText } from "../../../provider/lease/lease-record";
import {
  inFlightMark,
  inFlightOn,
  recordMark,
  stopRequestedOn,
  withStopRequest,
} from "../../../provider/lease/lease";
import { plainTerminal } from "../../../cli/command-line/terminal";
import { answerTo } from "../../../cli/command-line/run-command-line";
import { PortError } from "../../../provider/ports";
import { buildRecord } from "../provider/lease/build-record";
import { heldLease, holder } from "./lease/held-lease";

const yes = () => Promise.resolve(true);

describe("breakLease", () => {
  it("breaks nothing that nobody holds", async () => {
    for (const how of [undefined, { holder: "" }]) {
      const access = await heldLease(how);
      const { exitCode, stdout } = await breakLease(access, yes);
      assert.equal(exitCode, 0);
      assert.match(stdout, /^Nobody holds/);
      assert.deepEqual(access.leases.writes, []);
    }
  });

  it("shows the lease in its question, and takes its holder off on a yes: what he left stays", async () => {
    const annotations = { [inFlightMark]: "demo-worker-1", [recordMark]: "kept" };
    const access = await heldLease({ annotations });
    let asked = "";
    const answer = await breakLease(access, (question) => {
      asked = question;
      return yes();
    });
    assert.match(asked, /held by alice@laptop[^]*In flight: demo-worker-1[^]*Break the lease\?$/);
    assert.equal(answer.exitCode, 0);
    const left = await access.leases.read(access.request);
    assert.deepEqual([left?.holder, left?.annotations], ["", { [recordMark]: "kept" }]);
  });

  it("changes nothing on a no, and where nobody can be asked, but shows it there", async () => {
    const access = await heldLease({});
    const no = await breakLease(access, () => Promise.resolve(false));
    assert.deepEqual(no, { exitCode: 1, stdout: "", stderr: "Nothing was changed.\n" });
    const { exitCode, stdout, stderr } = await breakLease(access, undefined);
    assert.equal(exitCode, 1);
    assert.match(stdout, /held by alice/);
    assert.match(stderr, /add --yes/);
    assert.deepEqual(access.leases.writes, []);
  });

  it("breaks the lease of a holder who renews it meanwhile", async () => {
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

  it("breaks nobody else's lease", async () => {
    const access = await heldLease({});
    const { leases, request } = access;
    const change = async (): Promise<boolean> => {
      const found = await leases.read(request);
      if (found !== undefined) await leases.replace({ ...found, holder: "bob" });
      return true;
    };
    const { exitCode, stderr } = await breakLease(access, change);
    assert.equal(exitCode, 1);
    assert.match(stderr, /another run took it\. Nothing was changed/);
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
  it("tells holder, age, renewal and what is in flight", async () => {
    assert.equal(
      describeLease(await leaseOf({}), 600_000),
      `The lease kube-system/pulumi-talos-upgrade is held by ${holder.replace(", run 8f2a", "")}.
  Since 10 min.
  Renewed 30 s ago; without a renewal it counts as abandoned after 2 min.
  In flight: demo-worker-1.
`,
    );
  });

  it("tells what a foreign lease leaves out, and a stop that was asked for", async () => {
    const bare = { acquiredAt: undefined, renewedAt: undefined, durationMs: undefined };
    const lease = await leaseOf({ ...bare, holder: "x\u001b[2J", annotations: {} });
    const text = describeLease(withStopRequest(lease, { by: "bob", at: 5 }), 0);
    assert.match(text, /held by "x \[2J"\.\n {2}Held since: unknown\.\n/);
    assert.match(text, /nothing reported\.\n {2}bob has asked it to stop\.\n$/);
  });

  it("tells by the record where its holder is, and nothing of another run's", async () => {
    const run = { who: "alice", host: "laptop", stack: "dev", processId: 4711, runId: "8f2a" };
    const tell = async (record: LeaseRecord) =>
      describeLease(await leaseOf({ annotations: { [recordMark]: recordText(record) } }), 600_000);
    assert.match(
      await tell(buildRecord({ run })),
      /At step "Upgrade the workers" since .*\n {2}Its etcd backup is \/srv\/.* on laptop\.\n$/,
    );
    const others = buildRecord({ run: { ...run, runId: "other" } });
    const bare = buildRecord({ run, step: undefined, backup: undefined });
    for (const record of [others, bare]) assert.match(await tell(record), /nothing reported\.\n$/);
  });

  it("knows a lease that nobody holds", async () => {
    assert.equal(isHeld(undefined), false);
    assert.equal(isHeld(await leaseOf({ holder: "" })), false);
    assert.equal(isHeld(await leaseOf({})), true);
    assert.match(describeFree({ namespace: "a", name: "b" }), /^Nobody holds the lease a\/b\.\n$/);
  });
});

describe("leaseFlags", () => {
  it("are the ways to a cluster, and no request", () => {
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
  it("opens no cluster and asks nothing while there are mistakes", async () => {
    let asked = 0;
    const command = {
      name: "look",
      summary: "look at the lease",
      flags: leaseFlags,
      examples: [],
      prepare: (given: Parameters<typeof prepareForLease>[0]) =>
        prepareForLease(given, plainTerminal(tmpdir()), () => {
          asked += 1;
          return Promise.resolve({ exitCode: 0, stdout: "", stderr: "" });
        }),
    };
    const { exitCode, stderr } = await answerTo(
      ["look"],
      { commands: [command], version: "1.2.3" },
      plainTerminal(tmpdir()),
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /--talosconfig is required/);
    assert.equal(asked, 0);
  });
});

describe("requestStop", () => {
  it("asks nobody where nobody runs", async () => {
    const access = await heldLease(undefined);
    const { exitCode, stdout } = await requestStop(access, "bob@desk");
    assert.equal(exitCode, 0);
    assert.match(stdout, /^Nobody holds/);
  });

  it("writes the request on the lease and leaves the rest as it is", async () => {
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

  it("asks again when the lease is renewed beside it, and gives up where that never ends", async () => {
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
    const { leases: unasked } = await heldLease({});
    const read: typeof leases.read = (key) => unasked.read(key);
    const other = { ...contested, leases: { ...contested.leases, read } };
    await assert.rejects(requestStop(other, "bob@desk"), { kind: "conflict" });
  });
});
