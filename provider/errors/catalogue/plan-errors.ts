import { clusterCommand, shellCommand } from "../shell-commands";
import {
  allowCommand,
  chain,
  cliCommand,
  configRemoveCommand,
  configSetCommand,
  explainAllow,
  placeholder,
  pulumiPreview,
} from "../commands";
import { fromParts, joinMessages, type Message, msg } from "../message";
import { render } from "../render";
import { optional, optionalMessage } from "../error-entry";
import { bootMenuAdvice } from "./node-errors";
import { documentLossFixedIn } from "../client-check";
import { introduceEntries } from "../allow-entries";

const onlyTalos = configSetCommand("upgradeType", "os");

/** A full stop after a quoted argument would be pasted with the command. */
function sentence(advice: Message): Message {
  return render(advice).endsWith("'") ? advice : msg`${advice}.`;
}

/** Starts the advice to set a version. `keep` is a less drastic remedy, which comes first. */
function setInstead(keep: Message, effect: string): Message {
  return keep === "" ? "Set" : msg`${keep} To ${effect}, set`;
}

export const inputsErrors = {
  INPUTS_WRONG: {
    title: "The resource has invalid arguments.",
    why: ({ list = msg`` }) => msg`${list}.`,
    next: () =>
      msg`Correct them in the program or in Pulumi.<stack>.yaml, then run ${pulumiPreview}.`,
  },
  SETTING_NOT_READ: {
    title: "A safety setting of the stack has no effect.",
    why: ({ key = optional(), misplaced = optional() }) =>
      misplaced || `The program does not read ${key}, so the upgrade would ignore it.`,
    next: ({ key = optional("<prefix>:<name>"), misplaced = optional() }) =>
      misplaced !== ""
        ? "Set it once in that file, indented under the existing config: line."
        : `Give it the same prefix as talosVersion, in Pulumi.<stack>.yaml or Pulumi.yaml. A TypeScript program must also pass it on, as stackSettings does. If it is meant for something else, rename it, or in TypeScript list it: stackSettings({ own: ["${key}"] }).`,
  },
  PROFILE_UNUSABLE: {
    title: "The cluster profile cannot be used.",
    why: ({ path = "", problem = "" }) => `${path}: ${problem}.`,
    next: ({
      path = "the file",
      cause = optional(),
      talosKey = optional("talos.version"),
      kubernetesKey = optional("talos.kubernetes_version"),
    }) => {
      switch (cause) {
        case "file":
          return msg`Set the path of a readable file, absolute or relative to the program's directory: ${configSetCommand("profile", placeholder("path"))}`;
        case "syntax":
          return msg`Correct the YAML in ${path}, then run ${pulumiPreview}.`;
        case "variable":
          return msg`Set profile to the file that defines both versions, such as talhelper's talenv.yaml: ${configSetCommand("profile", placeholder("path"))}`;
        case "node-schematic":
          return msg`Give those nodes their schematic in overrides, or let every node keep its own: ${configRemoveCommand("profileSchematic")}`;
        case "schematic":
          return msg`Set the schematic in the stack instead: ${chain([configRemoveCommand("profileSchematic"), configSetCommand("schematicId", placeholder("id"))])}`;
        default:
          return msg`Set both full versions in ${path}, such as ${talosKey}: v1.14.8 and ${kubernetesKey}: v1.36.8, or remove the profile argument: ${configRemoveCommand("profile")}.`;
      }
    },
  },
};

/** Errors about versions: downgrades, compatibility and upgrade paths. */
const supportErrors = {
  TALOS_DOWNGRADE: {
    title: "The requested Talos version is older than the running one.",
    why: ({ to = "", running = "", nodes = "", also = optional() }) =>
      `talosVersion ${to} is older than ${running}, which runs on ${nodes}. ${also}`.trim(),
    next: ({
      running = "",
      keep = optionalMessage(),
      advice = optionalMessage("No hazard in allow permits this downgrade"),
      instead = optionalMessage(),
    }) =>
      instead ||
      msg`${setInstead(keep, "upgrade and reboot the other nodes")} talosVersion: "${running}" or a newer version: ${configSetCommand("talosVersion", running || "<version>")}. ${sentence(advice)}`,
  },
  KUBERNETES_DOWNGRADE: {
    title: "The requested Kubernetes version is older than the running one.",
    why: ({ to = "", running = "", nodes = "" }) =>
      `kubernetesVersion ${to} is older than ${running}, which runs on ${nodes}.`,
    next: ({
      running = "",
      keep = optionalMessage(),
      advice = msg`Kubernetes cannot be downgraded to an earlier minor version, regardless of allow`,
      instead = optionalMessage(),
    }) =>
      instead ||
      msg`${setInstead(keep, "upgrade the whole cluster, which cannot return to an earlier minor")} kubernetesVersion: "${running}" or a newer version: ${configSetCommand("kubernetesVersion", running || "<version>")}. ${sentence(advice)}`,
  },
  TALOS_UNKNOWN: {
    title: "This release of pulumi-talos-upgrade does not know that Talos version.",
    why: ({ version = "", known = "" }) =>
      `It does not know which Kubernetes versions Talos ${version} supports. It knows Talos ${known}.`,
    next: ({ advice = optionalMessage("Set a known talosVersion") }) =>
      msg`${advice}. For other versions, update pulumi-talos-upgrade or add the minor with a supportMatrix file.`,
  },
  KUBERNETES_UNKNOWN: {
    title: "This release of pulumi-talos-upgrade does not know that Kubernetes version.",
    why: ({ version = "", known = "" }) =>
      `It does not know the minor of Kubernetes ${version}. It knows Kubernetes ${known}.`,
    next: ({ advice = msg`Set a known kubernetesVersion` }) =>
      msg`${advice}. For other versions, update pulumi-talos-upgrade or add the minor with a supportMatrix file.`,
  },
  KUBERNETES_UNSUPPORTED: {
    title: "The running Talos version does not support that Kubernetes version.",
    why: ({ talos = "", to = "", lowest = "", highest = "", stays = "" }) =>
      `${stays}, and Talos ${talos} supports Kubernetes ${lowest} to ${highest}, not ${to}.`,
    next: ({ advice = msg`Set a kubernetesVersion in that range` }) => msg`${advice}.`,
  },
  TALOS_REFUSES_KUBERNETES: {
    title: "The requested Talos version does not support the cluster's Kubernetes version.",
    why: ({ to = "", kubernetes = "", lowest = "", highest = "" }) =>
      `Talos ${to} supports Kubernetes ${lowest} to ${highest}; the cluster would run ${kubernetes}.`,
    next: ({ advice = msg`Set a talosVersion that supports it` }) => msg`${advice}.`,
  },
  TALOS_RELEASE_BAD: {
    title: "That Talos release must not be installed on this cluster.",
    why: ({ to = "", means = "" }) => `talosVersion ${to}: ${means}.`,
    next: ({
      remedy = msg`another release`,
      advice = optionalMessage("Set another talosVersion"),
    }) => msg`Use ${remedy}. ${advice}.`,
  },
  NODES_LEFT_OUT: {
    title: "Excluded nodes block the upgrade of the others.",
    why: ({ nodes = "", talos = "", to = "" }) =>
      `nodes, nodeSelector or a lock excludes ${nodes} with Talos ${talos}. The other nodes cannot reach ${to} without them.`,
    next: ({ advice = msg`Set versions that they support` }) =>
      msg`${advice}. Or add them to nodes, omit nodes, or unlock them.`,
  },
  OVERRIDES_CONFLICT: {
    title: "Two overrides conflict on a node.",
    why: ({ first = "", second = "", setting = "", nodes = "" }) =>
      `${first} and ${second} each set a different ${setting} for ${nodes}.`,
    next: () =>
      msg`Narrow the nodes or nodeSelector of one of them, or remove the setting from it, then run ${pulumiPreview}.`,
  },
  OVERRIDE_NODE_UNKNOWN: {
    title: "An override has a misspelt node name, so it does not apply to that node.",
    why: ({ path = "", unknown = "", intended = "" }) =>
      `${path} is ${unknown}, which is not in the cluster, and ${intended} would be upgraded.`,
    next: ({ command = configSetCommand("overrides[0].nodes[0]", placeholder("name")) }) =>
      msg`If that node is gone, remove its name from the override. Otherwise correct it: ${command}`,
  },
  OVERRIDE_UNREACHABLE: {
    title: "The requested versions cannot be reached with this override.",
    why: ({ to = "" }) =>
      `No supported path brings its nodes to Talos ${to} and the others to theirs. Every node must support the running Kubernetes at every hop, and etcd members may be at most one minor apart.`,
    next: () =>
      msg`Give the override a version closer to talosVersion, or remove it, then run ${pulumiPreview}.`,
  },
  CLUSTER_STRANDED: {
    title:
      "The running Talos and Kubernetes versions are incompatible, and no allowed step corrects that.",
    why: ({ talos = "", kubernetes = "", lowest = "", highest = "", because = "" }) =>
      `Talos ${talos} supports Kubernetes ${lowest} to ${highest}, but the cluster runs ${kubernetes}; ${because}.`,
    next: ({ advice = msg`Move them to supported versions manually` }) => sentence(advice),
  },
  NO_SUPPORTED_PATH: {
    title: "No supported path leads to the requested versions.",
    why: ({ from = "", to = "", because = "" }) => `From ${from} to ${to}: ${because}.`,
    next: ({ advice = msg`Set closer versions` }) => msg`${advice}.`,
  },
};

export const planErrors = {
  PLAN_REFUSED: {
    title: "The upgrade is refused.",
    why: ({ list = msg`` }) => msg`\n${list}\n`,
    next: () => msg`Resolve each problem as described, then run ${pulumiPreview}.`,
  },
  NODE_UNREADABLE: {
    title: "A node cannot be read.",
    why: ({ node = "", address = "", reason = "" }) => `${node} (${address}): ${reason}.`,
    next: ({ address = "<address>", cause = optional() }) => {
      switch (cause) {
        case "unconfigured":
          return msg`The node lost its machine configuration. Apply it again: ${shellCommand`talosctl apply-config --insecure -n ${address} -f <its configuration>`}. Then run ${pulumiPreview}.`;
        case "another-machine":
          return msg`Check which node has that address: ${clusterCommand`kubectl get nodes -o wide`}. After an address change, the kubelet reports the new address within minutes. Otherwise give each machine its own address, then run ${pulumiPreview}.`;
        default:
          return msg`Try: ${clusterCommand`talosctl version -n ${address}`}. If it is booting, wait a few minutes. If it stays unreachable, repair it, or the network between it and the endpoints. Then run ${pulumiPreview}.`;
      }
    },
  },
  WORKER_MISSING: {
    title: "A worker is missing.",
    why: ({ node = "", address = "", reason = "" }) =>
      `${node} (${address}): ${reason}. Its Node object still exists, and talosctl upgrade-k8s contacts every node.`,
    next: ({ node = "<node>", address = "<address>", cause = "" }) =>
      joinMessages(
        [
          ...(cause === "skipped"
            ? [msg`Upgrade only Talos: ${onlyTalos}. Upgrade Kubernetes when the node is back.`]
            : [
                msg`If it is booting, wait a few minutes. Otherwise check with: ${clusterCommand`talosctl version -n ${address}`}.`,
                msg`To upgrade Talos on the other nodes without it, run: ${onlyTalos}. Then lock it: ${clusterCommand`kubectl annotate node ${node} talos-upgrade.pulumi.com/locked="switched off"`}. Undo both when it is back, or it and Kubernetes are never upgraded.`,
              ]),
          msg`If its machine is gone permanently, run: ${clusterCommand`kubectl delete node ${node}`}`,
        ],
        " ",
      ),
  },
  NODE_UNREGISTERED: {
    title: "A node is not registered in Kubernetes.",
    why: ({ node = "", address = "", reason = "" }) =>
      `Talos is reachable on ${node} (${address}), but ${reason}.`,
    next: ({ address = "<address>", cause = "" }) =>
      cause === "never-registers"
        ? msg`Its machine configuration has skipNodeRegistration: true. Upgrade this cluster manually, or remove that field. Use talosctl ${documentLossFixedIn} or later, because earlier patches of 1.12 can delete other documents: ${clusterCommand`talosctl edit machineconfig -n ${address}`}. Then run ${pulumiPreview}.`
        : msg`A node that has just booted registers within minutes. If it does not, check with: ${clusterCommand`talosctl logs kubelet -n ${address}`}. Then run ${pulumiPreview}.`,
  },
  NODE_LEFT_BEHIND: {
    title: "Kubernetes has a Node without a machine.",
    why: ({ node = "", address = "", successor = "" }) =>
      `${node} no longer reports its status, and ${successor} has its address ${address}. The machine was renamed or replaced, and its old Node object remains. talosctl would treat it as a node that is down.`,
    next: ({ node = "<node>" }) =>
      msg`If it is no longer needed, run: ${clusterCommand`kubectl delete node ${node}`}. Then run ${pulumiPreview}.`,
  },
  NODE_NOT_TALOS: {
    title: "talosctl cannot upgrade Kubernetes while a node runs another operating system.",
    why: ({ node = "", address = "", system = "" }) =>
      `${node} runs ${system}: talosctl upgrade-k8s expects Talos on every node and fails at ${address}.`,
    next: () =>
      msg`Upgrade only Talos, which skips such nodes: ${onlyTalos}. Upgrade Kubernetes manually (before talosctl 1.13, without the last flag): ${clusterCommand`talosctl upgrade-k8s --upgrade-kubelet=false --manifests-no-prune`}. Then upgrade each kubelet, using the other operating system's tools where needed.`,
  },
  NODE_IN_CONTAINER: {
    title: "Talos in a container cannot be upgraded.",
    why: ({ nodes = "" }) =>
      `${nodes} run in containers (as created by talosctl cluster create docker) and reject Talos upgrades.`,
    next: () =>
      msg`Upgrade only Kubernetes: ${configSetCommand("upgradeType", "k8s")}. To change the Talos version, recreate the cluster with that version's image.`,
  },
  CONTROL_PLANE_DOWNTIME: {
    title: "Upgrading Talos would take the control plane down.",
    why: ({ voters = 1, quorum = 1 }) =>
      voters === 1
        ? "There is one control-plane node: while it reboots, etcd and the Kubernetes API are down."
        : `etcd has ${voters} voting members and needs ${quorum} of them: while one reboots, etcd has no quorum and the Kubernetes API is down.`,
    next: ({ line = msg`allow: ["control-plane-downtime"]` }) =>
      msg`If that is acceptable in every upgrade, set: ${line}`,
  },
  HAZARD_NOT_ALLOWED: {
    title: "The plan has a hazard that you have not allowed.",
    why: ({ hazard = "", means = "", where = "" }) => `${hazard}: ${means} (${where}).`,
    next: ({ needs = "your consent", line = msg`allow: ["…"]` }) =>
      msg`You need ${needs}. If you have that, set for this upgrade: ${line}`,
  },
  NODE_LOCKED: {
    title: "A locked node blocks the Kubernetes upgrade, which always includes every node.",
    why: ({ node = "", lock = "" }) =>
      `${node} is locked (${lock.trim() === "" ? "no reason given" : lock}), and the upgrade would replace its kubelet.`,
    next: ({ node = "<node>", mark = "<annotation>" }) =>
      msg`When the lock is no longer needed, remove it: ${clusterCommand`kubectl annotate node ${node} ${mark}-`}. Or leave Kubernetes unmanaged until you remove this setting: ${onlyTalos}.`,
  },
  NODE_FELL_BACK_BEFORE: {
    title: "This change was rolled back or has failed, so it is not retried.",
    why: ({ node = "", how = "", image = "", kind = optional(), part = optional() }) => {
      if (kind === "removed")
        return `${node} ${how} ${image}, and has since left the cluster. The same change could break the next node.`;
      if (part === "control-plane") return `The control plane or an add-on ${how} ${image}.`;
      if (part !== "") return `The ${part} of ${node} ${how} ${image}.`;
      if (kind === "rolled-back") return `${node} ${how} ${image}.`;
      return `${node} ${how} ${image}. It has only one working installation left.`;
    },
    next: ({
      address = "<address>",
      kind = optional(),
      command = allowCommand([], "retry-fallback:<node>@<version>"),
      previous = optional("the previous version"),
      line = msg`allow: ["retry-fallback:<node>@<version>"]`,
      entries = optional("retry-fallback:<node>@<version>"),
      stay = optionalMessage(),
      retry = optional(),
      omitsWayBack = optional(),
    }) => {
      const offered = entries.split(" ");
      if (kind === "removed" || kind === "rolled-back") {
        const offer = msg`${fromParts([{ kind: "permission", entries: offered }])}${command}`;
        const back =
          stay === "" ? `Request ${previous} again. ` : msg`To stay on ${previous}: ${stay}\n`;
        const again =
          retry === ""
            ? msg`Once you have fixed the cause, you can retry it with all checks. ${offer}`
            : msg`If you have fixed the cause, add ${retry} to allow. ${offer}`;
        return msg`${omitsWayBack === "" ? back : ""}For another patch or a fixed release, see: ${cliCommand("versions")}\n${again}`;
      }
      return msg`Find the cause on its console, or with: ${clusterCommand`talosctl dmesg -n ${address}`}. Then request another version, schematic or installer image. Or fix the cause or replace the machine, and retry. ${introduceEntries(offered, { action: "set this" })} ${line}\n${bootMenuAdvice(`-n ${address}`)}`;
    },
  },
  ETCD_TWO_MEMBERS: {
    title: "Talos refuses to upgrade a control-plane node while etcd has two members.",
    why: ({ nodes = "" }) =>
      `${nodes} would use Talos' legacy upgrade path. Only talosctl upgrade --force skips its etcd check, and this package never passes that flag.`,
    next: ({ cause = optional(), third = optional("<node>"), address = optional("<address>") }) =>
      cause === "third-without-etcd"
        ? msg`${third} is a third control-plane node that has not joined etcd. Check with: ${clusterCommand`talosctl service etcd -n ${address}`}. Repair it, then run ${pulumiPreview}.`
        : msg`Add a third control-plane node, or remove one, then run ${pulumiPreview}. Or upgrade these nodes yourself, one at a time, with talosctl upgrade --force: the Kubernetes API is down during each reboot.`,
  },
  ETCD_MINOR_NOT_NEXT: {
    title: "A reboot would downgrade etcd, or skip one of its minor versions.",
    why: ({ node = "", from = "", to = "", oldest = "" }) =>
      `The machine configuration of ${node} takes etcd from ${from} to ${to}, and the oldest member runs ${oldest}. etcd upgrades one minor at a time.`,
    next: () =>
      msg`Stage a machine configuration whose etcd image has the running minor or the next one, then run ${pulumiPreview}.`,
  },
  STAGED_CHANGE_REVERTED: {
    title: "A configuration change that may have broken one node is still staged.",
    why: ({ node = "", fields = "", others = "" }) =>
      `An unfinished run activated a change of ${fields} on ${node}, which has since been reconfigured, locked or removed. What was staged at that time is still staged on ${others}.`,
    next: ({
      others = "these nodes",
      accept = allowCommand([], "retry-configuration:<id>@<version>"),
    }) =>
      msg`Stage a corrected configuration on ${others}, or the active one to abandon the change. ${explainAllow(accept)}`,
  },
  STAGED_KUBERNETES_VERSION: {
    title: "A staged machine configuration changes a Kubernetes version.",
    why: ({ node = "", moves = "" }) => `The reboot of ${node} would activate it: ${moves}.`,
    next: () =>
      "Stage it again with the running versions, as docs/machine-configuration.md in the package shows. To upgrade Kubernetes, set kubernetesVersion.",
  },
  ETCD_NOT_WHOLE: {
    title: "etcd cannot tolerate the loss of a control-plane node.",
    why: ({ problems = "", voters = 0, quorum = 0 }) =>
      `${problems}. It has ${voters} voting ${voters === 1 ? "member" : "members"} and needs ${quorum}. All must be healthy before one goes down.`,
    next: ({
      remedy = msg`Check with: ${clusterCommand`talosctl etcd status -n <control-plane node>`}. Also see: ${clusterCommand`talosctl etcd members -n <control-plane node>`}. Also see: ${clusterCommand`talosctl etcd alarm list -n <control-plane node>`}.`,
    }) => msg`${remedy} Then run ${pulumiPreview}.`,
  },
  ...supportErrors,
};
