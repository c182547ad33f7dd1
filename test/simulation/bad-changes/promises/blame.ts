import { fallbackAnnotation, type Rejection } from "../../../../provider/model/fallback";
import { installerContents } from "../../../../provider/model/images";
import { recordAnnotation } from "../../../../provider/ports/leases";
import { parseRecord } from "../../../../provider/state/run-record";
import type { JobResult } from "../../simulated-stack";
import type { ApplicationStack } from "../applications";
import { initialVersions } from "./requests";
import type { Row } from "./row";

/** What a run can blame. An add-on arrives with the Kubernetes hop, which applies the manifests. */
export type Suspect = "Talos" | "Kubernetes" | "configuration";

/** Whom one job has blamed. */
export interface Blame {
  /** In the headline of its error. */
  readonly named: readonly Suspect[];
  /** By the holds that it has left in the cluster. */
  readonly held: readonly Suspect[];
}

const namesInHeadline: Readonly<Record<Suspect, RegExp>> = {
  Talos: /Talos \d/,
  Kubernetes: /Kubernetes \d|kubelet \d/i,
  configuration: /new machine configuration/,
};

/** The forms of `headlineOf`. The group is the change. */
const headlineForms = [/^With (.+?), /, /^The change to (.+) failed\./, /^(.+?) (?:broke|cut) /];

export function readBlame(stack: ApplicationStack, row: Row, { text }: JobResult): Blame {
  return { named: namedIn(text.split("\n")[0] ?? ""), held: heldIn(stack, row) };
}

/** A headline that reports a futile rollback blames nothing. */
export function namedIn(headline: string): readonly Suspect[] {
  if (headline.includes("did not help")) return [];
  const change = headlineForms.map((form) => form.exec(headline)?.[1]).find(Boolean) ?? "";
  const suspects = Object.keys(namesInHeadline) as Suspect[];
  return suspects.filter((suspect) => namesInHeadline[suspect].test(change));
}

function heldIn({ store }: ApplicationStack, row: Row): readonly Suspect[] {
  const lease = store.peek("Lease", "kube-system", "pulumi-talos-upgrade");
  const { rejected = [] } = parseRecord(lease?.metadata.annotations?.[recordAnnotation]) ?? {};
  const fallbacks = store
    .peekAll("Node")
    .flatMap(({ metadata }) => metadata.annotations?.[fallbackAnnotation] ?? [])
    .map((json) => JSON.parse(json) as { readonly image: string });
  const installers = [...fallbacks, ...rejected.filter(({ part }) => part === undefined)];
  const held: Suspect[] = [];
  const { talosVersion } = initialVersions(row);
  if (installers.some(({ image }) => installerContents(image).version !== talosVersion))
    held.push("Talos");
  // After an operator's revert of a suspect kubelet, the pair of versions is held, which includes the guilty one.
  const isOfPair = ({ request, templates }: Rejection): boolean =>
    request !== undefined && templates === undefined;
  if (rejected.some((each) => each.part !== undefined && !isOfPair(each))) held.push("Kubernetes");
  return held;
}

function guiltySuspect({ culprit }: Row): Suspect {
  if (culprit === "staged configuration") return "configuration";
  return culprit === "Talos" ? "Talos" : "Kubernetes";
}

/** Why the jobs of a guilty release have blamed the wrong change, if they have. */
export function wrongBlame(row: Row, blames: readonly Blame[]): string | undefined {
  const guilty = guiltySuspect(row);
  // One boot activates a configuration together with a new Talos, so no rollback can separate them.
  const accepted = guilty === "configuration" ? [guilty, "Talos"] : [guilty];
  for (const [index, { named, held }] of blames.entries()) {
    const wronglyHeld = held.find((suspect) => !accepted.includes(suspect));
    if (wronglyHeld !== undefined) return `job ${index + 1} holds ${wronglyHeld}`;
    if (named.length > 0 && !named.includes(guilty))
      return `job ${index + 1} names ${named.join(" and ")}`;
  }
  return undefined;
}

export function hasBlamed({ named, held }: Blame): boolean {
  return named.length + held.length > 0;
}
