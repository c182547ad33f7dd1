import type { Story } from "../scenario/scenario";

/** The failure without its details, so that two failures with the same cause compare equal. */
export function signatureOf(message: string): string {
  const [first = ""] = message.split("\n");
  return first
    .replace(/(control-plane|worker)-\d+/g, "$1")
    .replace(/\d+/g, "#")
    .slice(0, 80);
}

/** Simplifies a story as long as it fails in the same way. `fails` returns how a story fails, or undefined. */
export async function shrink(
  story: Story,
  fails: (story: Story) => Promise<string | undefined>,
): Promise<Story> {
  const first = await fails(story);
  if (first === undefined) return story;
  const signature = signatureOf(first);
  let smallest = story;
  for (let next: Story | undefined = story; next !== undefined;) {
    smallest = next;
    next = await firstThatFails(smallest, fails, signature);
  }
  return smallest;
}

async function firstThatFails(
  story: Story,
  fails: (story: Story) => Promise<string | undefined>,
  signature: string,
): Promise<Story | undefined> {
  for (const simpler of simplerStories(story)) {
    const message = await fails(simpler);
    if (message !== undefined && signatureOf(message) === signature) return simpler;
  }
  return undefined;
}

/** Slightly simpler stories, the biggest simplification first. */
function* simplerStories(story: Story): Generator<Story> {
  yield* withoutOne(story, "faults");
  yield* withoutOne(story, "deeds");
  yield* withoutOne(story, "kills");
  yield* withoutOne(story, "defects");
  yield* withoutOne(story, "refreshes");
  if (story.destroys) yield { ...story, destroys: false };
  yield* withFewerNodes(story);
  yield* withSimplerWorld(story);
  yield* withSimplerWish(story);
  yield* withSimplerTimes(story, "faults");
  yield* withSimplerTimes(story, "deeds");
  yield* withEarlierKills(story);
}

function* withoutOne(
  story: Story,
  part: "faults" | "deeds" | "kills" | "defects" | "refreshes",
): Generator<Story> {
  const items: readonly unknown[] = story[part] ?? [];
  if (items.length > 1) yield { ...story, [part]: [] };
  for (const index of items.keys()) {
    yield { ...story, [part]: items.filter((_item, place) => place !== index) };
  }
}

function* withFewerNodes(story: Story): Generator<Story> {
  const { controlPlanes = 3, workers = 2 } = story.world;
  for (const fewer of [0, 1, 2, 3, 5].filter((count) => count < workers))
    yield { ...story, world: { ...story.world, workers: fewer } };
  for (const fewer of [1, 3, 5].filter((count) => count < controlPlanes))
    yield { ...story, world: { ...story.world, controlPlanes: fewer } };
}

const plainParts = ["durations", "workloads", "bootloader", "schematic"] as const;

function* withSimplerWorld(story: Story): Generator<Story> {
  for (const name of plainParts) {
    if (!(name in story.world)) continue;
    yield { ...story, world: without(story.world, name) };
  }
}

const keptArguments = ["talosVersion", "kubernetesVersion"];

function* withSimplerWish(story: Story): Generator<Story> {
  for (const name of Object.keys(story.request)) {
    if (keptArguments.includes(name)) continue;
    yield { ...story, request: without(story.request, name) };
  }
  if (story.request["upgradeType"] === "both")
    yield { ...story, request: { ...story.request, upgradeType: "os" } };
}

/** Faults and deeds that begin at once and last are simpler to read. */
function* withSimplerTimes(story: Story, part: "faults" | "deeds"): Generator<Story> {
  const items = story[part] ?? [];
  for (const [index, each] of items.entries()) {
    const replaced = (item: typeof each): Story => ({
      ...story,
      [part]: items.map((other, place) => (place === index ? item : other)),
    });
    const { lastsMs: _lastsMs, ...lasting } = each;
    if (each.lastsMs !== undefined) yield replaced(lasting);
    if (each.begins.kind !== "time" || each.begins.ms !== 0)
      yield replaced({ ...each, begins: { kind: "time", ms: 0 } });
  }
}

/** An earlier kill is simpler to read: tries half and a tenth of its event number. */
function* withEarlierKills(story: Story): Generator<Story> {
  for (const [index, kill] of story.kills.entries()) {
    if (kill.pauseMs > 1_000)
      yield {
        ...story,
        kills: story.kills.map((other, place) =>
          place === index ? { ...kill, pauseMs: 1_000 } : other,
        ),
      };
  }
}

function without<T extends object>(object: T, name: string): T {
  const kept: Partial<T> = { ...object };
  Reflect.deleteProperty(kept, name);
  return kept as T;
}

/** A POSIX shell command that plays the story again. */
export function commandFor(story: Story): string {
  const text = JSON.stringify(story).replaceAll("'", String.raw`'\''`);
  return `npm run simulate -- --story '${text}'`;
}
