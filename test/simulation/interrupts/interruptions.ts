import assert from "node:assert/strict";
import { memoryFiles, type MemoryFiles } from "../../../simulator/in-process/memory-files";
import { armFault } from "../../../simulator/cluster/faults";
import type { StopReason } from "../../../provider/ports/external";
import { drive, codesOf, pass } from "../runner/runs";
import type { Fixture } from "../runner/fixture";
import type { Consequence, Interrupted, Interruption } from "./cell";
import { assertNothingLeft, assertSchedulable, checkRun, leaseHolders } from "./check-cell";

/** `kill -9` of the provider. */
export const killed: Interruption = {
  name: "kill -9",
  losesState: true,
  inject: ({ kill }) => {
    kill();
    return {};
  },
};

const cancelled: StopReason = { cause: "cancelled", reason: "Pulumi was interrupted" };
const orphaned: StopReason = {
  cause: "engine-gone",
  reason: "Pulumi has ended without waiting for this run",
};

/** The first Ctrl-C: the engine asks the provider to stop, and waits for its result. */
const interruptedOnce: Interruption = {
  name: "SIGINT once",
  inject: (interrupted) => requestStop(interrupted, cancelled),
};

/** A second Ctrl-C: the engine ends its provider by a signal (sdk/go/common/util/cmdutil/child_unix.go). */
const interruptedTwice: Interruption = {
  name: "SIGINT twice",
  losesState: true,
  inject: ({ run, kill, afterEvents }, { number }) => {
    run.requestStop(cancelled);
    afterEvents(number % 6, () => void run.end("SIGINT").then(kill));
    return {};
  },
};

/** SIGTERM from a service manager or a CI runner: the process has seconds to finish. */
const terminated: Interruption = {
  name: "SIGTERM",
  losesState: true,
  inject: ({ run, kill }) => {
    void run.end("SIGTERM").then(kill);
    return {};
  },
};

/** The Pulumi CLI is gone, so nobody receives the result. */
const orphanedRun: Interruption = {
  name: "CLI killed",
  losesState: true,
  inject: (interrupted) => requestStop(interrupted, orphaned),
};

/** A run that is asked to stop begins no new change, leaves the cluster healthy and clean, and says so. */
function requestStop({ run, fixture }: Interrupted, request: StopReason): Consequence {
  const { sim } = fixture;
  const downs = (): number => sim.log.filter(({ action }) => action === "down").length;
  const before = downs();
  run.requestStop(request);
  return {
    verify: () => {
      const codes = codesOf(run).filter((code) => code !== "RUN_STOPPED");
      assert.deepEqual(codes, [], "unexpected error codes");
      assert.ok(downs() - before <= 1, "only the node in flight goes down");
      for (const { name, isUp } of sim.nodes.values()) assert.ok(isUp, `${name} is down`);
      assertSchedulable(sim);
      // The next run verifies a stopped Kubernetes upgrade against the baselines on the Nodes.
      assertNothingLeft(sim, ["record", "baselines"]);
    },
  };
}

/** Shorter than a call with its retry; longer than the Lease; longer than every deadline of a step. */
const cuts = { "20 s": 20_000, "3 min": 180_000, "2 h": 7_200_000 } as const;

function networkCut(length: keyof typeof cuts): Interruption {
  return {
    name: `network cut for ${length}`,
    inject: ({ network, fixture }) => {
      network.cut();
      fixture.clock.after(cuts[length], () => {
        network.restore();
      });
      return {
        // The next run uses the same network, so it must wait.
        afterwards: async () => {
          while (network.isCut) await pass(fixture, 10_000);
        },
      };
    },
  };
}

/** How long a run may rely on its last lease renewal. */
const leaseGraceMs = 10_000;

/** Somebody takes over the Lease while its holder is still running. */
const leaseStolen: Interruption = {
  name: "lease stolen",
  inject: ({ run, fixture }) => {
    const { sim, clock } = fixture;
    let stolenAt: number | undefined;
    clock.after(0, () => {
      if (steal(fixture)) stolenAt = clock.now();
    });
    return {
      verify: () => {
        const codes = codesOf(run).filter((code) => code !== "LEASE_LOST");
        assert.deepEqual(codes, [], "unexpected error codes");
        const since = stolenAt ?? Infinity;
        const late = sim.log.filter(
          ({ action, at }) => action === "acts" && at > since + leaseGraceMs,
        );
        assert.deepEqual(late, [], "the run acted after losing the Lease");
      },
    };
  },
};

/** False if there is no held Lease or no API server. */
function steal({ sim }: Fixture): boolean {
  const serves = [...sim.nodes.values()].some(
    ({ isUp, staticPods }) => isUp && staticPods.get("kube-apiserver")?.isReady === true,
  );
  if (!serves || sim.etcd.leader === undefined) return false;
  const [lease] = sim.kubernetes.list("Lease");
  if (lease === undefined || leaseHolders(sim).length === 0) return false;
  const holderIdentity = "eve@desk, stack x, process 2, run thief";
  sim.kubernetes.update({ ...lease, spec: { ...(lease.spec as object), holderIdentity } });
  return true;
}

/** Alternates: the second `up` is refused, or waits for the Lease. */
const secondUp: Interruption = {
  name: "second up",
  inject: ({ run, fixture, start }, { number }) => {
    const request = number % 2 === 0 ? {} : { lease: { waitSeconds: 86_400 } };
    const second = start({ name: "second", request, files: copyOf(fixture.files) });
    return {
      afterwards: () => drive(fixture.clock, second.isOver),
      verify: () => {
        assert.equal(run.outcome?.kind, "done", "the first is not disturbed");
        checkRun(second, fixture.sim);
      },
    };
  },
};

/** A copy of the disk, for an `up` from another directory. */
function copyOf(files: MemoryFiles): MemoryFiles {
  const copy = memoryFiles();
  for (const [path, bytes] of files.contents) copy.writeBytes(path, bytes);
  return copy;
}

/** The errors that a full disk may cause. */
const diskErrors: readonly string[] = ["DISK_FULL", "BACKUP_FAILED", "FILE_UNUSABLE"];

/** The disk is full from this write until the run has ended. */
const diskFull: Interruption = {
  name: "disk full",
  at: "write",
  inject: ({ run, fixture }) => {
    const clear = armFault(fixture.sim, { kind: "disk-full" });
    return {
      afterwards: clear,
      verify: () => {
        const codes = codesOf(run).filter((code) => !diskErrors.includes(code));
        assert.deepEqual(codes, [], "unexpected error codes");
      },
    };
  },
};

/** All interruptions except the kill. */
export const otherInterruptions: readonly Interruption[] = [
  interruptedOnce,
  interruptedTwice,
  terminated,
  orphanedRun,
  networkCut("20 s"),
  networkCut("3 min"),
  networkCut("2 h"),
  leaseStolen,
  secondUp,
  diskFull,
];

export function interruptionNamed(name: string): Interruption {
  const all = [killed, ...otherInterruptions];
  const found = all.find((each) => each.name === name);
  if (found !== undefined) return found;
  throw new Error(
    `Unknown interruption "${name}". Choose from: ${all.map((each) => each.name).join(", ")}.`,
  );
}
