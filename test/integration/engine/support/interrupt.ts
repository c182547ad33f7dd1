import type { LogEntry, SimulatedChange } from "../../../../simulator/cluster/types";
import { type CommandOutcome, type StartedCommand, succeed } from "./engine";
import { assertNothingLeft, endLanguageHostsOf, signalProvider, whenProviderExits } from "./traces";
import { evaluate, stepsIn, type Evaluation } from "./evaluate";
import { openPendingUpgrade, type Scenario, type PendingUpgrade } from "./pending-upgrade";
import { waitUntil } from "../../wire/wait-until";

/** Something that interrupts a run. */
export interface Interruption {
  /** Before the run begins. */
  readonly prepare?: (upgrade: PendingUpgrade) => Promise<void> | void;
  /** At the step. */
  readonly act: (upgrade: PendingUpgrade, run: StartedCommand) => Promise<void> | void;
  /** After the run: checks how it ended, and repairs what the interruption has broken. */
  readonly after?: (upgrade: PendingUpgrade, outcome: CommandOutcome) => Promise<void> | void;
  /** Always called in the end. */
  readonly cleanUp?: (upgrade: PendingUpgrade) => void;
}

/** Interrupts a run at a step, or at its start if none is given, and then runs `pulumi up` again. */
export async function interruptAtStep(
  scenario: Scenario,
  step: string | undefined,
  interruption: Interruption,
): Promise<Evaluation> {
  const upgrade = await openPendingUpgrade(scenario);
  try {
    await interruption.prepare?.(upgrade);
    const outcome = await runInterrupted(upgrade, step, interruption);
    await whenProviderExits(upgrade.fixture);
    await interruption.after?.(upgrade, outcome);
    await assertNothingLeft(upgrade.fixture, { but: ["lease", "record", "cordon", "annotation"] });
    await whenOnlyControlPlaneIsBack(upgrade);
    const resumedAt = upgrade.fixture.simulator.sim.log.length;
    return await evaluate(upgrade, await upgrade.runUp(), resumedAt);
  } finally {
    endLanguageHostsOf(upgrade.fixture);
    interruption.cleanUp?.(upgrade);
    upgrade.close();
  }
}

/** While the only control-plane node reboots, `pulumi up` fails with the advice to wait for it. */
async function whenOnlyControlPlaneIsBack({ scenario, fixture }: PendingUpgrade): Promise<void> {
  if (scenario.controlPlanes > 1) return;
  const isOfReboot = ({ node, action }: LogEntry): boolean =>
    node === "demo-control-plane-1" && ["upgrade", "reboot", "down", "ready"].includes(action);
  const { log } = fixture.simulator.sim;
  const isBack = (): boolean => (log.findLast(isOfReboot)?.action ?? "ready") === "ready";
  await waitUntil("the only control-plane node is back", isBack, 600_000);
}

async function runInterrupted(
  upgrade: PendingUpgrade,
  step: string | undefined,
  { act }: Interruption,
): Promise<CommandOutcome> {
  const { sim } = upgrade.fixture.simulator;
  const run = upgrade.up();
  let acted = step === undefined ? Promise.resolve(act(upgrade, run)) : undefined;
  const listener = (change: SimulatedChange): void => {
    if (acted !== undefined || step === undefined) return;
    if (change.kind !== "log" || !stepsIn(sim.log).includes(step)) return;
    acted = Promise.resolve(act(upgrade, run));
  };
  sim.listeners.add(listener);
  try {
    const outcome = await run.ended;
    if (acted === undefined) throw new Error(`${String(step)} did not come:\n${outcome.output}`);
    await acted;
    return outcome;
  } finally {
    sim.listeners.delete(listener);
  }
}

/** The steps of an uninterrupted upgrade. Throws if that run fails. */
export async function stepsOf(scenario: Scenario): Promise<readonly string[]> {
  const upgrade = await openPendingUpgrade(scenario);
  try {
    const outcome = succeed(await upgrade.runUp());
    const { problems } = await evaluate(upgrade, outcome, 0);
    if (problems.length > 0) throw new Error(problems.join("; "));
    return stepsIn(upgrade.fixture.simulator.sim.log);
  } finally {
    upgrade.close();
  }
}

/** Kills the provider by SIGKILL at a step, and runs `pulumi up` again. */
export function killAtStep(scenario: Scenario, step: string): Promise<Evaluation> {
  const act: Interruption["act"] = ({ fixture }) => {
    signalProvider(fixture, "SIGKILL");
  };
  return interruptAtStep(scenario, step, { act });
}
