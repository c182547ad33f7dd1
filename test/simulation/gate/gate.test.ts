import assert from "node:assert/strict";
import { readMatrix } from "../../../provider/lifecycle/connect/matrix-file";
import { armFault } from "../../../simulator/cluster/faults";
import { joinWorker, leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { operations } from "../../../simulator/cluster/operations";
import { actAs } from "../../../simulator/cluster/record";
import { lockNode, takeDown } from "../fleet/machines";
import { hourMs, openRings, type Ring, type RingOptions, type Rings } from "./rings";

const [old, wanted, newer] = ["1.13.0", "1.13.4", "1.13.9"];
const worker = "demo-worker-1";
const minuteMs = 60_000;

const nodeOf = ({ sim }: Ring) => sim.nodes.get(worker) ?? assert.fail();
const install = async ({ canary }: Rings, talosVersion: string) => {
  assert.equal(await canary.up({ talosVersion }), "ok");
};
const soakCanary = ({ schedule, canary }: Rings, jobs: number, everyHours = 1) =>
  schedule(jobs, { rings: [canary], everyHours });

/** Each breaks the canary, and returns what ends the problem. */
const symptoms: Record<string, (canary: Ring) => () => void> = {
  "a node is not Ready": ({ sim }) => armFault(sim, { kind: "kubelet-not-ready", node: worker }),
  "a node is down": (canary) => {
    const end = armFault(canary.sim, { kind: "node-stays-down", node: worker });
    actAs(canary.sim, "kernel", () => operations.reboot(canary.sim, nodeOf(canary), "default"));
    return end;
  },
  "the control plane is down": ({ sim }) => takeDown(sim, ["demo-control-plane-1"]),
  "a health check fails": (canary) => {
    canary.isWell = () => false;
    return () => (canary.isWell = () => true);
  },
};

async function outage(rings: Rings, symptom: string, during: () => Promise<unknown>) {
  const end = (symptoms[symptom] ?? assert.fail())(rings.canary);
  await during();
  end();
  await rings.pass(3 * minuteMs);
}

function closedWindow(canary: Ring): object {
  const day = new Date(canary.timeOfDay() - 24 * hourMs).toUTCString().slice(0, 3).toLowerCase();
  return { maintenanceWindows: [{ days: [day], start: "01:00", end: "02:00" }] };
}

function copyOfWorker(canary: Ring) {
  const node = nodeOf(canary);
  return { ...node, kubelet: { ...node.kubelet } };
}

function removeWorker(canary: Ring): void {
  actAs(canary.sim, "operator", () => {
    leaveCluster(canary.sim, nodeOf(canary));
  });
}

type Row = readonly [
  canary: string,
  isOpen: boolean,
  scenario: (rings: Rings) => Promise<unknown>,
  options?: RingOptions,
];

/** The canary has just installed the wanted version. */
const rows: readonly Row[] = [
  ["is healthy for less than the soak time", false, (rings) => soakCanary(rings, 5)],
  ["is healthy for the soak time", true, (rings) => soakCanary(rings, 7)],
  [
    "completes the soak, moves on, and breaks on the newer version",
    true,
    async (rings) => {
      await soakCanary(rings, 7);
      await install(rings, newer);
      await outage(rings, "a node is not Ready", () => soakCanary(rings, 3));
    },
  ],
  [
    "completes the soak, and falls back from a newer version",
    true,
    async (rings) => {
      await soakCanary(rings, 7);
      const end = armFault(rings.canary.sim, { kind: "boot-fallback", node: worker });
      assert.equal(await rings.canary.up({ talosVersion: newer }), "NODE_FELL_BACK");
      end();
    },
  ],
  ...([2, 7] as const).map((jobs): Row => [
    `moves on during the soak, and ${jobs} hours pass`,
    jobs === 7,
    async (rings) => {
      await install(rings, newer);
      await soakCanary(rings, jobs);
    },
  ]),
  [
    "moves on during the soak, and breaks before it has ended",
    false,
    async (rings) => {
      await install(rings, newer);
      await outage(rings, "a node is not Ready", () => soakCanary(rings, 3));
      await soakCanary(rings, 8);
    },
  ],
  ...Object.keys(symptoms).flatMap((symptom): Row[] => [
    [
      `soaks, then ${symptom}, and it moves on after one healthy job`,
      false,
      async (rings) => {
        await soakCanary(rings, 7);
        await outage(rings, symptom, () => soakCanary(rings, 3));
        await soakCanary(rings, 1);
        await install(rings, newer);
        await soakCanary(rings, 8);
      },
    ],
    [
      `completes a new soak after ${symptom}`,
      true,
      async (rings) => {
        await outage(rings, symptom, () => soakCanary(rings, 3));
        await soakCanary(rings, 8);
      },
    ],
  ]),
  [
    "moves on right after a brief outage",
    false,
    async (rings) => {
      await soakCanary(rings, 7);
      await outage(rings, "a node is not Ready", () => soakCanary(rings, 1));
      await install(rings, newer);
      await soakCanary(rings, 8);
    },
  ],
  [
    "has a brief outage during the soak",
    true,
    async (rings) => {
      await soakCanary(rings, 2);
      await outage(rings, "a node is not Ready", () => soakCanary(rings, 1));
      await rings.canary.up();
      await soakCanary(rings, 4);
    },
  ],
  [
    "breaks while no job runs, and moves on",
    false,
    async (rings) => {
      await soakCanary(rings, 7);
      await outage(rings, "a node is down", () => rings.pass(5 * hourMs));
      await install(rings, newer);
      await soakCanary(rings, 8);
    },
  ],
  [
    "is rebuilt on a newer version",
    false,
    async (rings) => {
      await soakCanary(rings, 7);
      rings.canary.sim = rings.canary.newCluster({ talosVersion: newer });
      await install(rings, newer);
      await soakCanary(rings, 8);
    },
  ],
  ...Object.entries({
    "is rolled back": () => ({ talosVersion: old }),
    "has one node rolled back by an override": () => ({
      overrides: [{ nodes: [worker], talosVersion: old }],
    }),
    "has a rollback that waits for its window": (canary: Ring) => ({
      talosVersion: old,
      ...closedWindow(canary),
    }),
  }).map(([what, change]): Row => [
    `soaks, and ${what}`,
    false,
    async (rings) => {
      await soakCanary(rings, 7);
      await rings.canary.up(change(rings.canary));
      await soakCanary(rings, 8);
    },
  ]),
  [
    "soaks, and is paused",
    false,
    async (rings) => {
      await soakCanary(rings, 7);
      await rings.canary.pause();
      await soakCanary(rings, 1);
    },
  ],
  ...(["fail", "wait"] as const).map((onClosedWindow): Row => [
    `waits for its window with onClosedWindow: ${onClosedWindow}, and a job every two hours`,
    true,
    async (rings) => {
      const { request } = rings.canary;
      Object.assign(request, closedWindow(rings.canary), { talosVersion: newer, onClosedWindow });
      const results = await soakCanary(rings, 25, 2);
      assert.deepEqual(results, [onClosedWindow === "wait" ? "ok" : "RUN_STOPPED"]);
      assert.deepEqual(rings.canary.talos(), [wanted, wanted, wanted]);
      rings.after.soak = "48h";
    },
  ]),
  [
    "has a check that passes within its timeout at every job, also after an outage",
    true,
    async (rings) => {
      rings.canary.isWell = () => rings.clock.now() % hourMs > 5 * minuteMs;
      await outage(rings, "a node is not Ready", () => soakCanary(rings, 2));
      await soakCanary(rings, 8);
    },
    { request: { healthChecks: [{ command: ["no-backup"], timeout: "10m" }] } },
  ],
  [
    "is not observed until the soak has ended, and nothing has restarted",
    true,
    (rings) => soakCanary(rings, 1, 7),
  ],
  ...([2, 7] as const).map((hours): Row => [
    `is not observed during an outage, nor for ${hours} hours after it`,
    hours === 7,
    async (rings) => {
      await outage(rings, "a node is down", () => rings.pass(6 * hourMs));
      await soakCanary(rings, 1, hours);
    },
  ]),
  ...([1, 25] as const).map((crashes): Row => [
    `has a worker that hangs between jobs in ${crashes} of 25 hours`,
    crashes === 1,
    async (rings) => {
      rings.after.soak = "24h";
      await soakCanary(rings, 25 - crashes);
      for (let crash = 0; crash < crashes; crash += 1) {
        await outage(rings, "a node is down", () => rings.pass(20 * minuteMs));
        await soakCanary(rings, 1);
      }
    },
  ]),
  [
    "has a power cycle while a closed window fails its jobs",
    true,
    async (rings) => {
      Object.assign(rings.canary.request, closedWindow(rings.canary), { talosVersion: newer });
      await soakCanary(rings, 4);
      await outage(rings, "a node is down", () => rings.pass(minuteMs));
      assert.deepEqual(await soakCanary(rings, 3), ["RUN_STOPPED"]);
    },
  ],
  ...(["locked", "deselected"] as const).map((how): Row => [
    `moves on without a dead worker, which is ${how}`,
    false,
    async (rings) => {
      const { sim, request } = rings.canary;
      await soakCanary(rings, 7);
      takeDown(sim, [worker]);
      await rings.pass(5 * minuteMs);
      if (how === "locked") lockNode(sim, worker);
      else request["nodes"] = ["demo-control-plane-1", "demo-worker-2"];
      await install(rings, newer);
      assert.equal(rings.canary.history().outages?.[0]?.until, null);
      await soakCanary(rings, 8);
    },
  ]),
  ...([3, 7] as const).map((jobs): Row => [
    `has a worker removed right after it died, ${jobs} hours ago`,
    jobs === 7,
    async (rings) => {
      const { canary } = rings;
      await soakCanary(rings, 7);
      takeDown(canary.sim, [worker]);
      await soakCanary(rings, 1);
      removeWorker(canary);
      await canary.up();
      await soakCanary(rings, jobs);
    },
  ]),
  [
    "has a dead worker removed that kept it from moving on",
    false,
    async (rings) => {
      const { canary } = rings;
      await soakCanary(rings, 7);
      takeDown(canary.sim, [worker]);
      canary.request["talosVersion"] = newer;
      assert.deepEqual(await soakCanary(rings, 2), ["WORKER_MISSING"]);
      removeWorker(canary);
      assert.deepEqual(await soakCanary(rings, 8), ["ok"]);
    },
  ],
  [
    "is scaled down, and moves on",
    true,
    async (rings) => {
      await soakCanary(rings, 7);
      removeWorker(rings.canary);
      await soakCanary(rings, 1);
      await install(rings, newer);
    },
  ],
  ...([25, 31] as const).map((hours): Row => [
    `soaks, and is then not observed for ${hours} hours`,
    hours === 25,
    async (rings) => {
      await soakCanary(rings, 7);
      await rings.pass(hours * hourMs);
    },
  ]),
  ...[false, true].map((movesOn): Row => [
    `soaks, and has a request refused${movesOn ? " before it moves on" : ""}`,
    true,
    async (rings) => {
      await soakCanary(rings, 7);
      rings.canary.request["talosVersion"] = "1.31.9";
      assert.deepEqual(await soakCanary(rings, 3), ["TALOS_UNKNOWN"]);
      if (movesOn) await install(rings, newer);
    },
  ]),
  ...[{}, { onUnreachable: "warn", talosVersion: newer }].map((change): Row => [
    `soaks, and then dies, which fails a job with ${JSON.stringify(change)}`,
    false,
    async (rings) => {
      await soakCanary(rings, 7);
      takeDown(rings.canary.sim, ["demo-control-plane-1"]);
      Object.assign(rings.canary.request, change);
      assert.deepEqual(await soakCanary(rings, 1), ["CLUSTER_UNREACHABLE"]);
    },
  ]),
  [
    "stays healthy behind a cut network for most of the soak",
    true,
    async (rings) => {
      rings.canary.network.cut();
      await soakCanary(rings, 6);
      rings.canary.network.restore();
      await soakCanary(rings, 1);
    },
  ],
];

describe("the gate of a production stack that requests Talos 1.13.4", () => {
  async function isInstalled({ production }: Rings): Promise<boolean> {
    assert.equal(await production.up({ talosVersion: wanted }), "ok");
    return production.talos().includes(wanted);
  }

  for (const [what, isOpen, scenario, options] of rows)
    it(`is ${isOpen ? "open" : "closed"} if the canary installs it and ${what}`, async () => {
      const rings = await openRings(options);
      await install(rings, wanted);
      await scenario(rings);
      assert.equal(await isInstalled(rings), isOpen, JSON.stringify(rings.production.gate()));
    });

  for (const name of ["pool-1", worker])
    it(`opens on time if ${name} joins the canary from an older image`, async () => {
      const rings = await openRings();
      const { canary } = rings;
      const model = copyOfWorker(canary);
      await install(rings, wanted);
      await soakCanary(rings, 1, 3);
      actAs(canary.sim, "operator", () => {
        if (name === worker) leaveCluster(canary.sim, nodeOf(canary));
        joinWorker(canary.sim, name, model);
      });
      await soakCanary(rings, 2, 2);
      assert.ok(await isInstalled(rings));
    });

  it("is closed if it broke the canary between upgrades that their windows stopped", async () => {
    const maintenanceWindows = [
      { start: "02:00", end: "02:01" },
      { start: "03:00", end: "04:00" },
    ];
    const rings = await openRings({ request: { onClosedWindow: "wait", maintenanceWindows } });
    const requestFor = (talosVersion: string, jobs: number) => {
      rings.canary.request["talosVersion"] = talosVersion;
      return soakCanary(rings, jobs);
    };
    await requestFor("1.13.3", 24);
    await requestFor(wanted, 3);
    await outage(rings, "the control plane is down", () => soakCanary(rings, 20));
    await requestFor(newer, 4);
    assert.equal(await isInstalled(rings), false);
    assert.equal(rings.production.gate()?.state, "blocked");
  });

  it("is closed if the canary never ran it, and both ways out work", async () => {
    const rings = await openRings();
    const { production, after } = rings;
    await install(rings, newer);
    await soakCanary(rings, 7);
    assert.equal(await isInstalled(rings), false);
    assert.deepEqual(production.gate()?.passing, { talos: [newer] });
    assert.match(production.lines.join(), /pulumi config set talosVersion 1\.13\.9/);
    Object.assign(after, { allowNewer: true });
    assert.ok(await isInstalled(rings));
    await production.up({ talosVersion: newer, after: { ...after, allowNewer: false } });
    assert.deepEqual(production.talos(), [newer, newer, newer]);
  });

  it("is closed if it broke a canary that was then rebuilt, even with allowNewer", async () => {
    const rings = await openRings();
    await install(rings, wanted);
    await outage(rings, "the control plane is down", () => soakCanary(rings, 3));
    rings.canary.sim = rings.canary.newCluster({ talosVersion: newer });
    await install(rings, newer);
    await soakCanary(rings, 7);
    Object.assign(rings.after, { allowNewer: true });
    assert.equal(await isInstalled(rings), false);
  });

  it("is closed if the canary fell back from it, even with allowNewer", async () => {
    const rings = await openRings();
    const end = armFault(rings.canary.sim, { kind: "boot-fallback", node: worker });
    assert.equal(await rings.canary.up({ talosVersion: wanted }), "NODE_FELL_BACK");
    end();
    await install(rings, newer);
    await soakCanary(rings, 7);
    Object.assign(rings.after, { allowNewer: true });
    assert.equal(await isInstalled(rings), false);
    assert.equal(rings.production.gate()?.state, "blocked");
  });

  for (const [what, react] of Object.entries({
    "rolled back": (canary: Ring) => canary.up({ talosVersion: old }),
    paused: (canary: Ring) => canary.pause().then(() => canary.up()),
  }))
    it(`stops a hop between nodes if the canary is ${what}, until after is removed`, async () => {
      const rings = await openRings();
      const { canary, production } = rings;
      await install(rings, wanted);
      await soakCanary(rings, 7);
      // Virtual time has one driver, so the canary reacts first and production sees it late.
      const soaked = { ...canary.stack.state };
      await react(canary);
      const reacted = { ...canary.stack.state };
      Object.assign(canary.stack.state, soaked);
      production.onLine = () => {
        if (production.talos().includes(wanted)) Object.assign(canary.stack.state, reacted);
      };
      assert.equal(await production.up({ talosVersion: wanted }), "ok");
      assert.equal(production.gate()?.haltsHop, true);
      assert.deepEqual(await rings.schedule(3), ["ok"]);
      assert.deepEqual(production.talos(), [wanted, old, old]);
      assert.equal(await production.up({ after: undefined }), "ok");
      assert.deepEqual(production.talos(), [wanted, wanted, wanted]);
    });
});

describe("the gate of an upgrade with an intermediate hop", () => {
  for (const ending of ["killed", "HEALTH_CHECK_CLOSED"])
    it(`opens after a retry completed the hop that was ${ending}, and takes the canary's patch`, async () => {
      const rings = await openRings({ cluster: { kubernetesVersion: "1.33.4" } });
      const { canary, production } = rings;
      const pinned = { kubernetes: [{ minor: "1.34", latest: "1.34.2" }] };
      canary.files.writeBytes("/matrix.json", Buffer.from(JSON.stringify(pinned)));
      // The reader is loaded on first use, which takes real time.
      await readMatrix("/matrix.json", canary.files);
      canary.onLine = (text) => {
        if (!text.startsWith("Verify every component")) return;
        if (ending === "killed") canary.kill();
        else canary.isWell = () => false;
      };
      const request = { kubernetesVersion: "1.35.1", rollbackOnFailure: false };
      assert.equal(await canary.up({ ...request, supportMatrix: "/matrix.json" }), ending);
      Object.assign(canary, { onLine: () => undefined, isWell: () => true });
      await soakCanary(rings, 8);
      assert.equal(await production.up(request), "ok");
      assert.equal(production.stack.state.outputs["kubernetesVersion"], "1.35.1");
      assert.deepEqual(production.history().intermediate, [
        { component: "kubernetes", version: "1.34.2" },
      ]);
    });
});

describe("a pulumi up while a worker is down", () => {
  it("records an outage and warns if nothing is pending, and is refused otherwise", async () => {
    const rings = await openRings();
    const { canary } = rings;
    await outage(rings, "a node is down", async () => {
      assert.deepEqual(await soakCanary(rings, 2), ["ok"]);
      assert.match(canary.lines.join("\n"), /^warn.*demo-worker-1/m);
      assert.equal(canary.history().outages?.[0]?.until, null);
      assert.equal((canary.stack.state.outputs["nodes"] as unknown[]).length, 3);
      const overrides = [{ nodes: [worker], talosVersion: wanted }];
      assert.equal(await canary.up({ overrides }), "WORKER_MISSING");
    });
    assert.equal(await canary.up({ overrides: undefined }), "ok");
    assert.ok(canary.history().outages?.[0]?.until);
  });
});
