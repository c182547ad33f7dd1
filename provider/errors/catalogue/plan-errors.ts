import { configSetCommand } from "../config-command";
import type { ErrorEntry } from "../error-entry";

const onlyTalos = configSetCommand("upgradeType", "os");

/** A full stop after a quoted argument would be pasted with the command. */
function sentence(advice: string | number): string {
  return String(advice).endsWith("'") ? String(advice) : `${advice}.`;
}

export const inputsErrors = {
  INPUTS_WRONG: {
    title: "The arguments of the resource are wrong.",
    why: ({ list = "they cannot be read" }) => `${list}.`,
    next: () => "Correct them in the program or in Pulumi.<stack>.yaml, then run pulumi preview.",
    blame: "operator",
  },
  PROFILE_UNUSABLE: {
    title: "The cluster profile cannot be used.",
    why: ({ path = "the file", problem = "it cannot be read" }) => `${path}: ${problem}.`,
    next: ({
      path = "the file",
      cause,
      talosKey = "talos.version",
      kubernetesKey = "talos.kubernetes_version",
    }) => {
      switch (cause) {
        case "file":
          return "Give the path of a readable file, absolute or relative to the program's directory: pulumi config set profile <path>";
        case "syntax":
          return `Correct the YAML in ${path}, then run pulumi preview.`;
        case "schematic":
          return "Set the schematic in the stack instead: pulumi config rm profileSchematic && pulumi config set schematicId <id>";
        default:
          return `Write both versions in full into ${path}, such as ${talosKey}: v1.13.14 and ${kubernetesKey}: v1.35.12, or remove the argument profile (pulumi config rm profile).`;
      }
    },
    blame: "operator",
  },
} as const satisfies Record<string, ErrorEntry>;

/** Refusals about versions: direction, what fits with what, and how to get there. */
const supportErrors = {
  TALOS_DOWNGRADE: {
    title: "The requested Talos is older than the running one.",
    why: ({ to = "", running = "", nodes = "a node" }) =>
      `talosVersion ${to} is older than ${running}, which runs on ${nodes}.`,
    next: ({ running = "", advice = "No hazard in allow permits this downgrade" }) =>
      `Write talosVersion: "${running}" or a newer version (${configSetCommand("talosVersion", running || "<version>")}). ${sentence(advice)}`,
    blame: "operator",
  },
  KUBERNETES_DOWNGRADE: {
    title: "The requested Kubernetes is older than the running one.",
    why: ({ to = "", running = "" }) =>
      `kubernetesVersion ${to} is older than ${running}, which runs on the cluster.`,
    next: ({ running = "", advice = "Kubernetes never goes down a minor, whatever allow says" }) =>
      `Write kubernetesVersion: "${running}" or a newer version (${configSetCommand("kubernetesVersion", running || "<version>")}). ${sentence(advice)}`,
    blame: "operator",
  },
  TALOS_UNKNOWN: {
    title: "This release of pulumi-talos-upgrade does not know that Talos version.",
    why: ({ version = "", known = "other minors" }) =>
      `It does not know which Kubernetes versions Talos ${version} accepts. It knows Talos ${known}.`,
    next: ({ advice = "Write a known talosVersion" }) =>
      `${advice}. For other versions, update pulumi-talos-upgrade or add the minor with a supportMatrix file.`,
    blame: "operator",
  },
  KUBERNETES_UNKNOWN: {
    title: "This release of pulumi-talos-upgrade does not know that Kubernetes version.",
    why: ({ version = "", known = "other minors" }) =>
      `It does not know the minor of Kubernetes ${version}. It knows Kubernetes ${known}.`,
    next: ({ advice = "Write a known kubernetesVersion" }) =>
      `${advice}. For other versions, update pulumi-talos-upgrade or add the minor with a supportMatrix file.`,
    blame: "operator",
  },
  KUBERNETES_UNSUPPORTED: {
    title: "The running Talos does not accept that Kubernetes version.",
    why: ({ talos = "", to = "", lowest = "", highest = "", stays = "Talos does not change" }) =>
      `${stays}, and Talos ${talos} accepts Kubernetes ${lowest} to ${highest}, not ${to}.`,
    next: ({ advice = "Write a kubernetesVersion in that range" }) => `${advice}.`,
    blame: "operator",
  },
  TALOS_REFUSES_KUBERNETES: {
    title: "The requested Talos does not accept the cluster's Kubernetes version.",
    why: ({ to = "", kubernetes = "", lowest = "", highest = "" }) =>
      `Talos ${to} accepts Kubernetes ${lowest} to ${highest}; the cluster would run ${kubernetes}.`,
    next: ({ advice = "Write a talosVersion that accepts it" }) => `${advice}.`,
    blame: "operator",
  },
  TALOS_RELEASE_BAD: {
    title: "That Talos release must not be installed on this cluster.",
    why: ({ to = "", means = "It is known to cause harm" }) => `talosVersion ${to}: ${means}.`,
    next: ({ remedy = "another release", advice = "Write another talosVersion" }) =>
      `Use ${remedy}. ${advice}.`,
    blame: "operator",
  },
  NODES_LEFT_OUT: {
    title: "Excluded nodes block the upgrade of the others.",
    why: ({ nodes = "a node", talos = "another version", to = "the requested versions" }) =>
      `The argument nodes or a lock excludes ${nodes} with Talos ${talos}. The other nodes cannot reach ${to} beside them.`,
    next: ({ advice = "Write versions that they accept" }) =>
      `${advice}. Or add them to nodes, leave nodes out, or unlock them.`,
    blame: "operator",
  },
  CLUSTER_STRANDED: {
    title:
      "The running Talos does not accept the running Kubernetes, and no allowed step corrects that.",
    why: ({
      talos = "",
      kubernetes = "",
      lowest = "",
      highest = "",
      because = "no move is legal",
    }) =>
      `Talos ${talos} accepts Kubernetes ${lowest} to ${highest}, but the cluster runs ${kubernetes}; ${because}.`,
    next: ({ advice = "Move them to supported versions by hand" }) => sentence(advice),
    blame: "cluster",
  },
  NO_SUPPORTED_PATH: {
    title: "No supported path leads to the requested versions.",
    why: ({
      from = "what runs",
      to = "the request",
      because = "a step between them is not supported",
    }) => `From ${from} to ${to}: ${because}.`,
    next: ({ advice = "Write closer versions" }) => `${advice}.`,
    blame: "operator",
  },
} as const satisfies Record<string, ErrorEntry>;

const unknownNode = "a node";

export const planErrors = {
  PLAN_REFUSED: {
    title: "The upgrade is refused. Nothing was changed.",
    why: ({ list = "the plan cannot run" }) => `\n${list}\n`,
    next: () => "Do what each reason says, then run pulumi preview.",
    blame: "operator",
  },
  NODE_UNREADABLE: {
    title: "A node cannot be read.",
    why: ({ node = unknownNode, address = "no address", reason = "it does not answer" }) =>
      `${node} (${address}): ${reason}.`,
    next: ({ node = "<node>", address = "<address>", cause = "", role = "" }) => {
      switch (cause) {
        case "unconfigured":
          return `The node lost its machine configuration. Apply it again: talosctl apply-config --insecure -n ${address} -f <its configuration>, then run pulumi preview.`;
        case "another-machine":
          return `See which node has that address: kubectl get nodes -o wide. After a change of addresses the kubelet reports the new one within minutes. Otherwise give each machine its own address, then run pulumi preview.`;
        default:
          return `Try: talosctl version -n ${address}. If it is booting, wait a few minutes. If it stays away, repair it${role === "worker" ? `, or, if its machine is gone for good, type: kubectl delete node ${node}` : ""}. Then run pulumi preview.`;
      }
    },
    blame: "cluster",
  },
  WORKER_MISSING: {
    title: "A worker is missing.",
    why: ({ node = unknownNode, address = "no address", reason = "it does not answer" }) =>
      `${node} (${address}): ${reason}. Kubernetes has its Node, and talosctl upgrade-k8s asks every node.`,
    next: ({ node = "<node>", address = "<address>", cause = "" }) =>
      [
        ...(cause === "spared"
          ? [
              `Upgrade Talos alone with upgradeType: os (${onlyTalos}), and Kubernetes when the node is back.`,
            ]
          : [
              `If it is booting, wait a few minutes. Otherwise see why: talosctl version -n ${address}.`,
              `To upgrade Talos on the other nodes without it, set upgradeType: os (${onlyTalos}) and type: kubectl annotate node ${node} talos-upgrade.pulumi.com/locked="switched off".`,
            ]),
        `If its machine is gone for good, type: kubectl delete node ${node}`,
      ].join(" "),
    blame: "cluster",
  },
  NODE_UNREGISTERED: {
    title: "Kubernetes does not know a node.",
    why: ({
      node = unknownNode,
      address = "no address",
      reason = "Kubernetes has no Node for it",
    }) => `Talos answers at ${node} (${address}), but ${reason}.`,
    next: ({ address = "<address>", cause = "" }) =>
      cause === "never-registers"
        ? `Its machine configuration has skipNodeRegistration: true. Remove that (talosctl edit machineconfig -n ${address}), then run pulumi preview; or upgrade this cluster by hand.`
        : `A node that has just booted registers within minutes. If it does not, see why: talosctl logs kubelet -n ${address}. Then run pulumi preview.`,
    blame: "cluster",
  },
  NODE_LEFT_BEHIND: {
    title: "Kubernetes has a Node without a machine.",
    why: ({ node = unknownNode, address = "no address", successor = "another node" }) =>
      `${node} no longer reports, and ${successor} has its address ${address}. The machine was renamed or replaced, and its old Node stayed. talosctl would treat it as a node that is down.`,
    next: ({ node = "<node>" }) =>
      `If nobody needs it, type: kubectl delete node ${node}. Then run pulumi preview.`,
    blame: "cluster",
  },
  NODE_NOT_TALOS: {
    title: "talosctl cannot upgrade Kubernetes while a node runs another operating system.",
    why: ({ node = unknownNode, address = "no address", system = "another system" }) =>
      `${node} runs ${system}: talosctl upgrade-k8s expects Talos on every node and fails at ${address}.`,
    next: () =>
      `Upgrade Talos alone with upgradeType: os (${onlyTalos}), which skips such nodes. Upgrade Kubernetes by hand: talosctl upgrade-k8s --upgrade-kubelet=false (from talosctl 1.13 on with --manifests-no-prune), then each kubelet, on other systems by their own means.`,
    blame: "cluster",
  },
  NODE_IN_CONTAINER: {
    title: "Talos in a container cannot be upgraded.",
    why: ({ nodes = unknownNode }) =>
      `${nodes} run in containers, as talosctl cluster create docker makes them, and refuse every upgrade of Talos.`,
    next: () =>
      `Upgrade Kubernetes alone with upgradeType: k8s (${configSetCommand("upgradeType", "k8s")}). For another Talos, recreate the cluster with its image.`,
    blame: "operator",
  },
  CONTROL_PLANE_DOWNTIME: {
    title: "Upgrading Talos would take the control plane down.",
    why: ({ voters = 1, quorum = 1 }) =>
      voters === 1
        ? "There is one control-plane node: while it reboots, etcd and the Kubernetes API are down."
        : `etcd has ${voters} voting members and needs ${quorum} of them: while one reboots, etcd has no quorum and the Kubernetes API is down.`,
    next: ({ line = 'allow: ["control-plane-downtime"]' }) =>
      `If that is acceptable, write: ${line}`,
    blame: "operator",
  },
  HAZARD_NOT_ALLOWED: {
    title: "The plan has a hazard that you have not allowed.",
    why: ({ hazard = "a hazard", means = "it can hurt", where = "a hop" }) =>
      `${hazard}: ${means} (${where}).`,
    next: ({ needs = "your consent", line = 'allow: ["…"]' }) =>
      `You need ${needs}. If you have that, write: ${line}`,
    blame: "operator",
  },
  NODE_LOCKED: {
    title: "A locked node blocks the Kubernetes upgrade, which always includes every node.",
    why: ({ node = unknownNode, lock = "" }) =>
      `${node} is locked (${String(lock).trim() === "" ? "no reason given" : lock}), and talosctl upgrade-k8s would give it another kubelet.`,
    next: ({ node = "<node>", mark = "<annotation>" }) =>
      `When the reason no longer holds, unlock it: kubectl annotate node ${node} ${mark}-. Or upgrade Talos alone: upgradeType: os (${onlyTalos}).`,
    blame: "operator",
  },
  NODE_FELL_BACK_BEFORE: {
    title: "A node failed with this image before, so it does not get it again.",
    why: ({ node = unknownNode, how = "did not come back from", image = "the image" }) =>
      `${node} ${how} ${image}. It has only its last good system left.`,
    next: ({ address = "<address>", line = 'allow: ["retry-fallback:<node>"]' }) =>
      `See why on its console, or with: talosctl dmesg -n ${address}. Then request another version, schematic or installer image. Or, if the cause is gone or the machine was replaced, write: ${line}`,
    blame: "cluster",
  },
  ETCD_TWO_MEMBERS: {
    title: "Talos refuses to upgrade a control-plane node while etcd has two members.",
    why: ({ nodes = unknownNode }) =>
      `${nodes} would use Talos' legacy upgrade path, whose check cannot be turned off.`,
    next: ({ cause = "", third = "<node>", address = "<address>" }) =>
      cause === "third-without-etcd"
        ? `${third} is a third control-plane node whose etcd has not joined. See why with: talosctl service etcd -n ${address}. Repair it, then run pulumi preview.`
        : "Add a third control-plane node, or remove one, then run pulumi preview.",
    blame: "cluster",
  },
  ETCD_NOT_WHOLE: {
    title: "etcd cannot spare a control-plane node.",
    why: ({ problems = "a member is not healthy", voters = 0, quorum = 0 }) =>
      `${problems}. It has ${voters} voting ${voters === 1 ? "member" : "members"} and needs ${quorum}. All must be healthy before one goes down.`,
    next: ({
      remedy = "Check with: talosctl etcd status -n <control-plane node>, and likewise talosctl etcd members and talosctl etcd alarm list.",
    }) => `${remedy} Then run pulumi preview.`,
    blame: "cluster",
  },
  ...supportErrors,
} as const satisfies Record<string, ErrorEntry>;
