import type { LogEntry, SimulatedChange } from "../../../../simulator/cluster/types";
import { type CommandOutcome, type StartedCommand, succeed } from "./engine";
import { assertNothingLeft, endLanguageHostsOf, signalProvider, whenProviderExits } from "./traces";
import { evaluate, stepsIn, type Evaluation } from "./evaluate";
import { openScene, type Scenario, type Scene } from "./scene";
import { waitUntil } from "../../wire/wait-until";

/** Something that interrupts a run. */
export interface Interruption {
  /** Before the run begins. */
  readonly prepare?: (scene: Scene) => Promise<void> | void;
  /** At the step. */
  readonly act: (scene: Scene, run: StartedCommand) => Promise<void> | void;
  /** After the run: checks how it ended, and repairs what the interruption has broken. */
  readonly after?: (scene: Scene, outcome: CommandOutcome) => Promise<void> | void;
  /** Always called in the end. */
  readonly cleanUp?: (scene: Scene) => void;
}

/** Interrupts a run at a step, or at its start if none is given, and then runs `pulumi up` again. */
export async function interruptAtStep(
  scenario: Scenario,
  step: string | undefined,
  interruption: Interruption,
): Promise<Evaluation> {
  const scene = await openScene(scenario);
  try {
    await interruption.prepare?.(scene);
    const outcome = await runInterrupted(scene, step, interruption);
    await whenProviderExits(scene.stage);
    await interruption.after?.(scene, outcome);
    await assertNothingLeft(scene.stage, { but: ["lease", "record", "cordon", "annotation"] });
    await whenOnlyControlPlaneIsBack(scene);
    const resumedAt = scene.stage.simulator.sim.log.length;
    return await evaluate(scene, await scene.runUp(), resumedAt);
  } finally {
    endLanguageHostsOf(scene.stage);
    interruption.cleanUp?.(scene);
    scene.close();
  }
}

/** While the only control-plane node reboots, `pulumi up` fails with the advice to wait for it. */
async function whenOnlyControlPlaneIsBack({ scenario, stage }: Scene): Promise<void> {
  if (scenario.controlPlanes > 1) return;
  const isOfReboot = ({ node, action }: LogEntry): boolean =>
    node === "demo-control-plane-1" && ["upgrade", "reboot", "down", "ready"].includes(action);
  const { log } = stage.simulator.sim;
  const isBack = (): boolean => (log.findLast(isOfReboot)?.action ?? "ready") === "ready";
  await waitUntil("the only control-plane node is back", isBack, 600_000);
}

async function runInterrupted(
  scene: Scene,
  step: string | undefined,
  { act }: Interruption,
): Promise<CommandOutcome> {
  const { sim } = scene.stage.simulator;
  const run = scene.up();
  let acted = step === undefined ? Promise.resolve(act(scene, run)) : undefined;
  const listener = (change: SimulatedChange): void => {
    if (acted !== undefined || step === undefined) return;
    if (change.kind !== "log" || !stepsIn(sim.log).includes(step)) return;
    acted = Promise.resolve(act(scene, run));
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
  const scene = await openScene(scenario);
  try {
    const outcome = succeed(await scene.runUp());
    const { problems } = await evaluate(scene, outcome, 0);
    if (problems.length > 0) throw new Error(problems.join("; "));
    return stepsIn(scene.stage.simulator.sim.log);
  } finally {
    scene.close();
  }
}

/** Kills the provider by SIGKILL at a step, and runs `pulumi up` again. */
export function killAtStep(scenario: Scenario, step: string): Promise<Evaluation> {
  const act: Interruption["act"] = ({ stage }) => {
    signalProvider(stage, "SIGKILL");
  };
  return interruptAtStep(scenario, step, { act });
}
