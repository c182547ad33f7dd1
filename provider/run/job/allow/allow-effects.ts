import { splitEntry } from "../../../errors/allow-entries";
import {
  acceptLossEntry,
  type AllowFields,
  coversDowngrade,
  lossEntry,
  allowedSubjects,
} from "../../../model/allow";
import { extensionName } from "../../../model/images";
import { describeMove, type Hop } from "../../../model/plan";
import { counted, listed } from "../../../model/text";
import { acceptableLosses } from "../../../model/unresolved";
import { isOlder } from "../../../model/version";
import { unlessPortError } from "../../../ports";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { workloadOf } from "../../../workloads/workload";
import type { RunState } from "../run-state";

/** Records what was done because of `entry`, whose version may be omitted. */
export function noteEffect(run: RunState, entry: string, object: string): void {
  const inForce = run.request.allow.filter(({ isInForce }) => isInForce).map(({ text }) => text);
  const written = inForce.find((each) => each === entry || splitEntry(each).bare === entry);
  if (written !== undefined) run.summary.noteAllowEffect(written, object);
}

/** Call before the first change. */
export async function rememberStart(run: RunState): Promise<void> {
  const readyPods = new Map<string, number>();
  for (const workload of allowedSubjects(run.request, "lose-workload")) {
    const pods = (await readPods(run, workload)) ?? [];
    readyPods.set(workload, pods.filter(({ ready }) => ready).length);
  }
  run.summary.atStart = { hops: run.planned.plan.hops, readyPods };
}

/** Call once the run has succeeded. One sentence for each entry of `allow` that had an effect, with its objects. */
export async function describeEffects(run: RunState): Promise<readonly string[]> {
  noteHops(run);
  noteNodes(run);
  await noteLostWorkloads(run);
  return [...run.summary.allowEffects].map(
    ([entry, objects]) => `Allowed by "${entry}": ${listed([...objects], 10)}.`,
  );
}

function noteHops(run: RunState): void {
  const isDone = ({ kind, to }: Hop): boolean =>
    !run.planned.plan.waiting?.some((each) => each.kind === kind && each.to === to);
  for (const hop of run.summary.atStart.hops.filter(isDone)) {
    const move = describeMove(hop);
    for (const hazard of hop.hazards) noteEffect(run, hazard, move);
    for (const version of hop.repairs ?? []) noteEffect(run, `repair-from:${version}`, move);
    noteEffect(run, `retry-fallback:${hop.to}`, move);
    noteWaivedChecks(run, hop);
  }
}

/** Only the preview knows which objects these entries affect, so the result names the hop. */
function noteWaivedChecks(run: RunState, hop: Hop): void {
  const move = describeMove(hop);
  for (const signal of acceptableLosses)
    noteEffect(run, acceptLossEntry(signal, hop.to), `no stop for ${signal} in ${move}`);
  if (hop.kind === "talos") {
    noteEffect(run, "small-boot-partition", `no minimum size of boot partitions in ${move}`);
    noteEffect(run, "manual-step", `no stop for manual steps in ${move}`);
  }
  if (hop.kind !== "kubernetes") return;
  noteEffect(run, "prune-manifests", `pruning in ${move}`);
  noteEffect(run, "downgrade-manifests", `no stop for downgrades of add-ons in ${move}`);
  for (const object of allowedSubjects(run.request, "reset-manifest"))
    noteEffect(run, `reset-manifest:${object}`, `Talos' values for ${object}`);
}

function noteNodes(run: RunState): void {
  const { before, snapshot, request, changes } = run;
  for (const old of before.nodes) {
    const { name, talosVersion: running } = old;
    const node = snapshot.nodes.find((each) => each.name === name);
    if (
      node === undefined ||
      !changes.begun.some((each) => !("node" in each) || each.node === name)
    )
      continue;
    noteEffect(run, `retry-fallback:${name}`, `another try on ${name}`);
    const target = node.talosVersion;
    for (const from of allowedSubjects(request, "downgrade-from"))
      if (isOlder(target, running) && coversDowngrade(from, { running, target }))
        noteEffect(run, `downgrade-from:${from}`, `${name} to Talos ${target}`);
    const kept = new Set(node.extensions.map((each) => each.name));
    for (const extension of old.extensions.filter((each) => !kept.has(each.name)))
      noteEffect(run, namingEntry(request, extension.name), `${name} lost ${extension.name}`);
    for (const id of old.staged === undefined
      ? []
      : allowedSubjects(request, "retry-configuration"))
      noteEffect(run, `retry-configuration:${id}`, `the staged configuration of ${name}`);
  }
}

/** The entry may name the extension with its publisher. */
function namingEntry(request: AllowFields, extension: string): string {
  const written = allowedSubjects(request, "generic-image").find(
    (each) => extensionName(each) === extensionName(extension),
  );
  return `generic-image:${written ?? extension}`;
}

/** No check has waited for these workloads, so this is the only report of their state. */
async function noteLostWorkloads(run: RunState): Promise<void> {
  for (const [workload, readyBefore] of run.summary.atStart.readyPods) {
    const pods = await readPods(run, workload);
    const ready = pods?.filter((pod) => pod.ready).length ?? 0;
    const expected = Math.max(readyBefore, pods?.length ?? 0);
    if (pods !== undefined && ready >= expected) continue;
    const state = pods ? `has ${ready} of ${counted(expected, "pod")} ready` : "cannot be read";
    noteEffect(run, lossEntry(workload), `${workload} ${state}`);
  }
}

async function readPods(run: RunState, workload: string): Promise<readonly PodFacts[] | undefined> {
  const [namespace = "", name] = workload.split("/");
  const pods = await unlessPortError(run.ports.kubernetes.podsIn(namespace));
  return pods?.filter((pod) => isActive(pod) && workloadOf(pod).name === name);
}
