/** How long an entry of `allow` applies, as we print it. */
export const lifetimes = {
  upgrade: {
    phrase: "in this upgrade",
    ends: "With the upgrade that installs `<version>`",
  },
  "way-back": {
    phrase: "in this upgrade and its way back",
    ends: "With the upgrade that installs `<version>`, or its way back",
  },
  cluster: { phrase: "in every upgrade", ends: "When you remove it" },
  workload: {
    phrase: "in every upgrade",
    ends: "When you remove it. The preview warns once the workload is gone",
  },
  /** The sentence names the version already. */
  running: { phrase: "", ends: "When no node runs `<version>`" },
  installed: { phrase: "", ends: "When no hop installs `<version>`" },
} as const;

/** A kind of entry. `subject` is what follows its colon, without the version; empty if nothing does. */
export interface EntryKind {
  /** The form of `subject`, for the manual. */
  readonly subject?: string;
  /** Completes "To …". */
  readonly permits: (subject: string) => string;
  /** Completes "Risk: …". That of a hazard must fit on one line of a plan. */
  readonly risks: string;
  /** Completes "You need …". */
  readonly needs?: string;
  readonly lifetime: keyof typeof lifetimes;
  /** What an entry with a version permits after its upgrade, while that version stays requested. For the manual. */
  readonly afterwards?: string;
  /** Advice offers it for Kubernetes, and so names that version. */
  readonly isOfKubernetes?: true;
}

/** These signals are not observed while they are overruled. */
const unobserved = new Map([
  ["pod-network", "the pod network"],
  ["endpoint", "the Kubernetes endpoint"],
  ["node-pressure", "node pressure"],
]);

function ignoreFailures(name: string): string {
  const test = unobserved.get(name);
  return test ? `stop testing ${test} on all nodes` : `only warn of ${name} on all nodes`;
}

/**
 * Every kind of entry in `allow`. Remedies, the preview and the manual take their sentences from here.
 *
 * Sources: etcd v3.6 documentation, "Downgrade etcd"; Talos v1.14.0-rc.1 pkg/machinery/compatibility/talos1X/
 * (hosts), v1.10.0 hack/release.toml (extensions), v1.13.0 hack/release.toml (pruning).
 */
export const entryKinds = {
  "control-plane-downtime": {
    permits: () => "reboot a control-plane node that quorum depends on",
    risks: "etcd and the Kubernetes API are down while a control-plane node reboots",
    needs: "a window in which nobody needs the Kubernetes API",
    lifetime: "cluster",
  },
  "skip-talos-minor": {
    permits: () => "skip a minor version of Talos",
    risks: "Talos goes up two minors in one reboot, which Sidero Labs does not test",
    needs: "a reason to save the reboots, and a similar cluster that did it successfully",
    lifetime: "upgrade",
  },
  downgrade: {
    permits: () => "downgrade Talos or Kubernetes on any node",
    risks: "an older version may not read what the newer one wrote",
    needs: "configurations and objects that the older version supports, and a fresh etcd backup",
    lifetime: "upgrade",
    afterwards: "Undoing a later manual upgrade",
    isOfKubernetes: true,
  },
  "etcd-minor-crossing": {
    permits: () => "change etcd's minor version without its usual safeguards",
    risks:
      "etcd moves to a newer minor with only one member, or from too old a patch, which can lose data",
    needs: "an etcd backup that is stored elsewhere and that you have restored once",
    lifetime: "upgrade",
    afterwards: "A reboot that changes etcd's minor version",
  },
  "force-drain": {
    subject: "<namespace>/<pdb>",
    permits: (pdb) => `delete pods despite PodDisruptionBudget ${pdb}`,
    risks: "their workload may be down, or lose its quorum",
    needs: "workloads that survive the loss of these pods",
    lifetime: "way-back",
    afterwards: "The same in a reboot or a change of the image",
  },
  "unproven-backup": {
    permits: () => "continue with an etcd backup that could not be verified",
    risks: "that backup may not restore the cluster",
    needs: "another etcd backup that you have restored once",
    lifetime: "upgrade",
    afterwards: "The same in a reboot or a change of the image",
  },
  "generic-image": {
    subject: "<extension>",
    permits: (name) => `let nodes lose ${name}`,
    risks: "a node may need a removed extension for its storage or its network",
    needs: "a node that works without its extensions, including storage and network drivers",
    lifetime: "upgrade",
    afterwards: "A later schematic without that extension",
  },
  "prune-manifests": {
    permits: () => "delete all objects that Talos once installed and no longer ships",
    risks: "something may still need them",
    needs: "no changes of your own in these objects",
    lifetime: "upgrade",
    isOfKubernetes: true,
  },
  "downgrade-manifests": {
    permits: () => "let the bootstrap manifests downgrade any add-on",
    risks: "an older add-on may not read what the newer one wrote",
    needs: "add-ons that support the downgrade",
    lifetime: "upgrade",
    isOfKubernetes: true,
  },
  "cluster-changed": {
    permits: () => "replace the cluster in the state with the one that the talosconfig reaches",
    risks: "a wrong talosconfig then upgrades the wrong cluster",
    needs: "a cluster that you rebuilt on purpose",
    lifetime: "upgrade",
    afterwards: "Replacing the cluster again",
  },
  "manual-step": {
    permits: () => "proceed despite every advisory that needs a manual step",
    risks: "an upgraded node does not become ready until you do what an advisory describes",
    needs: "a person or a script that performs that step during the upgrade",
    lifetime: "upgrade",
    afterwards: "Installing another schematic",
  },
  "small-boot-partition": {
    permits: () => "install on any node whose boot partition is small",
    risks: "the installer may run out of space, which stops the upgrade at that node",
    needs: "a node with the same partition and extensions that has installed this version",
    lifetime: "upgrade",
    afterwards: "Installing another schematic",
  },
  "lose-workload": {
    subject: "<namespace>/<name>",
    permits: (workload) => `stop checking ${workload}`,
    risks: "all pods of that name may go down and stay down",
    lifetime: "way-back",
    afterwards: "The same in a reboot or a change of the image",
  },
  "lose-data": {
    subject: "<namespace>/<name>",
    permits: (workload) => `give up the local data of ${workload}`,
    risks: "its pods start without what they had stored on their node",
    lifetime: "workload",
  },
  "reset-manifest": {
    subject: "<kind>/<namespace>/<name>",
    permits: (object) => `take Talos' values for ${object}`,
    risks: "your edits are lost",
    lifetime: "upgrade",
    isOfKubernetes: true,
  },
  "retry-fallback": {
    subject: "<node>",
    permits: (name) =>
      isVersion(name)
        ? `install ${name} again on all nodes`
        : `install on all nodes what is held because of ${name}`,
    risks: "it may fail again, and is then not rolled back where it had failed",
    lifetime: "upgrade",
    afterwards: "Installing the image again after another failure",
  },
  "retry-configuration": {
    subject: "<id>",
    permits: () => "activate the staged configuration on the remaining nodes",
    risks: "it may break them like the first",
    lifetime: "upgrade",
    afterwards: "Activating that configuration on further nodes",
  },
  overrule: {
    subject: "<name>",
    permits: ignoreFailures,
    risks: "a real fault then reaches every node, and is not rolled back",
    lifetime: "upgrade",
    afterwards: "The same in a reboot or a change of the image",
  },
  "accept-loss": {
    subject: "<signal>",
    permits: (signal) => `${ignoreFailures(signal)} in the hop to that version`,
    risks: "a real fault then reaches every node, and is not rolled back",
    lifetime: "installed",
    afterwards: "The same in a change of the image",
  },
  "downgrade-from": {
    subject: "<version>",
    permits: (version) => `downgrade the nodes that run Talos ${version}`,
    risks: "an older version may not read what the newer one wrote",
    lifetime: "running",
    afterwards: "Undoing a later manual upgrade to that version",
  },
  "repair-from": {
    subject: "<version>",
    permits: (version) => `upgrade a cluster that ${version} has broken`,
    risks: "what fails already is checked only at the end",
    lifetime: "running",
    afterwards: "Another upgrade of a node that runs it",
  },
} as const satisfies Record<string, EntryKind>;

export type EntryName = keyof typeof entryKinds;

/** An entry of `allow`, split as in `name:subject@version`. */
export interface EntryParts {
  readonly name: string;
  readonly subject: string;
  readonly version: string | undefined;
  /** The entry without its version. */
  readonly bare: string;
  /** Undefined if there is no such entry. */
  readonly kind: EntryKind | undefined;
}

function isVersion(text: string): boolean {
  return /^(?:v?\d+\.\d+\.\d+(?:-[\w.-]+)?|<version>)$/.test(text);
}

/** The name of a Kubernetes object may contain `@` too, so only a version counts. */
export function splitEntry(entry: string): EntryParts {
  const at = entry.lastIndexOf("@");
  const version = at >= 0 && isVersion(entry.slice(at + 1)) ? entry.slice(at + 1) : undefined;
  const bare = version === undefined ? entry : entry.slice(0, at);
  const [name = "", ...rest] = bare.split(":");
  const kind = Object.hasOwn(entryKinds, name) ? entryKinds[name as EntryName] : undefined;
  return { name, subject: rest.join(":"), version, bare, kind };
}

/**
 * What an entry lacks to have any effect. One that names neither an object nor a version would outlive its occasion,
 * and cover what nobody had in mind.
 */
export function missingPart(entry: string): "object" | "version" | undefined {
  const { name, kind, subject, version } = splitEntry(entry);
  if (kind === undefined || kind.lifetime === "cluster") return undefined;
  if (kind.subject !== undefined && subject === "") return "object";
  const needsVersion = kind.subject === undefined || name === "overrule" || name === "accept-loss";
  return needsVersion && version === undefined ? "version" : undefined;
}

/** The form in which advice prints an entry of this kind, such as `force-drain:<namespace>/<pdb>@<version>`. */
export function entryForm(name: EntryName): string {
  const { subject }: EntryKind = entryKinds[name];
  return withVersion(subject === undefined ? name : `${name}:${subject}`, ["<version>"]);
}

/** Whether the entry has no version, and would so outlive its upgrade although it need not. */
export function lacksVersion(entry: string): boolean {
  const { kind, subject, version } = splitEntry(entry);
  if (version !== undefined || isVersion(subject)) return false;
  return ["upgrade", "way-back", "installed"].includes(kind?.lifetime ?? "");
}

/** Limits an entry to the upgrade that installs `versions`, which lists those of Talos first. */
export function withVersion(entry: string, versions: readonly string[]): string {
  const version = splitEntry(entry).kind?.isOfKubernetes ? versions.at(-1) : versions[0];
  return version !== undefined && lacksVersion(entry) ? `${entry}@${version}` : entry;
}

/** What the entries permit, and for how long. Completes "To …". Names at most `limit` objects of a kind. */
export function describeEntries(entries: readonly string[], limit = Infinity): string {
  const permissions = new Map<string, { readonly phrase: string; readonly all: string[] }>();
  for (const entry of new Set(entries)) {
    const { name, kind, subject } = splitEntry(entry);
    if (kind === undefined) continue;
    const { phrase } =
      lifetimes[lacksVersion(entry) && !missingPart(entry) ? "cluster" : kind.lifetime];
    const group = permissions.get(name + phrase) ?? { phrase, all: [] };
    permissions.set(name + phrase, group);
    const permitted = kind.permits(subject);
    // "stop checking a/b and a/c"
    const verb =
      subject !== "" && permitted.endsWith(subject) && permitted.slice(0, -subject.length);
    const isContinued = verb !== false && group.all[0]?.startsWith(verb) === true;
    group.all.push(isContinued ? subject : permitted);
  }
  const named = (all: readonly string[]): readonly string[] =>
    all.length > limit ? [...all.slice(0, limit), `${all.length - limit} more`] : all;
  const list = new Intl.ListFormat("en-GB");
  return [...permissions.values()]
    .map(({ phrase, all }) => `${list.format(named(all))} ${phrase}`.trimEnd())
    .join(", and ");
}

/** The sentence that follows what the entries permit. Empty if none of them is known. */
export function describeRisks(entries: readonly string[]): string {
  const risks = new Set(entries.flatMap((entry) => splitEntry(entry).kind?.risks ?? []));
  return risks.size === 0 ? "" : `Risk${risks.size > 1 ? "s" : ""}: ${[...risks].join("; ")}.`;
}

/** The action and then its risk, before the command or the setting that adds the entries. */
export function introduceEntries(
  entries: readonly string[],
  { action = "run this", limit = Infinity }: { action?: string; limit?: number | undefined } = {},
): string {
  const permitted = describeEntries(entries, limit) || "accept this";
  return `To ${permitted}, ${action}. ${describeRisks(entries)}`.trimEnd();
}
