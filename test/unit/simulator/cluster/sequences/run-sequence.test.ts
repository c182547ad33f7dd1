import assert from "node:assert/strict";
import { playOn, type Procedure } from "../../../../../simulator/cluster/play";
import {
  bootPhases,
  rebootPhases,
  runSequence,
  type Sequence,
  SequenceError,
  stageUpgradePhases,
  upgradePhases,
} from "../../../../../simulator/cluster/sequences/run-sequence";
import { collectEvents, smallSimulated } from "../fixtures/small-world";

function sequence(work: Sequence["work"]): Sequence {
  const phases = [
    { name: "one", tasks: ["first", "second"] },
    { name: "two", tasks: [] },
  ];
  return { name: "reboot", actorId: "me", stage: "rebooting", phases, work };
}

describe("runSequence", () => {
  it("tells each phase and task, does its work in between, and sets the stage", () => {
    const { sim, rest, worker } = smallSimulated();
    const events = collectEvents(sim, worker(1));
    const done: string[] = [];
    const work = {
      *one(): Procedure {
        done.push(`${worker(1).sequence ?? ""} ${worker(1).stage}`);
        yield 5;
      },
    };
    playOn(sim, worker(1), runSequence(sim, worker(1), sequence(work)));
    rest();
    assert.deepEqual(done, ["reboot rebooting"]);
    assert.equal(worker(1).sequence, undefined);
    const told = events.map((event) => {
      if (event.kind === "phase") return `${event.phase} ${event.action}`;
      if (event.kind === "task") return `${event.task} ${event.action}`;
      return event.kind === "sequence" ? `${event.sequence} ${event.action}` : event.kind;
    });
    assert.deepEqual(told, [
      "reboot START",
      "machine-status",
      "one START",
      "first START",
      "second START",
      "first STOP",
      "second STOP",
      "one STOP",
      "two START",
      "two STOP",
      "reboot STOP",
    ]);
  });

  it("ends with Talos' words when a phase fails", () => {
    const { sim, worker } = smallSimulated();
    const work = {
      *two(): Procedure {
        yield* [];
        throw new SequenceError("no disk");
      },
    };
    const procedure = runSequence(sim, worker(1), sequence(work));
    assert.throws(
      () => procedure.next(),
      /^Error: sequence failed: error running phase 2 in reboot sequence: task 1\/1: failed, no disk$/,
    );
    assert.equal(worker(1).sequence, undefined);
  });
});

const names = (phases: readonly { name: string }[]) => phases.map(({ name }) => name).join(" ");

// internal/app/machined/pkg/runtime/v1alpha1/v1alpha1_sequencer.go at each tag.
describe("phases", () => {
  const cases: Readonly<Record<string, readonly [ReturnType<typeof upgradePhases>, string]>> = {
    "of an upgrade on v1.9.5": [
      upgradePhases("1.9.5", false),
      "drain cleanup dbus stopServices unmountUser unmount unmountBind unmountSystem volumeFinalize upgrade meta kexec stopEverything reboot",
    ],
    "of an upgrade on v1.12.0, without kexec for a power cycle": [
      upgradePhases("1.12.0", true),
      "drain cleanup dbus stopServices unmount unmountBind unmountSystem volumeFinalize upgrade meta stopEverything reboot",
    ],
    "of an upgrade on v1.14.0-rc.1": [
      upgradePhases("1.14.0-rc.1", false),
      "denyNewServices drain cleanup dbus stopServices unmount unmountBind unmountPromotable unmountSystem volumeFinalize upgrade meta kexec stopEverything reboot",
    ],
    "of a reboot": [
      rebootPhases("1.12.0", "default"),
      "cleanup dbus stopServices umount unmountBind unmountSystem volumeFinalize kexec stopEverything reboot",
    ],
    "of a reboot by force": [rebootPhases("1.12.0", "force"), "reboot"],
  };
  for (const [name, [phases, expected]] of Object.entries(cases))
    it(name, () => assert.equal(names(phases), expected));

  it("of a staged upgrade: no drain, no installer", () => {
    assert.doesNotMatch(names(stageUpgradePhases("1.12.0", false)), /drain|upgrade/);
  });

  it("of a boot end with all services", () => {
    assert.equal(bootPhases("1.12.0").at(-1)?.tasks[0], "startAllServices");
    assert.match(names(bootPhases("1.12.0")), /udevSetup/);
    assert.doesNotMatch(names(bootPhases("1.14.0")), /udevSetup/);
  });

  it("stop all services before each reboot that is not forced: the tracker waits for that task", () => {
    for (const talos of ["1.9.5", "1.10.0", "1.11.0", "1.12.0", "1.13.0", "1.14.0"])
      for (const phases of [upgradePhases(talos, false), rebootPhases(talos, "powercycle")])
        assert.deepEqual(phases.at(-2)?.tasks, ["stopAllServices"]);
  });
});
