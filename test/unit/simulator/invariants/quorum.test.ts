import {
  atMostOneControlPlaneNodeDown,
  etcdWellBeforeDisruption,
  neverBelowQuorum,
} from "../../../../simulator/invariants/quorum";
import { armFault } from "../../../../simulator/cluster/faults";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs, recordMutation } from "../../../../simulator/cluster/record";
import type { SmallSimulated } from "../cluster/fixtures/small-world";
import { describeInvariant } from "./fixture";

const minutes = 60_000;
const node = "demo-control-plane-2";

/** Our reboots of control-plane nodes, all asked for at once. */
function rebootTogether({ sim, controlPlane, rest }: SmallSimulated, ...numbers: number[]): void {
  for (const number of numbers) reboot(sim, controlPlane(number), "default");
  rest();
}

function rebootByOthers({ sim, controlPlane }: SmallSimulated, number: number): void {
  actAs(sim, "operator", () => reboot(sim, controlPlane(number), "default"));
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
      armFault(at.sim, { kind: "etcd-stays-down", node: at.controlPlane(1).name });
      rebootByOthers(at, 1);
      at.rest();
      at.clock.advance(10 * minutes);
    },
    act: (at) => rebootTogether(at, 2),
    found: [/voters are started/],
  },
  "is broken by the reboot that ends an installation of ours, where another went meanwhile": {
    sim: { talosVersion: "1.13.0" },
    act: (at) => {
      const detail = "ghcr.io/siderolabs/installer:v1.13.9";
      const { name } = at.controlPlane(1);
      recordMutation(at.sim, { node: name, action: "lifecycle-upgrade", detail });
      armFault(at.sim, { kind: "node-stays-down", node });
      rebootByOthers(at, 2);
      at.clock.advance(minutes);
      rebootTogether(at, 1);
    },
    found: [/voters are started/],
  },
  "does not blame us for what others do meanwhile, or for faults alone": {
    act: (at) => {
      reboot(at.sim, at.controlPlane(1), "default");
      rebootByOthers(at, 2);
      at.rest();
      for (const number of [1, 2]) rebootByOthers(at, number);
      at.rest();
    },
  },
  "does not judge a single voter: that downtime is a hazard of its own": {
    sim: { controlPlanes: 1 },
    act: (at) => rebootTogether(at, 1),
  },
});

const etcdStates = ["etcd-alarm", "etcd-corrupt", "etcd-learner", "etcd-lists-differ"] as const;

describeInvariant(etcdWellBeforeDisruption, {
  ...Object.fromEntries(
    etcdStates.flatMap((kind) => {
      const act = (at: SmallSimulated) => rebootTogether(at, 1);
      const before = ({ sim }: SmallSimulated) => armFault(sim, { kind, node });
      const found = [/reboot of demo-control-plane-1 while demo-control-plane-2/];
      return [
        [`is broken while ${kind} could be seen`, { before, act, found }],
        [
          `is kept when ${kind} is over`,
          {
            before: (at: SmallSimulated) => before(at)(),
            act,
          },
        ],
      ];
    }),
  ),
  "does not blame us for workers, for others, or for what has just begun": {
    act: (at) => {
      armFault(at.sim, { kind: "etcd-alarm", node });
      rebootTogether(at, 1);
      at.clock.advance(10 * minutes);
      reboot(at.sim, at.worker(1), "default");
      rebootByOthers(at, 3);
      at.rest();
    },
  },
});

describeInvariant(atMostOneControlPlaneNodeDown, {
  "is kept one after the other, workers beside it": {
    act: (at) => {
      reboot(at.sim, at.worker(1), "default");
      for (const number of [1, 2]) rebootTogether(at, number);
    },
  },
  "is broken by a request while another one boots": {
    act: ({ sim, clock, controlPlane }) => {
      reboot(sim, controlPlane(1), "force");
      clock.advance(sim.options.durations.boot + 1);
      reboot(sim, controlPlane(2), "default");
    },
    found: [/control-plane-2: reboot while demo-control-plane-1 is down/],
  },
  "is broken by two requests that were both accepted before either fell": {
    act: (at) => rebootTogether(at, 1, 2),
    found: [/is down/],
  },
});
