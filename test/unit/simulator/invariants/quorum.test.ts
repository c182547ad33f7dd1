import {
  atMostOneControlPlaneNodeDown,
  etcdHealthyBeforeDisruption,
  neverBelowQuorum,
} from "../../../../simulator/invariants/quorum";
import { armFault } from "../../../../simulator/cluster/faults";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs, recordMutation } from "../../../../simulator/cluster/record";
import type { SmallCluster } from "../cluster/fixtures/small-cluster";
import { describeInvariant } from "./fixture";

const minutes = 60_000;
const node = "demo-control-plane-2";

/** Reboots these control-plane nodes concurrently. */
function rebootTogether({ sim, controlPlane, rest }: SmallCluster, ...numbers: number[]): void {
  for (const number of numbers) reboot(sim, controlPlane(number), "default");
  rest();
}

function rebootByOthers({ sim, controlPlane }: SmallCluster, number: number): void {
  actAs(sim, "operator", () => reboot(sim, controlPlane(number), "default"));
}

describeInvariant(neverBelowQuorum, {
  "holds with one of three nodes down": {
    act: (at) => {
      for (const number of [1, 2]) rebootTogether(at, number);
    },
  },
  "fails if the client takes two nodes down": {
    act: (at) => rebootTogether(at, 1, 2),
    found: [/^1 of 3 voters are started$/],
  },
  "fails if the client takes a node down while another has long been down": {
    before: (at) => {
      armFault(at.sim, { kind: "etcd-stays-down", node: at.controlPlane(1).name });
      rebootByOthers(at, 1);
      at.rest();
      at.clock.advance(10 * minutes);
    },
    act: (at) => rebootTogether(at, 2),
    found: [/voters are started/],
  },
  "fails on the reboot after an installation if another node went down meanwhile": {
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
  "ignores quorum loss caused only by other actors or faults": {
    act: (at) => {
      reboot(at.sim, at.controlPlane(1), "default");
      rebootByOthers(at, 2);
      at.rest();
      for (const number of [1, 2]) rebootByOthers(at, number);
      at.rest();
    },
  },
  "exempts a single voter, whose downtime is a separate hazard": {
    sim: { controlPlanes: 1 },
    act: (at) => rebootTogether(at, 1),
  },
});

const etcdStates = ["etcd-alarm", "etcd-corrupt", "etcd-learner", "etcd-lists-differ"] as const;

describeInvariant(etcdHealthyBeforeDisruption, {
  ...Object.fromEntries(
    etcdStates.flatMap((kind) => {
      const act = (at: SmallCluster) => rebootTogether(at, 1);
      const before = ({ sim }: SmallCluster) => armFault(sim, { kind, node });
      const found = [/reboot of demo-control-plane-1 while demo-control-plane-2/];
      return [
        [`is broken while ${kind} could be seen`, { before, act, found }],
        [
          `is kept when ${kind} is over`,
          {
            before: (at: SmallCluster) => before(at)(),
            act,
          },
        ],
      ];
    }),
  ),
  "ignores workers, other actors and new problems": {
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
  "holds for sequential reboots with concurrent workers": {
    act: (at) => {
      reboot(at.sim, at.worker(1), "default");
      for (const number of [1, 2]) rebootTogether(at, number);
    },
  },
  "fails on a request while another node is booting": {
    act: ({ sim, clock, controlPlane }) => {
      reboot(sim, controlPlane(1), "force");
      clock.advance(sim.options.durations.boot + 1);
      reboot(sim, controlPlane(2), "default");
    },
    found: [/control-plane-2: reboot while demo-control-plane-1 is down/],
  },
  "fails on two requests that were accepted before either node went down": {
    act: (at) => rebootTogether(at, 1, 2),
    found: [/is down/],
  },
});
