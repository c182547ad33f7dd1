import type { Scenario } from "../scenario/scenario";

/** The failure without its details, so that two failures with the same cause compare equal. */
export function signatureOf(message: string): string {
  const [first = ""] = message.split("\n");
  return first
    .replace(/(control-plane|worker)-\d+/g, "$1")
    .replace(/\d+/g, "#")
    .slice(0, 80);
}

/** Simplifies a scenario as long as it fails in the same way. `fails` returns how a scenario fails, or undefined. */
export async function shrink(
  scenario: Scenario,
  fails: (scenario: Scenario) => Promise<string | undefined>,
): Promise<Scenario> {
  const first = await fails(scenario);
  if (first === undefined) return scenario;
  const signature = signatureOf(first);
  let smallest = scenario;
  for (let next: Scenario | undefined = scenario; next !== undefined;) {
    smallest = next;
    next = await firstThatFails(smallest, fails, signature);
  }
  return smallest;
}

async function firstThatFails(
  scenario: Scenario,
  fails: (scenario: Scenario) => Promise<string | undefined>,
  signature: string,
): Promise<Scenario | undefined> {
  for (const simpler of simplerScenarios(scenario)) {
    const message = await fails(simpler);
    if (message !== undefined && signatureOf(message) === signature) return simpler;
  }
  return undefined;
}

/** Slightly simpler scenarios, the biggest simplification first. */
function* simplerScenarios(scenario: Scenario): Generator<Scenario> {
  yield* withoutOne(scenario, "faults");
  yield* withoutOne(scenario, "actions");
  yield* withoutOne(scenario, "kills");
  yield* withoutOne(scenario, "defects");
  yield* withoutOne(scenario, "refreshes");
  if (scenario.destroys) yield { ...scenario, destroys: false };
  yield* withFewerNodes(scenario);
  yield* withSimplerCluster(scenario);
  yield* withSimplerRequest(scenario);
  yield* withSimplerTimes(scenario, "faults");
  yield* withSimplerTimes(scenario, "actions");
  yield* withEarlierKills(scenario);
}

function* withoutOne(
  scenario: Scenario,
  part: "faults" | "actions" | "kills" | "defects" | "refreshes",
): Generator<Scenario> {
  const items: readonly unknown[] = scenario[part] ?? [];
  if (items.length > 1) yield { ...scenario, [part]: [] };
  for (const index of items.keys()) {
    yield { ...scenario, [part]: items.filter((_item, at) => at !== index) };
  }
}

function* withFewerNodes(scenario: Scenario): Generator<Scenario> {
  const { controlPlanes = 3, workers = 2 } = scenario.sim;
  for (const fewer of [0, 1, 2, 3, 5].filter((count) => count < workers))
    yield { ...scenario, sim: { ...scenario.sim, workers: fewer } };
  for (const fewer of [1, 3, 5].filter((count) => count < controlPlanes))
    yield { ...scenario, sim: { ...scenario.sim, controlPlanes: fewer } };
}

const plainParts = ["durations", "workloads", "bootloader", "schematic"] as const;

function* withSimplerCluster(scenario: Scenario): Generator<Scenario> {
  for (const name of plainParts) {
    if (!(name in scenario.sim)) continue;
    yield { ...scenario, sim: without(scenario.sim, name) };
  }
}

const keptArguments = ["talosVersion", "kubernetesVersion"];

function* withSimplerRequest(scenario: Scenario): Generator<Scenario> {
  for (const name of Object.keys(scenario.request)) {
    if (keptArguments.includes(name)) continue;
    yield { ...scenario, request: without(scenario.request, name) };
  }
  if (scenario.request["upgradeType"] === "both")
    yield { ...scenario, request: { ...scenario.request, upgradeType: "os" } };
}

/** Faults and actions that begin at once and never end are simpler to read. */
function* withSimplerTimes(scenario: Scenario, part: "faults" | "actions"): Generator<Scenario> {
  const items = scenario[part] ?? [];
  for (const [index, each] of items.entries()) {
    const replaced = (item: typeof each): Scenario => ({
      ...scenario,
      [part]: items.map((other, at) => (at === index ? item : other)),
    });
    const { lastsMs: _lastsMs, ...lasting } = each;
    if (each.lastsMs !== undefined) yield replaced(lasting);
    if (each.begins.kind !== "time" || each.begins.ms !== 0)
      yield replaced({ ...each, begins: { kind: "time", ms: 0 } });
  }
}

/** An earlier kill is simpler to read: tries half and a tenth of its event number. */
function* withEarlierKills(scenario: Scenario): Generator<Scenario> {
  for (const [index, kill] of scenario.kills.entries()) {
    if (kill.pauseMs > 1_000)
      yield {
        ...scenario,
        kills: scenario.kills.map((other, at) =>
          at === index ? { ...kill, pauseMs: 1_000 } : other,
        ),
      };
  }
}

function without<T extends object>(object: T, name: string): T {
  const kept: Partial<T> = { ...object };
  Reflect.deleteProperty(kept, name);
  return kept as T;
}

/** A POSIX shell command that replays the scenario. */
export function commandFor(scenario: Scenario): string {
  const text = JSON.stringify(scenario).replaceAll("'", String.raw`'\''`);
  return `npm run simulate -- --scenario '${text}'`;
}
