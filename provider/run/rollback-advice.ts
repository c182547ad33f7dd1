import type { ErrorCode } from "../errors/catalogue";
import { allowCommand, configSetCommand, overrideName } from "../errors/config-command";
import type { UpgradeError } from "../errors/upgrade-error";
import { desiredSystem } from "../model/desired-system";
import { schematicIn } from "../model/images";
import type { Node } from "../model/node";
import type { UpgradeNode } from "../model/plan";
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

type Run = Pick<RunState, "request" | "before" | "planned" | "hop" | "record">;

/** How to return a node that came back badly to its previous system, while the rest of the cluster stays as it is. */
export function rollbackAdvice(run: Run, { code, values }: UpgradeError): string | undefined {
  if (!codes.includes(code)) return undefined;
  const failed = String(values["node"] ?? values["nodes"]).split(/,? /);
  const change = run.record.begun.findLast(
    (each): each is UpgradeNode =>
      "node" in each && each.to === run.hop?.to && failed.includes(each.node),
  );
  const node = run.before.nodes.find(({ name }) => name === change?.node);
  if (change === undefined || node === undefined || crossesEtcd(change)) return undefined;
  const settings = previousSettings(node, change, run);
  if (settings.length === 0) return undefined;
  const held = holdCommands(node, run);
  const commands = [
    ...overrideCommands(node, settings, run),
    ...held,
    ...(change.from === change.to ? [] : [allowCommand(run.request.allow, "downgrade")]),
  ];
  const isOld = code === "NODE_FELL_BACK";
  return [
    isOld
      ? `To keep ${node.name} on its previous system, add an override.`
      : `To roll ${node.name} back, add an override. If it runs the new system and is not Ready, first run talosctl rollback -n ${node.name}, because pulumi up changes only a healthy cluster.`,
    ...(held.length === 0 ? [] : ["These commands also hold back the rest of the upgrade."]),
    `Run: ${commands.join(" && ")}`,
  ].join(" ");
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

function overrideCommands(node: Node, settings: readonly Setting[], { request }: Run): string[] {
  const { overrides = [] } = request;
  const added = overrideName(overrides.length);
  const isAdded = settings.some(({ index }) => index === undefined);
  return [
    ...(isAdded ? [configSetCommand(`${added}.nodes[0]`, node.name)] : []),
    ...settings.flatMap(({ name, value, index }) => {
      if (index === undefined) return [configSetCommand(`${added}.${name}`, value)];
      const path = overrideName(index);
      const replaced = (["schematic", "installerImage"] as const).filter(
        (other) => name === "schematicId" && overrides[index]?.[other] !== undefined,
      );
      return [
        ...replaced.map((other) => `pulumi config rm --path '${path}.${other}'`),
        configSetCommand(`${path}.${name}`, value),
      ];
    }),
  ];
}

/** Otherwise the run that rolls the node back would go on to install the same system on the others. */
function holdCommands({ name }: Node, { planned, request }: Run): string[] {
  const changes = planned.plan.hops.flatMap((hop) => hop.changes);
  const hasOthers = changes.some((change) => "node" in change && change.node !== name);
  const hasKubernetes = changes.some(({ kind }) => kind === "upgrade-kubernetes");
  return [
    ...(hasOthers && request.nodeSelector ? ["pulumi config rm nodeSelector"] : []),
    ...(hasOthers ? [configSetCommand("nodes", name)] : []),
    ...(hasKubernetes ? [configSetCommand("upgradeType", "os")] : []),
  ];
}
