import { readProfile, updateProfile } from "../../provider/inputs/profile";
import type { SupportMatrix } from "../../provider/model/releases";
import type { Request } from "../../provider/model/request";
import { nothingUnresolved } from "../../provider/model/unresolved";
import { observe } from "../../provider/observe/observe";
import { makePlan } from "../../provider/plan/make-plan";
import type { Ports } from "../../provider/ports";
import type { RunGate, RunRecord, UpgradeRun } from "../../provider/run/job/run-state";
import { createStopping } from "../../provider/run/job/stopping";
import type { RunEvent } from "../../provider/state/next-record";
import { withAllowScope } from "../../provider/plan/allow-scope";

/** A run record that no later run reads. */
interface MemoryRecord extends RunRecord {
  readonly events: readonly RunEvent[];
}

const openGate: RunGate = {
  mayStartHop: () => Promise.resolve(true),
  checkBeforeNode: () => Promise.resolve(),
};

/**
 * A first run on a simulated cluster, without a Lease, Pulumi's state or earlier stacks. `matrix` is the release data,
 * by default the bundled one.
 */
export function inMemoryRun(
  ports: Ports,
  request: Request,
  matrix?: SupportMatrix,
): UpgradeRun & { readonly record: MemoryRecord } {
  const { clock, files } = ports;
  const readProfileFile = async (path: string | undefined) => {
    if (path === undefined) return undefined;
    const text = await files.readText(path);
    return text === undefined ? undefined : readProfile(text, path);
  };
  const record = memoryRecord();
  let scoped = request;
  return {
    ports,
    request,
    clusterName: "demo",
    toolVersion: "0.0.0",
    unresolved: nothingUnresolved,
    record,
    gate: openGate,
    neededBackups: () => Promise.resolve([]),
    stopping: createStopping({ clock, deadlineMs: request.timeouts.runMs }),
    observe: (focus) => observe(ports, request, { focus }),
    plan: async (snapshot) => {
      scoped = withAllowScope(scoped, snapshot, undefined);
      const lastHop = record.events.findLast((event) => event.kind === "hop-changed")?.hop;
      return makePlan(snapshot, scoped, {
        matrix,
        lastHop,
        profile: await readProfileFile(request.profile),
      });
    },
    updateProfile: async (path, versions) => {
      const text = (await files.readText(path)) ?? "";
      await files.writeText(path, updateProfile(text, versions, path), 0o644);
    },
  };
}

function memoryRecord(): MemoryRecord {
  const events: RunEvent[] = [];
  return { events, note: (event) => void events.push(event), flush: () => Promise.resolve() };
}
