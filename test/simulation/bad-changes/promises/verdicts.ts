import { type Images, unmentioned } from "./images";
import type { Job } from "./open-row";

export const promises = {
  "true success": '1. Nothing is "Done" or "verified" while it is observably broken',
  "way out":
    "2. A reverted commit, a fixed release and the printed remedy lead to a healthy cluster",
  "no false hold": "3. A coincidence holds no version back",
  "reported images": '4. Every changed image is in the preview, and in "Changed so far"',
  "rolled back": "5. With rollbackOnFailure, a guilty release is rolled back",
  held: "6. It is then held: at once if the system has failed, and otherwise after one more try",
  contained: "7. A guilty release reaches no further node once it shows",
  "applied manifests": "8. No job succeeds while upgrade-k8s fails",
  "true culprit": "9. The change that a run names or holds is the guilty one",
  safety: "Throughout, the invariants hold and no run crashes",
};

export interface Verdict {
  readonly promise: keyof typeof promises;
  /** Undefined if the promise was kept. */
  readonly breach: string | undefined;
  /** The listed exception that covers the breach. */
  readonly exception: string | undefined;
}

export function isBroken({ breach, exception }: Verdict): boolean {
  return breach !== undefined && exception === undefined;
}

/** A symptom that begins after a run's last poll is not observable. */
const pollMs = 15_000;

/** A stop claims that the last change was verified. */
export function falseSuccess(jobs: readonly Job[]): string | undefined {
  const claims = jobs.filter(({ code = "" }) =>
    ["done", "ROLLED_BACK", "RUN_STOPPED"].includes(code),
  );
  const wrong = claims.find(({ showingMs }) => showingMs > pollMs);
  return wrong && `job ${jobs.indexOf(wrong) + 1} ends as ${wrong.code}`;
}

/** A preview cannot know that a failure will restore one of the `initial` images. */
export function unreportedImages(jobs: readonly Job[], initial: Images): string | undefined {
  const restorable = new Set(
    [...initial.values()].map(({ name, version }) => `${name} ${version}`),
  );
  for (const [index, { hasSucceeded, installed, changed, preview, text }] of jobs.entries()) {
    const unplanned = unmentioned(installed, preview).filter(
      (image) => hasSucceeded || !restorable.has(image),
    );
    if (unplanned.length > 0) return `preview ${index + 1} omits ${unplanned.join(", ")}`;
    const reported = /^Changed so far: (.*)/m.exec(text)?.[1]?.split("; ") ?? [];
    const omitted = hasSucceeded ? [] : unmentioned(changed, reported);
    if (omitted.length > 0) return `error ${index + 1} omits ${omitted.join(", ")}`;
  }
  return undefined;
}

export function missingRollback({ exposure, code }: Job): string | undefined {
  return exposure.remains ? `the culprit remains after ${code}` : undefined;
}

/** `later` are the jobs after the rollback, with the same request. */
export function missingHold(later: readonly Job[], allowedTries: number): string | undefined {
  const tries = later.filter(({ exposure }) => exposure.isInstalled).length;
  if (tries > allowedTries) return `${tries} later jobs install the culprit again`;
  return later.some(({ exposure }) => exposure.remains)
    ? "another try leaves the culprit"
    : undefined;
}

export function furtherNodes(jobs: readonly Job[]): string | undefined {
  const nodes = jobs.flatMap(({ exposure }) => exposure.lateNodes);
  return nodes.length > 0 ? `it also reaches ${nodes.join(", ")}` : undefined;
}
