import assert from "node:assert/strict";
import type { RestorePorts } from "../../../../../cli/backup/recover/restore";
import { type CommandResult, PortError } from "../../../../../provider/ports";
import type { CreateClusterOptions } from "../../../../../simulator/cluster/create-cluster";
import { ephemeralOf } from "../../../../../simulator/cluster/node/ephemeral";
import { setService } from "../../../../../simulator/cluster/node/services";
import { goDown } from "../../../../../simulator/cluster/sequences/shutdown";
import {
  names,
  type RestorableCluster,
  restorableCluster,
  type RunOptions,
  volumePath,
} from "../../../../simulation/restores/simulated-restore";

const kept = "/var/lib/etcd.before-restore";
const [first, second, third] = [1, 2, 3].map((number) => `demo-control-plane-${number}`) as [
  string,
  string,
  string,
];
const each = (action: string) => [1, 2, 3].map((number) => `${action} ${number}`);
const renamesAll = [...each("rename-etcd"), ...each("reboot"), "bootstrap 1"];

function ended(exitCode: number | undefined, stderr = ""): Promise<CommandResult> {
  const timedOut = exitCode === undefined;
  return Promise.resolve({
    exitCode,
    signal: undefined,
    timedOut,
    stdout: "",
    stderr,
    durationMs: 1,
  });
}
const failed = (code: string) => ended(1, `rpc error: code = ${code} desc = failure`);

type Talosctl = RestorePorts["talosctl"];

/** Replaces some commands of talosctl. */
function withTalosctl(replace: (real: Talosctl) => Partial<Talosctl>): RunOptions["wrap"] {
  return ({ talosctl }) => ({ talosctl: { ...talosctl, ...replace(talosctl) } });
}

/** Replaces the result of `mv` on one node. */
function withRename(
  address: string,
  result: (real: () => Promise<CommandResult>) => Promise<CommandResult>,
) {
  return withTalosctl((real) => ({
    debug: (...given) =>
      given[0] === address && given[1].command[0] === "/bin/mv"
        ? result(() => real.debug(...given))
        : real.debug(...given),
  }));
}

interface Row {
  readonly cluster?: CreateClusterOptions;
  /** Default: etcd's data is corrupt on every node. */
  readonly prepare?: (at: RestorableCluster) => unknown;
  readonly variables?: RunOptions["variables"];
  readonly actions: readonly string[];
  /** The nodes that end without their volume. */
  readonly lost?: readonly string[];
}

async function open({ cluster, prepare = (at) => at.damage() }: Partial<Row>) {
  const at = restorableCluster(cluster);
  await prepare(at);
  return at;
}

/** The first node survives, and has lost its quorum. */
const loseTwo = (at: RestorableCluster) => at.empty(at.nodes.slice(1));

const obstacles: Readonly<Record<string, Pick<Row, "cluster" | "prepare">>> = {
  "Talos has no debug containers": { cluster: { talosVersion: "1.12.6" }, prepare: loseTwo },
  "SELinux is enforcing": {
    prepare: (at) => ((at.controlPlane(1).isSelinuxEnforcing = true), loseTwo(at)),
  },
  "the disk has no room for twice the snapshot": {
    prepare: (at) => {
      ephemeralOf(at.controlPlane(1)).availableBytes = 2 * at.snapshot.length - 1;
      return loseTwo(at);
    },
  },
  "the container runtime is down": {
    prepare: async (at) => {
      await loseTwo(at);
      setService(at.sim, at.controlPlane(1), { id: "cri", state: "Failed" });
    },
  },
};

const rows: Readonly<Record<string, Row>> = {
  ...Object.fromEntries(
    ["1.12.6", "1.13.0", "1.15.0"].map((talosVersion) => [
      `leaves nodes alone that wait for etcd on Talos ${talosVersion}`,
      {
        cluster: { talosVersion },
        prepare: (at: RestorableCluster) => at.empty(at.nodes),
        actions: ["bootstrap 1"],
        lost: [first, second, third],
      },
    ]),
  ),
  "renames corrupt data": { actions: renamesAll },
  "renames corrupt data on Talos 1.15": {
    cluster: { talosVersion: "1.15.0" },
    actions: renamesAll,
  },
  "renames the data of a single node": {
    cluster: { controlPlanes: 1, workers: 0 },
    actions: ["rename-etcd 1", "reboot 1", "bootstrap 1"],
  },
  "renames only the data of the survivor": {
    prepare: loseTwo,
    actions: ["rename-etcd 1", "reboot 1", "bootstrap 1"],
    lost: [second, third],
  },
  "renames the data of a healthy etcd with ROLL_BACK": {
    prepare: () => undefined,
    variables: { ROLL_BACK: "yes" },
    actions: renamesAll,
  },
  "renames the data of nodes that may be wiped": {
    variables: { WIPE_EPHEMERAL: `${first}, ${second} ${third}` },
    actions: renamesAll,
  },
  "wipes only etcd's own volume": {
    cluster: { talosVersion: "1.14.0", hasEtcdVolume: true },
    variables: { WIPE_EPHEMERAL: first },
    actions: [...each("reset ETCD"), "bootstrap 1"],
  },
  "only reboots a node without data whose etcd has given up waiting": {
    cluster: { talosVersion: "1.12.6" },
    prepare: async (at) => {
      await at.empty(at.nodes);
      setService(at.sim, at.controlPlane(2), { id: "etcd", state: "Failed" });
    },
    actions: ["reboot 2", "bootstrap 1"],
    lost: [first, second, third],
  },
  ...Object.fromEntries(
    Object.entries(obstacles).map(([title, row]) => [
      `wipes a listed node if ${title}`,
      {
        ...row,
        variables: { WIPE_EPHEMERAL: first },
        actions: ["reset EPHEMERAL 1", "bootstrap 1"],
        lost: [first, second, third],
      },
    ]),
  ),
  "renames on the others before it wipes a node": {
    prepare: (at) => ((at.controlPlane(1).isSelinuxEnforcing = true), at.damage()),
    variables: { WIPE_EPHEMERAL: first },
    actions: [
      "rename-etcd 2",
      "rename-etcd 3",
      "reset EPHEMERAL 1",
      "reboot 2",
      "reboot 3",
      "bootstrap 1",
    ],
    lost: [first],
  },
};

describe("restoreEtcd", () => {
  for (const [title, row] of Object.entries(rows)) {
    const { variables, actions, lost = [] } = row;
    const assertResult = async (at: RestorableCluster) => {
      await at.assertRestored();
      assert.deepEqual(
        at.withVolume(),
        names(at.nodes).filter((name) => !lost.includes(name)),
      );
    };

    it(title, async () => {
      const at = await open(row);
      const result = await at.run({ variables });
      assert.deepEqual([result.code, result.actions], ["done", actions], result.message);
      await assertResult(at);
      assert.equal(at.state.pauses, 1);
      const restarted = at.sim.log.filter(({ action }) => action === "service-restart");
      assert.deepEqual(
        restarted.map(({ node }) => node),
        names(at.workers),
      );
      assert.doesNotMatch(result.remaining, /NOT paused| reboot /);
    });

    it(`${title}, after a kill at any step`, async () => {
      for (let step = 1; ; step += 1) {
        const at = await open(row);
        let count = 0;
        const killed = await at.run({ variables, killsAt: () => (count += 1) === step });
        if (killed.code !== "killed") return assert.ok(step > 8, killed.message);
        const again = await at.run({ variables });
        const all = [...killed.actions, ...again.actions];
        const context = `step ${step}: ${all.join(", ")}\n${again.message}`;
        const isRestored = killed.actions.includes("bootstrap 1");
        // A second run cannot distinguish a restored etcd from one that was never lost.
        if (isRestored && variables?.["ROLL_BACK"] === undefined) {
          assert.deepEqual([again.code, again.actions], ["ETCD_NOT_LOST", []], context);
          assert.match(again.remaining, / pause --reason /);
          if (at.workers.length > 0) assert.match(again.remaining, /^ {2}for node in .* reboot/m);
        } else assert.equal(again.code, "done", context);
        // A node that has accepted a reboot may not show it yet, and then gets another request.
        const changes = all.filter(
          (action, index) => !action.startsWith("reboot") || all.indexOf(action) === index,
        );
        if (!isRestored) assert.deepEqual(changes.toSorted(), actions.toSorted(), context);
        await assertResult(at);
      }
    });
  }

  for (const [title, row] of Object.entries(obstacles)) {
    it(`stops before any change if ${title}, and says what a wipe would delete`, async () => {
      const at = await open(row);
      const { code, actions, message } = await at.run({ variables: { WIPE_EPHEMERAL: second } });
      assert.deepEqual([code, actions], ["RESTORE_NEEDS_WIPE", []]);
      assert.match(message, new RegExp(`${first}: .* ${volumePath}\\.`));
      assert.match(
        message,
        new RegExp(`^ {2}WIPE_EPHEMERAL=${second},${first} sh recover.sh$`, "m"),
      );
    });
  }

  it("finds every node's method before it changes the first", async () => {
    const at = await open({});
    const { address } = at.controlPlane(3);
    const wrap = withTalosctl((real) => ({
      debug: (...given) => (given[0] === address ? failed("Unknown") : real.debug(...given)),
    }));
    const { code, actions } = await at.run({ wrap });
    assert.deepEqual([code, actions], ["RESTORE_NEEDS_WIPE", []]);
  });

  describe("if talosctl succeeds without having renamed the directory", () => {
    const brokenStream = (at: RestorableCluster) =>
      withRename(at.controlPlane(2).address, () => ended(0));

    it("wipes and reboots nothing, also on a node that may be wiped", async () => {
      const at = await open({});
      at.controlPlane(1).isSelinuxEnforcing = true;
      const result = await at.run({ wrap: brokenStream(at), variables: { WIPE_EPHEMERAL: first } });
      assert.deepEqual(
        [result.code, result.actions, result.changed],
        ["RESTORE_NEEDS_WIPE", [], []],
      );
    });

    it("reports the renames so far, and offers no deletion of the old data", async () => {
      const at = await open({});
      const { changed, remaining } = await at.run({ wrap: brokenStream(at) });
      assert.deepEqual(changed, [`renamed /var/lib/etcd to ${kept} on ${first}`]);
      assert.ok(remaining.includes(kept) && !remaining.includes("/bin/rm"));
    });

    it("wipes that node if it is listed, after the other renames", async () => {
      const at = await open({});
      const { actions } = await at.run({
        wrap: brokenStream(at),
        variables: { WIPE_EPHEMERAL: second },
      });
      assert.deepEqual(actions, [
        "rename-etcd 1",
        "rename-etcd 3",
        "reboot 1",
        "reset EPHEMERAL 2",
        "reboot 3",
        "bootstrap 1",
      ]);
    });
  });

  const mayWipe = { WIPE_EPHEMERAL: [first, second, third].join() };
  const hiccups: Readonly<Record<string, (at: RestorableCluster) => RunOptions["wrap"]>> = {
    "the response to a rename is lost": (at) =>
      withRename(at.controlPlane(2).address, (real) => real().then(() => ended(undefined))),
    "a rename fails twice": (at) => {
      let failures = 0;
      return withRename(at.controlPlane(2).address, (real) =>
        (failures += 1) <= 2 ? failed("Unavailable") : real(),
      );
    },
    "the connection is lost for five minutes during a probe": (at) => {
      let until = 0;
      const isCut = () => at.clock.now() < until;
      const cut = new PortError({ kind: "unreachable", message: "no route" });
      return ({ talos, talosctl }) => ({
        talos: { ...talos, bootId: (node) => (isCut() ? Promise.reject(cut) : talos.bootId(node)) },
        talosctl: {
          ...talosctl,
          debug: (...given) => {
            until ||= at.clock.now() + 5 * 60_000;
            return isCut() ? failed("Unavailable") : talosctl.debug(...given);
          },
        },
      });
    },
    "the node does not report its mounts":
      () =>
      ({ talos }) => ({
        talos: {
          ...talos,
          mounts: () => Promise.reject(new PortError({ kind: "unreachable", message: "timeout" })),
        },
      }),
    "Talos is not ready for the bootstrap yet": () => {
      let refusals = 0;
      return withTalosctl((real) => ({
        bootstrap: (...given) =>
          (refusals += 1) === 1 ? failed("FailedPrecondition") : real.bootstrap(...given),
      }));
    },
  };
  for (const [title, wrapFor] of Object.entries(hiccups)) {
    it(`wipes nothing if ${title}`, async () => {
      const at = await open({});
      const { code, actions, message } = await at.run({ wrap: wrapFor(at), variables: mayWipe });
      assert.deepEqual([code, actions], ["done", renamesAll], message);
    });
  }

  it("wipes nothing if a node reboots while its debug container fails", async () => {
    const at = await open({});
    const node = at.controlPlane(1);
    const wrap = withTalosctl(() => ({
      debug: () => {
        if (node.isUp && node.bootCount === 1) goDown(at.sim, node, "panic");
        return failed("Unavailable");
      },
    }));
    const { code, actions } = await at.run({ wrap, variables: mayWipe });
    assert.deepEqual([code, actions], ["RESTORE_FAILED", []]);
  });

  it("does not repeat a reboot whose response was lost", async () => {
    const at = await open({});
    const requested = new Set<string>();
    const wrap = withTalosctl((real) => ({
      reboot: async (...given) => {
        const result = await real.reboot(...given);
        const isFirst = !requested.has(given[0].node);
        requested.add(given[0].node);
        return isFirst ? failed("Unavailable") : result;
      },
    }));
    const { code, actions, message } = await at.run({ wrap });
    assert.deepEqual([code, actions], ["done", renamesAll], message);
  });

  it("clears a node again that has rejoined the old etcd", async () => {
    const at = restorableCluster();
    const isRejoined = () =>
      at.sim.log.some(({ action, node }) => action === "up" && node === first);
    const wrap = withTalosctl((real) => ({
      reboot: (...given) =>
        given[0].node === at.controlPlane(1).address || (isRejoined() && at.controlPlane(1).ready)
          ? real.reboot(...given)
          : failed("Unavailable"),
    }));
    const { code, actions, message } = await at.run({ wrap, variables: { ROLL_BACK: "yes" } });
    assert.equal(code, "done", message);
    assert.deepEqual(actions.slice(-3), ["rename-etcd 1", "reboot 1", "bootstrap 1"]);
    await at.assertRestored();
  });

  it("keeps the data of an earlier restore, and prints how to delete both", async () => {
    const at = await open({});
    await at.run();
    const { remaining } = await at.run({ variables: { ROLL_BACK: "yes" } });
    assert.deepEqual([...ephemeralOf(at.controlPlane(3)).directories].slice(1), [
      [kept, "damaged etcd data"],
      [`${kept}-2`, "sound etcd data"],
    ]);
    assert.equal(remaining.split(` --args /bin/rm,-r,/host${kept},/host${kept}-2`).length, 4);
  });

  it("does not wipe EPHEMERAL if etcd's data is on another disk", async () => {
    const at = await open({ cluster: { talosVersion: "1.12.6", hasEtcdVolume: true } });
    const wrap: RunOptions["wrap"] = ({ talos }) => ({
      talos: { ...talos, hasEtcdVolume: () => Promise.resolve(false) },
    });
    const { code, actions } = await at.run({ wrap, variables: mayWipe });
    assert.deepEqual([code, actions], ["RESTORE_FAILED", []]);
  });

  const turnOff = (at: RestorableCluster, ...numbers: readonly number[]) =>
    at.turnOff(numbers.map(at.controlPlane));
  const areGone = { ABSENT_ARE_GONE: "yes" };

  const refusals: Readonly<Record<string, Omit<Row, "actions"> & { readonly code: string }>> = {
    "etcd is healthy": { prepare: () => undefined, variables: mayWipe, code: "ETCD_NOT_LOST" },
    "etcd has lost only one member": {
      prepare: (at) => at.damage([at.controlPlane(1)]),
      code: "ETCD_NOT_LOST",
    },
    "all members have just been started": {
      prepare: async (at) => {
        await turnOff(at, 1, 2, 3);
        at.turnOn();
        while (!at.nodes.every(({ isUp }) => isUp)) await at.pass(100);
      },
      code: "ETCD_NOT_LOST",
    },
    "two nodes are absent": {
      prepare: (at) => turnOff(at, 2, 3),
      code: "RESTORE_NODE_UNREACHABLE",
    },
    "all nodes are absent": {
      prepare: (at) => turnOff(at, 1, 2, 3),
      variables: areGone,
      code: "RESTORE_NODE_UNREACHABLE",
    },
    "a node has gone since the script was generated": {
      prepare: (at) => (at.damage(), (at.state.plan = at.planNow()), turnOff(at, 3)),
      variables: areGone,
      code: "RESTORE_NODE_UNREACHABLE",
    },
    "the script does not know a node": {
      prepare: (at) => {
        at.damage();
        at.state.plan = { ...at.planNow(), nodes: at.planNow().nodes.slice(1) };
      },
      code: "RESTORE_SCRIPT_OUTDATED",
    },
    "WIPE_EPHEMERAL has a typo": {
      variables: { WIPE_EPHEMERAL: "demo-cp-1" },
      code: "RESTORE_FAILED",
    },
  };
  for (const [title, row] of Object.entries(refusals)) {
    it(`changes nothing if ${title}`, async () => {
      const at = await open(row);
      const { code, actions, changed } = await at.run({ variables: row.variables });
      assert.deepEqual([code, actions, changed, at.state.pauses], [row.code, [], [], 0]);
    });
  }

  it("restores without the nodes that are gone", async () => {
    const at = await open({ prepare: (each) => turnOff(each, 1, 3) });
    const { actions } = await at.run({ variables: areGone });
    assert.deepEqual(actions, ["rename-etcd 2", "reboot 2", "bootstrap 2"]);
    await at.assertRestored();
  });

  it("includes an absent node that is back, because it has old data", async () => {
    const at = await open({ prepare: (each) => (each.damage(), turnOff(each, 3)) });
    at.state.plan = at.planNow();
    at.turnOn();
    await at.pass(5 * 60_000);
    assert.deepEqual((await at.run({ variables: areGone })).actions, renamesAll);
  });

  for (const [moment, command, actions] of [
    ["the probe", "/bin/ls", []],
    ["the rename", "/bin/mv", ["rename-etcd 1"]],
  ] as const) {
    it(`stops if absent members restore the quorum during ${moment}`, async () => {
      const at = await open({ prepare: (each) => turnOff(each, 2, 3) });
      const wrap: RunOptions["wrap"] = ({ talosctl, clock }) => ({
        talosctl: {
          ...talosctl,
          debug: async (...given) => {
            if (given[1].command[0] === command) at.turnOn();
            await clock.sleep(3 * 60_000);
            return talosctl.debug(...given);
          },
        },
      });
      const result = await at.run({ wrap, variables: areGone });
      assert.deepEqual([result.code, result.actions], ["ETCD_NOT_LOST", actions]);
      assert.equal(result.message.includes("renamed /var/lib/etcd"), actions.length > 0);
    });
  }

  for (const talosVersion of ["1.13.0", "1.15.0"]) {
    it(`reports a snapshot that Talos ${talosVersion} rejects, and then restores a good one`, async () => {
      const at = await open({ cluster: { talosVersion } });
      const rejected = await at.run({ snapshot: at.snapshot.subarray(0, -32) });
      assert.equal(rejected.code, "RESTORE_FAILED");
      assert.match(rejected.message, /snapshot missing hash/);
      assert.doesNotMatch(`${rejected.changed.join()} ${rejected.remaining}`, /restored| reboot /);
      const again = await at.run();
      assert.equal(again.code, "done", again.message);
      await at.assertRestored();
    });
  }

  const uploads: readonly (readonly [string, () => Promise<CommandResult>, boolean])[] = [
    ["gets no response", () => ended(undefined), true],
    ["loses its connection", () => failed("Unavailable"), true],
    ["is refused", () => failed("InvalidArgument"), false],
  ];
  for (const [title, result, mayBeRestored] of uploads) {
    it(`does not repeat an upload that ${title}`, async () => {
      let count = 0;
      const wrap = withTalosctl(() => ({ bootstrap: () => ((count += 1), result()) }));
      const { code, remaining } = await (await open({})).run({ wrap });
      assert.deepEqual([code, count], ["RESTORE_FAILED", 1]);
      assert.equal(/ pause [^]* reboot /.test(remaining), mayBeRestored);
    });
  }

  it("stops at once if a node refuses the wipe, and does not report it as wiped", async () => {
    const at = await open(obstacles["SELinux is enforcing"] ?? {});
    let count = 0;
    const wrap = withTalosctl(() => ({ wipe: () => ((count += 1), failed("Unknown")) }));
    const { code, changed } = await at.run({ wrap, variables: mayWipe });
    assert.deepEqual([code, count, changed], ["RESTORE_FAILED", 1, []]);
  });

  it("does not bootstrap if a node accepts the reboot and keeps running", async () => {
    const at = await open({});
    const { address } = at.controlPlane(3);
    const wrap = withTalosctl((real) => ({
      reboot: (...given) => (given[0].node === address ? ended(0) : real.reboot(...given)),
    }));
    const { code, actions } = await at.run({ wrap });
    assert.deepEqual([code, actions.includes("bootstrap 1")], ["RESTORE_FAILED", false]);
  });

  for (const kind of ["not-permitted", "unreachable"] as const) {
    it(`restarts the workers, and then fails, if the pause is ${kind}`, async () => {
      const at = await open({});
      const pauseUpgrades = () => Promise.reject(new PortError({ kind, message: "the cause" }));
      const { code, message, remaining } = await at.run({ wrap: () => ({ pauseUpgrades }) });
      assert.equal(code, "RESTORE_FAILED");
      assert.match(message, /the cause/);
      assert.doesNotMatch(message, /^ {2}sh recover.sh$/m);
      assert.match(remaining, /^ {2}cd \/project && npx .* pause --reason reason --stack=prod$/m);
      assert.doesNotMatch(remaining, / reboot /);
    });
  }

  it("fails if the cluster does not become healthy", async () => {
    const wrap = withTalosctl(() => ({ health: () => ended(1) }));
    const { code, remaining } = await (await open({})).run({ wrap });
    assert.equal(code, "RESTORE_FAILED");
    assert.match(remaining, / resume --stack=prod$/m);
  });

  describe("on workers", () => {
    const containers = [
      { id: "shop/db-0:db:a1", image: "db", state: "running" },
      { id: "kube-system/proxy-x", image: "pause", state: "other" },
      { id: "kube-system/proxy-x:init:b2", image: "proxy", state: "exited" },
      { id: "kube-system/proxy-x:proxy:c3", image: "proxy", state: "running" },
    ] as const;
    const both = ["1 c3", "1 kubelet", "2 c3", "2 kubelet"];
    const cases: readonly (readonly [
      string,
      (call: number, worker: number) => Promise<CommandResult>,
      readonly string[],
      boolean,
    ])[] = [
      ["every call succeeds", () => ended(0), both, false],
      ["a container has ended meanwhile", () => ended(1, 'container "c3" not found'), both, false],
      [
        "a call fails once",
        (call) => (call === 1 ? failed("Unavailable") : ended(0)),
        ["1 c3", ...both],
        false,
      ],
      [
        "one does not respond",
        (_call, worker) => ended(worker === 1 ? undefined : 0),
        ["1 c3", "1 c3", "2 c3", "2 kubelet"],
        true,
      ],
    ];
    for (const [title, result, expected, needsReboot] of cases) {
      it(`restarts the kubelet and the containers of kube-system if ${title}`, async () => {
        const at = await open({ cluster: { workers: 2 } });
        // The second has joined since the script was generated.
        at.state.plan = { ...at.planNow(), workers: at.planNow().workers.slice(0, 1) };
        const calls: string[] = [];
        const numberOf = (node: string) =>
          at.workers.findIndex(({ address }) => address === node) + 1;
        const { code, remaining } = await at.run({
          wrap: ({ talos, talosctl }) => ({
            talos: { ...talos, containers: () => Promise.resolve(containers) },
            talosctl: {
              ...talosctl,
              restartContainer: (node, id) =>
                result(calls.push(`${numberOf(node)} ${id.slice(-2)}`), numberOf(node)),
              restartKubelet: (node) => (calls.push(`${numberOf(node)} kubelet`), ended(0)),
            },
          }),
        });
        assert.deepEqual([code, calls], ["done", expected]);
        const toReboot = /for node in (.*?); do/.exec(remaining)?.[1];
        assert.equal(toReboot, needsReboot ? at.worker(1).address : undefined);
      });
    }
  });
});
