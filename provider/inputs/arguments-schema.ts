import { z } from "zod";
import { addOnSchema } from "./add-on-schema";
import { parseImageReference } from "../model/images";
import { parseLabelSelector } from "../model/kubernetes-objects";
import { backupArguments } from "./backup-arguments";
import { afterArguments } from "./after";
import { coerce } from "./coerce";
import { flag, isContent, path, readParallelism, seconds, secondsOrZero, text } from "./fields";
import { labelSelectorArgument, flagOrSelector, policyOrSelector } from "./label-selector";
import { healthCheck, healthChecks } from "./health-checks";
import { hooksArguments } from "./hooks";
import { silence, silences } from "./silences";
import {
  leaseName,
  leaseNamespace,
  leaseSeconds,
  maintenanceWindow,
  maintenanceWindows,
} from "./run-arguments";
import { parseSchematic } from "./schematic/canonical-schematic";
import type { Known } from "./unknown-values";
import { readAllowEntry } from "./allow";

const parallel = z.unknown().transform((value, context) => {
  const parsed = readParallelism(value);
  if (parsed !== undefined) return parsed;
  context.addIssue('must be a positive integer, or a percentage from "1%" to "100%"');
  return z.NEVER;
});

const allowed = z.string({ error: "must be the name of a hazard" }).transform((value, context) => {
  const entry = readAllowEntry(value);
  if (typeof entry !== "string") return entry;
  context.addIssue(entry);
  return z.NEVER;
});

const schematicId = z
  .string({ error: "must be text" })
  .regex(
    /^[0-9a-f]{64}$/,
    "is not a schematic id: write the 64 hexadecimal digits from the image factory",
  );

const schematic = z.unknown().transform((value, context) => {
  const parsed = parseSchematic(value);
  if (typeof parsed !== "string") return parsed;
  context.addIssue(parsed);
  return z.NEVER;
});

const factory = z
  .string({ error: "must be text" })
  .regex(
    /^[A-Za-z0-9.-]+(?::\d{1,5})?$/,
    "must be only the host of the factory, without https:// and path, such as factory.talos.dev",
  );

const installerImage = text.superRefine((value, context) => {
  if (value.trim() === "" || parseImageReference(value) !== undefined) return;
  context.addIssue(imageError(value.trim()));
});

/** Explains why a string is not an image reference. */
function imageError(value: string): string {
  const scheme = /^[a-z]+:\/\//i.exec(value)?.[0];
  if (scheme !== undefined) return `is a registry path, not a URL: write it without ${scheme}`;
  if (/\/(?:[:@]|$)/.test(value)) return "ends with a slash: the schematic is missing";
  return "is not an image reference: write <registry>/<path>:<tag>, in lower case";
}

const upgradeType = z.enum(["k8s", "os", "both"], {
  error: 'must be "k8s", "os" or "both"',
});

const ownerForm = 'must be a kind, a namespace and a name, such as "CronJob default/report"';
const drainPolicy = z.enum(["evict", "refuse"], { error: 'must be "evict" or "refuse"' });

const kubeletDrains = z.enum(["never", "minor", "always"], {
  error: 'must be "never", "minor" or "always"',
});

const rebootMode = z.enum(["default", "powercycle"], {
  error: 'must be "default" or "powercycle"',
});

const labelSelector = text.superRefine((value, context) => {
  if (value.trim() === "") return;
  const parsed = parseLabelSelector(value);
  if (parsed.kind === "selector") return;
  context.addIssue(`is not a label selector: ${parsed.validationErrors.join("; ")}`);
});

const workerGroups = z
  .array(labelSelector, { error: "must be a list of label selectors" })
  .min(1, "is empty: omit it to upgrade the workers in order of their names");

const group = { error: "must be an object" };

const nodeNames = z.array(text, { error: "must be a list of node names or addresses" });

/** How its fields combine is validated in override-errors.ts. */
const override = z.strictObject(
  {
    nodes: nodeNames.min(1, "is empty: name a node, or remove the override").optional(),
    nodeSelector: labelSelectorArgument.optional(),
    talosVersion: z.unknown().optional(),
    schematic: schematic.optional(),
    schematicId: schematicId.optional(),
    installerImage: installerImage.optional(),
    rebootMode: rebootMode.optional(),
  },
  group,
);

/** Validates the arguments after unknown and absent values are removed. Unrecognized names are errors. */
export const argumentsSchema = z.strictObject({
  talosVersion: z.unknown().optional(),
  kubernetesVersion: z.unknown().optional(),
  upgradeType: upgradeType.optional(),
  talosconfig: accessContent("talosconfigPath").optional(),
  talosconfigPath: accessPath("talosconfig").optional(),
  // The resource converts these to a talosconfig, so they arrive here only if they conflict with one.
  clientConfiguration: z.unknown().optional(),
  endpoints: z.unknown().optional(),
  context: text.optional(),
  kubeconfig: accessContent("kubeconfigPath").optional(),
  kubeconfigPath: accessPath("kubeconfig").optional(),
  schematic: schematic.optional(),
  schematicId: schematicId.optional(),
  installerImage: installerImage.optional(),
  factory: factory.optional(),
  nodes: nodeNames.min(1, "is empty: omit it to upgrade every discovered node").optional(),
  nodeSelector: labelSelectorArgument.optional(),
  overrides: z.array(override, { error: "must be a list of overrides" }).optional(),
  profile: path.optional(),
  profileSchematic: flag.optional(),
  profileCommit: flag.optional(),
  supportMatrix: path.optional(),
  backup: backupArguments.optional(),
  workers: z
    .strictObject(
      {
        parallel: parallel.optional(),
        groups: workerGroups.optional(),
        soakSeconds: secondsOrZero.optional(),
      },
      group,
    )
    .optional(),
  rebootMode: rebootMode.optional(),
  canaryRebootMode: rebootMode.optional(),
  rebootRequest: text.optional(),
  rebootIfStaged: flag.optional(),
  rollbackOnFailure: flag.optional(),
  drain: z
    .strictObject(
      {
        timeoutSeconds: seconds.optional(),
        waitSeconds: seconds.optional(),
        interrupt: z
          .array(z.string({ error: ownerForm }).regex(/^\w+ [^\s/]+\/\S+$/, ownerForm), {
            error: "must be a list of owners",
          })
          .optional(),
        barePods: drainPolicy.optional(),
        localData: policyOrSelector.optional(),
        leave: labelSelectorArgument.optional(),
        surge: flagOrSelector.optional(),
        taintWaitingNodes: flag.optional(),
        pauseSeconds: secondsOrZero.optional(),
        kubelets: kubeletDrains.optional(),
      },
      group,
    )
    .optional(),
  brokenPods: labelSelectorArgument.optional(),
  varyingResources: z
    .array(z.string({ error: "must be text" }), { error: "must be a list of resource names" })
    .optional(),
  timeouts: z
    .strictObject(
      {
        healthSeconds: seconds.optional(),
        backupSeconds: seconds.optional(),
        kubernetesSeconds: seconds.optional(),
        nodeSeconds: seconds.optional(),
        verifySeconds: seconds.optional(),
        recoverySeconds: seconds.optional(),
        runSeconds: seconds.optional(),
      },
      group,
    )
    .optional(),
  maintenanceWindows: maintenanceWindows.optional(),
  finishInWindow: flag.optional(),
  onClosedWindow: z.enum(["fail", "wait"], { error: 'must be "fail" or "wait"' }).optional(),
  after: afterArguments.optional(),
  lease: z
    .strictObject(
      {
        name: leaseName.optional(),
        namespace: leaseNamespace.optional(),
        durationSeconds: leaseSeconds.optional(),
        waitSeconds: secondsOrZero.optional(),
      },
      group,
    )
    .optional(),
  addOns: z.array(addOnSchema, { error: "must be a list of add-ons" }).optional(),
  healthChecks: healthChecks.optional(),
  hooks: hooksArguments.optional(),
  silences: silences.optional(),
  storage: z.enum(["warn", "wait", "off"], { error: 'must be "warn", "wait" or "off"' }).optional(),
  allow: z.array(allowed, { error: "must be a list of hazards" }).optional(),
  onUnreachable: z.enum(["warn", "fail"], { error: 'must be "warn" or "fail"' }).optional(),
});

export type Arguments = z.output<typeof argumentsSchema>;

/** Converts the arguments to the types that the schema expects. Unknown and invalid values are unchanged. */
export function coerceArguments(given: Known): Known {
  return coerce(argumentsSchema, given) as Known;
}

/** Argument names, keyed by the path of the object or list that contains them. The empty path is the top level. */
export const argumentNames: Readonly<Record<string, readonly string[]>> = {
  "": Object.keys(argumentsSchema.shape),
  ...Object.fromEntries(
    (["backup", "workers", "drain", "timeouts", "lease"] as const).map((name) => [
      name,
      Object.keys(argumentsSchema.shape[name].unwrap().shape),
    ]),
  ),
  after: Object.keys(afterArguments.out.shape),
  overrides: Object.keys(override.shape),
  maintenanceWindows: Object.keys(maintenanceWindow.shape),
  healthChecks: Object.keys(healthCheck.shape),
  hooks: Object.keys(hooksArguments.shape),
  silences: Object.keys(silence.shape),
  ...Object.fromEntries(
    (["encryption", "retention"] as const).map((name) => [
      `backup.${name}`,
      Object.keys(backupArguments.shape[name].unwrap().shape),
    ]),
  ),
};

/** The content of a talosconfig or kubeconfig. `pathName` is the argument for its path. */
export function accessContent(pathName: string) {
  return (
    text
      // PowerShell writes UTF-16 files, which a shell passes on byte by byte.
      .refine(
        (value) => !value.includes("\0"),
        "is UTF-16: save the file as UTF-8, then set it again",
      )
      .refine(
        (value) => !isPath(value),
        `is the path of a file, not its content: write it as ${pathName}`,
      )
  );
}

/** The path of a talosconfig or kubeconfig. `contentName` is the argument for its content. */
export function accessPath(contentName: string) {
  return text.refine(
    (value) => !isContent(value),
    `is the content of a file, not its path: write the path, or the content as ${contentName}`,
  );
}

function isPath(value: string): boolean {
  if (isContent(value)) return false;
  const path = value.trim();
  return /^(?:~|\.{0,2}\/|[A-Za-z]:[\\/])/.test(path) || /^[^\s:{}]+(?:config|\.ya?ml)$/.test(path);
}
