import {
  atMostOneControlPlaneNodeDown,
  etcdWellBeforeDisruption,
  neverBelowQuorum,
} from "../../../../simulator/invariants/quorum";
import { armFault } from "../../../../simulator/cluster/faults";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs, recordMutation } from "../../../../simulator/cluster/record";
import type { SmallWorld } from "../cluster/fixtures/small-world";
import { describeInvariant } from "./fixture";

const minutes = 60_000;
const node = "demo-control-plane-2";

/** Our reboots of control-plane nodes, all asked for at once. */
function rebootTogether({ world, controlPlane, rest }: SmallWorld, ...numbers: number[]): void {
  for (const number of numbers) reboot(world, controlPlane(number), "default");
  rest();
}

function rebootByOthers({ world, controlPlane }: SmallWorld, number: number): void {
  actAs(world, "operator", () => reboot(world, controlPlane(number), "default"));
}

describeInvariant(neverBelowQuorum, {
  "is kept with one of three away": {
    act: (at) => {
      for (const number of [1, 2]) rebootTogether(at, number);
    },
  },
  "is broken with two of ours": {
    act: (at) => rebootTogether(at, 1, 2),
    found: [/^1 of 3 voters are started$/],
  },
  "is broken by ours while another has been out for long, whatever took it down": {
    before: (at) => {
      armFault(at.world, { kind: "etcd-stays-down", node: at.controlPlane(1).name });
      rebootByOthers(at, 1);
      at.rest();
      at.clock.advance(10 * minutes);
    },
    act: (at) => rebootTogether(at, 2),
    found: [/voters are started/],
  },
  "is broken by the reboot that ends an installation of ours, where another went meanwhile": {
    world: { talosVersion: "1.13.0" },
    act: (at) => {
      const detail = "ghcr.io/siderolabs/installer:v1.13.9";
      const { name } = at.controlPlane(1);
      recordMutation(at.world, { node: name, action: "lifecycle-upgrade", detail });
      armFault(at.world, { kind: "node-stays-down", node });
      rebootByOthers(at, 2);
      at.clock.advance(minutes);
      rebootTogether(at, 1);
    },
    found: [/voters are started/],
  },
  "does not blame us for what others do meanwhile, or for faults alone": {
    act: (at) => {
      reboot(at.world, at.controlPlane(1), "default");
      rebootByOthers(at, 2);
      at.rest();
      for (const number of [1, 2]) rebootByOthers(at, number);
      at.rest();
    },
  },
  "does not judge a single voter: that downtime is a hazard of its own": {
    world: { controlPlanes: 1 },
    act: (at) => rebootTogether(at, 1),
  },
});

const etcdStates = ["etcd-alarm", "etcd-corrupt", "etcd-learner", "etcd-lists-differ"] as const;

describeInvariant(etcdWellBeforeDisruption, {
  ...Object.fromEntries(
    etcdStates.flatMap((kind) => {
      const act = (at: SmallWorld) => rebootTogether(at, 1);
      const before = ({ world }: SmallWorld) => armFault(world, { kind, node });
      const found = [/reboot of demo-control-plane-1 while demo-control-plane-2/];
      return [
        [`is broken while ${kind} could be seen`, { before, act, found }],
        [
          `is kept when ${kind} is over`,
          {
            before: (at: SmallWorld) => before(at)(),
            act,
          },
        ],
      ];
    }),
  ),
  "does not blame us for workers, for others, or for what has just begun": {
    act: (at) => {
      armFault(at.world, { kind: "etcd-alarm", node });
      rebootTogether(at, 1);
      at.clock.advance(10 * minutes);
      reboot(at.world, at.worker(1), "default");
      rebootByOthers(at, 3);
      at.rest();
    },
  },
});

describeInvariant(atMostOneControlPlaneNodeDown, {
  "is kept one after the other, workers beside it": {
    act: (at) => {
      reboot(at.world, at.worker(1), "default");
      for (const number of [1, 2]) rebootTogether(at, number);
    },
  },
  "is broken by a request while another one boots": {
    act: ({ world, clock, controlPlane }) => {
      reboot(world, controlPlane(1), "force");
      clock.advance(world.options.durations.boot + 1);
      reboot(world, controlPlane(2), "default");
    },
    found: [/control-plane-2: reboot while demo-control-plane-1 is down/],
  },
  "is broken by two requests that were both accepted before either fell": {
    act: (at) => rebootTogether(at, 1, 2),
    found: [/is down/],
  },
});
