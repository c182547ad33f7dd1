import { validRange } from "semver";
import { z } from "zod";
import { missingPart } from "../errors/allow-entries";
import {
  badReleaseEffects,
  type Condition,
  type MatrixAdditions,
  nodeTraits,
} from "../model/releases";
import { hazards } from "../model/request";
import { parseVersion, type Version } from "../model/version";

/** An object that rejects unknown keys. The message of that issue lists the known ones. */
function object<Shape extends z.ZodRawShape>(shape: Shape, error: string) {
  return z.strictObject(shape, {
    error: ({ code }) => (code === "unrecognized_keys" ? Object.keys(shape).join(", ") : error),
  });
}

function oneOf<const Values extends readonly string[]>(values: Values) {
  const error = `must be ${values.slice(0, -1).join(", ")} or ${values.at(-1) ?? ""}`;
  return z.enum(values, { error });
}

/** A release names no PDB or extension, so no entry of `allow` could be offered for a hazard that needs one. */
const releaseHazard = oneOf(hazards.filter((name) => missingPart(name) !== "object"));

function listOf<Item extends z.ZodType>(item: Item) {
  return z.array(item, { error: "must be a list" });
}

const text = z
  .string({ error: ({ input }) => (input === undefined ? "is missing" : "must be text") })
  .min(1, "must not be empty")
  .max(2_000, "must not be longer than 2000 characters");

const minor = z
  .string({ error: "is missing: write a minor such as 1.15" })
  .regex(/^1\.(?:0|[1-9]\d{0,2})$/, { abort: true, error: "must be a minor such as 1.15" });

const minorNumber = minor.transform((value) => Number(value.slice("1.".length)));

const minorRange = object(
  { from: minorNumber, to: minorNumber },
  "must have from and to, such as { from: 1.33, to: 1.38 }",
).refine(({ from, to }) => from <= to, "must not have from greater than to");

function fullVersion(what: string) {
  return z
    .string({ error: `is missing: write ${what}, such as 1.15.2` })
    .transform((value, context) => {
      const version = parseVersion(value);
      if (version !== undefined) return version;
      context.addIssue("must be a full version such as 1.15.2");
      return z.NEVER;
    });
}

const latest = fullVersion("the newest patch");

const versionRange = text.refine(
  (value) => validRange(value) !== null,
  'must be a version range such as ">=1.14.0-0"',
);

function versionsByTalos(example: string, value: z.ZodType<string> = fullVersion("a version")) {
  const error = `must map ranges of Talos versions to versions, such as ${example}`;
  return z.record(versionRange, value, { error }).optional();
}

/** Keeps a leading `v`, which is a part of the image's name. */
const etcdTag = z
  .string({ error: "is missing: write the tag of etcd's image, such as v3.7.5" })
  .refine(
    (value) => parseVersion(value) === value.replace(/^v/, ""),
    "must be a tag such as v3.7.5",
  );

const code = text.regex(/^[a-z][a-z0-9-]*$/, "must be in kebab-case, such as etcd-flag-removed");

const minorSource = z.string({ error: "must be text" }).optional();

const otherMinor = { path: ["latest"], error: "must be a patch of the entry's minor" };

const talosMinor = object(
  {
    minor,
    latest,
    reviewedUpTo: fullVersion("a version").optional(),
    hosts: minorRange,
    kubernetes: minorRange,
    etcd: z
      .string({ error: "is missing: write the minor of etcd, such as 3.7" })
      .regex(/^\d+\.\d+$/, "must be a minor of etcd such as 3.7"),
    etcdVersions: versionsByTalos('{ "1.13.4 - 1.13.9": v3.6.12 }', etcdTag),
    upgradeApi: oneOf(["legacy", "lifecycle"]),
    installers: z
      .array(oneOf(["ghcr", "factory"]), { error: "must be a list of ghcr and factory" })
      .min(1, "does not say where the installer is published"),
    oldestTalosctl: fullVersion("a version").optional(),
    oldestNodeForPull: fullVersion("a version").optional(),
    defaultKubernetes: versionsByTalos('{ "1.13.0 - 1.13.2": 1.36.0 }'),
    replacedExtensions: listOf(
      object(
        { name: text, replacement: text, since: fullVersion("the first Talos version") },
        "must be an entry with name, replacement, since",
      ),
    ).optional(),
    source: minorSource,
  },
  "must be an entry with minor, latest, hosts, kubernetes, etcd, upgradeApi, installers",
)
  .refine((entry) => entry.latest.startsWith(`${entry.minor}.`), otherMinor)
  .refine((entry) => entry.reviewedUpTo?.startsWith(`${entry.minor}.`) ?? true, {
    ...otherMinor,
    path: ["reviewedUpTo"],
  });

const names = listOf(text).optional();

const kubernetesMinor = object(
  {
    minor,
    latest,
    // A number in JSON, and text in a YAML file, which is read without types so that 1.30 stays 1.30.
    kubeletSkew: z
      .union([z.string(), z.number().transform(String)], {
        error: "is missing: write how many minors a kubelet may be older, such as 3",
      })
      .refine((value) => /^[1-9]$/.test(value), "must be a number from 1 to 9")
      .transform(Number),
    removedApis: z.array(z.string(), { error: "must be a list of APIs" }).optional(),
    removedFlags: object(
      {
        kubelet: names,
        "kube-apiserver": names,
        "kube-controller-manager": names,
        "kube-scheduler": names,
        "kube-proxy": names,
      },
      "must list flags by component, such as { kubelet: [cloud-config] }",
    ).optional(),
    removedFeatureGates: names,
    lockedFeatureGates: listOf(
      text.regex(/^\w+=(?:true|false)$/, "must be a gate and its value, such as NodeSwap=true"),
    ).optional(),
    unregisteredApis: names,
    removedAdmissionPlugins: names,
    refusedResources: names,
    source: minorSource,
  },
  "must be an entry with minor, latest, kubeletSkew",
).refine((entry) => entry.latest.startsWith(`${entry.minor}.`), otherMinor);

const badRelease = object(
  {
    code,
    from: versionRange.default("*"),
    to: versionRange,
    kubernetes: versionRange.optional(),
    etcd: versionRange.optional(),
    cluster: oneOf(["any", "etcd-members", ...nodeTraits]).default("any"),
    effect: oneOf(badReleaseEffects),
    hazard: releaseHazard.optional(),
    problem: text,
    remedy: text,
    source: text,
  },
  "must be an entry with code, to, effect, problem, remedy, source",
).refine(({ etcd, cluster }) => etcd === undefined || cluster === "etcd-members", {
  path: ["etcd"],
  error: "needs cluster: etcd-members",
});

const nested: z.ZodType<Condition> = z.lazy(() => condition);
const conditions = listOf(nested).min(1, "must not be empty").optional();

const condition: z.ZodType<Condition> = object(
  {
    role: oneOf(["controlplane", "worker"]).optional(),
    extension: text.optional(),
    kind: text.optional(),
    path: text.optional(),
    value: text.optional(),
    type: z.literal("integer", { error: "must be integer" }).optional(),
    anyNode: nested.optional(),
    all: conditions,
    any: conditions,
    not: nested.optional(),
  },
  "must be a condition, such as { path: cluster.proxy.mode, value: ipvs }",
)
  .refine((fields) => Object.keys(fields).length > 0, "must not be empty")
  .refine(({ path, value }) => value === undefined || path !== undefined, {
    path: ["value"],
    error: "needs a path",
  })
  .refine(({ path, type }) => type === undefined || path !== undefined, {
    path: ["type"],
    error: "needs a path",
  })
  .refine(({ path = "" }) => !path.split(".").slice(0, -1).includes("**"), {
    path: ["path"],
    error: "may have ** only as its last part",
  });

const maxConditionDepth = 20;
const maxConditionValues = 1_000;

/** Checked before the recursive schema: with YAML aliases, a short text can be circular or huge. */
function isWithinLimits(root: unknown): boolean {
  let level = [root];
  let count = 1;
  for (let depth = 0; depth <= maxConditionDepth; depth += 1) {
    const next: unknown[] = [];
    for (const value of level) {
      const children: unknown[] = value instanceof Object ? Object.values(value) : [];
      count += children.length;
      if (count > maxConditionValues) return false;
      next.push(...children);
    }
    if (next.length === 0) return true;
    level = next;
  }
  return false;
}

const boundedCondition = z
  .unknown()
  .refine(
    isWithinLimits,
    `must not have more than ${maxConditionDepth} levels or ${maxConditionValues} values, or contain itself`,
  )
  .pipe(condition);

const advisory = object(
  {
    code,
    component: oneOf(["talos", "kubernetes", "etcd"]).default("talos"),
    from: versionRange.default("*"),
    to: versionRange,
    talos: versionRange.optional(),
    when: boundedCondition.optional(),
    severity: oneOf(["blocker", "warning", "note"]),
    hazard: releaseHazard.optional(),
    message: text,
    summary: text.optional(),
    remedy: text,
    fix: z.literal("remove-fields", { error: "must be remove-fields" }).optional(),
    source: z.url({ protocol: /^https?$/, error: "must be an http or https URL" }),
  },
  "must be an entry with code, to, severity, message, remedy, source",
);

const fileSchema = object(
  {
    updated: z.iso.date({ error: "must be a date such as 2026-12-26" }).optional(),
    talos: listOf(talosMinor).default([]),
    kubernetes: listOf(kubernetesMinor).default([]),
    badReleases: listOf(badRelease).default([]),
    advisories: listOf(advisory).default([]),
  },
  "must have lists named talos, kubernetes, badReleases or advisories",
).superRefine((file, context) => {
  for (const list of ["talos", "kubernetes", "badReleases", "advisories"] as const) {
    const seen = new Set<string>();
    file[list].forEach((entry, index) => {
      const [key, value] = "minor" in entry ? ["minor", entry.minor] : ["code", entry.code];
      const issue = { path: [list, index, key], message: `${value} is listed twice` };
      if (seen.has(value)) context.addIssue({ code: "custom", ...issue });
      seen.add(value);
    });
  }
});

/** Validates the bundled release data or a user's file. `origin` is the source of minors that name none. */
export function parseReleaseData(
  content: unknown,
  origin: string,
): MatrixAdditions | z.core.$ZodIssue[] {
  // Compiling the schema would cost more than its single use saves.
  const parsed = fileSchema.safeParse(content, { jitless: true });
  if (!parsed.success) return parsed.error.issues;
  const { data } = parsed;
  const complete = <Entry extends { latest: Version; source?: string }>(entry: Entry) => ({
    ...entry,
    ...(data.updated === undefined ? {} : { coveredUpTo: entry.latest }),
    source: entry.source ?? origin,
  });
  return { ...data, talos: data.talos.map(complete), kubernetes: data.kubernetes.map(complete) };
}
