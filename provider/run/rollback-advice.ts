import type { ErrorCode } from "../errors/catalogue";
import { allowCommand, configSetCommand, overrideName } from "../errors/config-command";
import type { UpgradeError } from "../errors/upgrade-error";
import { desiredSystem } from "../model/desired-system";
import { extensionsWithout, schematicIn } from "../model/images";
import type { Node } from "../model/node";
import type { UpgradeNode } from "../model/plan";
import type { Hazard } from "../model/request";
import { builtInMatrix, talosMinorOf } from "../releases/matrix";
import type { RunState } from "./run-state";

/** The errors that a node's new system can cause. */
const codes: readonly ErrorCode[] = [
  "NODE_FELL_BACK",
  "NODE_CAME_BACK_DIFFERENT",
  "NODE_NOT_BACK",
  "NODE_HAS_LESS",
  "SOAK_FAILED",
  "CHECKS_FAILED",
  "WORKERS_FAILED",
];

type Run = Pick<RunState, "request" | "before" | "snapshot" | "planned" | "hop" | "record">;

/** A node as it was before the run, and the settings that return it to that system. */
interface Rollback {
  readonly node: Node;
  readonly settings: readonly Setting[];
}

/** How to return nodes that came back badly to their previous systems, while the rest of the cluster stays as it is. */
export function rollbackAdvice(run: Run, { code, values }: UpgradeError): string | undefined {
  if (!codes.includes(code)) return undefined;
  const failed = String(values["node"] ?? values["nodes"]).split(/,? /);
  const rollbacks = withoutConflicts(failed.flatMap((name) => rollbackOf(name, run) ?? []));
  if (rollbacks.length === 0) return undefined;
  const names = rollbacks.map(({ node }) => node.name);
  const held = holdCommands(names, run);
  const hazards = rollbacks.flatMap((rollback) => hazardsOf(rollback, run));
  const commands = new Set([
    ...overrideCommands(rollbacks, run),
    ...held,
    ...(hazards.length === 0 ? [] : [allowCommand(run.request.allow, ...hazards)]),
  ]);
  const nodes = names.join(", ");
  const [subject, target] = names.length === 1 ? ["it", nodes] : ["one of them", "<node>"];
  return [
    code === "NODE_FELL_BACK"
      ? `To keep ${nodes} on its previous system, add an override.`
      : `To roll ${nodes} back, add an override. If ${subject} runs the new system and is not Ready, first run talosctl rollback -n ${target}, because pulumi up changes only a healthy cluster.`,
    ...(held.length === 0 ? [] : ["These commands also hold back the rest of the upgrade."]),
    `Run: ${[...commands].join(" && ")}`,
  ].join(" ");
}

function rollbackOf(name: string, run: Run): Rollback | undefined {
  const change = run.record.begun.findLast(
    (each): each is UpgradeNode => "node" in each && each.to === run.hop?.to && each.node === name,
  );
  const node = run.before.nodes.find((each) => each.name === name);
  if (change === undefined || node === undefined || crossesEtcd(change)) return undefined;
  const settings = previousSettings(node, change, run);
  return settings.length === 0 ? undefined : { node, settings };
}

/** Nodes that share an override cannot return to different systems by editing it. The first one decides. */
function withoutConflicts(rollbacks: readonly Rollback[]): readonly Rollback[] {
  const edits = rollbacks.flatMap(({ settings }) => settings);
  const agrees = ({ name, value, index }: Setting): boolean =>
    index === undefined ||
    edits.find((first) => first.index === index && first.name === name)?.value === value;
  return rollbacks.filter(({ settings }) => settings.every(agrees));
}

function hazardsOf({ node, settings }: Rollback, { snapshot }: Run): Hazard[] {
  const changes = (setting: Setting["name"]) => settings.some(({ name }) => name === setting);
  const extensionsOf = (each?: Node) => each?.extensions.map(({ name }) => name) ?? [];
  const now = snapshot.nodes.find(({ name }) => name === node.name);
  const lost = extensionsWithout(extensionsOf(now), extensionsOf(node));
  return [
    ...(changes("talosVersion") ? (["downgrade"] as const) : []),
    ...(changes("schematicId") && lost.length > 0 ? (["generic-image"] as const) : []),
  ];
}

/** The planner refuses such a downgrade. */
function crossesEtcd({ kind, from, to }: UpgradeNode): boolean {
  const etcdOf = (version: string) => talosMinorOf(builtInMatrix, version)?.etcd;
  return kind === "upgrade-control-plane-node" && etcdOf(from) !== etcdOf(to);
}

interface Setting {
  readonly name: "talosVersion" | "schematicId";
  readonly value: string;
  /** The override that sets it now, with which a new one would conflict. */
  readonly index: number | undefined;
}

function previousSettings(node: Node, change: UpgradeNode, { request }: Run): readonly Setting[] {
  const { from } = desiredSystem(node, request);
  const schematic = node.schematic?.id;
  const version: Setting = { name: "talosVersion", value: change.from, index: from.talosVersion };
  return [
    ...(change.from === change.to ? [] : [version]),
    ...(schematic === undefined || schematic === schematicIn(change.image)
      ? []
      : [{ name: "schematicId", value: schematic, index: from.image } as const]),
  ];
}

/** Edits the overrides that set a value, and adds one for each group of nodes with the same other values. */
function overrideCommands(rollbacks: readonly Rollback[], { request }: Run): string[] {
  const { overrides = [] } = request;
  const groups = new Map<string, { readonly path: string; size: number }>();
  return rollbacks.flatMap(({ node, settings }) => {
    const edits = settings.flatMap(({ name, value, index }) => {
      if (index === undefined) return [];
      const path = overrideName(index);
      const replaced = (["schematic", "installerImage"] as const).filter(
        (other) => name === "schematicId" && overrides[index]?.[other] !== undefined,
      );
      return [
        ...replaced.map((other) => `pulumi config rm --path '${path}.${other}'`),
        configSetCommand(`${path}.${name}`, value),
      ];
    });
    const added = settings.filter(({ index }) => index === undefined);
    if (added.length === 0) return edits;
    const key = JSON.stringify(added);
    const path = overrideName(overrides.length + groups.size);
    const group = groups.get(key) ?? { path, size: 0 };
    groups.set(key, group);
    group.size += 1;
    return [
      configSetCommand(`${group.path}.nodes[${group.size - 1}]`, node.name),
      ...added.map(({ name, value }) => configSetCommand(`${group.path}.${name}`, value)),
      ...edits,
    ];
  });
}

/** Otherwise the run that rolls the nodes back would go on to install the same system on the others. */
function holdCommands(names: readonly string[], { planned, request }: Run): string[] {
  const changes = planned.plan.hops.flatMap((hop) => hop.changes);
  const hasOthers = changes.some((change) => "node" in change && !names.includes(change.node));
  const hasKubernetes = changes.some(({ kind }) => kind === "upgrade-kubernetes");
  return [
    ...(hasOthers && request.nodeSelector ? ["pulumi config rm nodeSelector"] : []),
    ...(hasOthers ? [configSetCommand("nodes", names.join(","))] : []),
    ...(hasKubernetes ? [configSetCommand("upgradeType", "os")] : []),
  ];
}
