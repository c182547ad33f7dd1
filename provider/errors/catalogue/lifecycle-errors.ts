import { clusterCommand } from "../shell-commands";
import { cliCommand, configSetCommand, placeholder, pulumiPreview, pulumiUp } from "../commands";
import { msg } from "../message";
import { optional } from "../error-entry";
import { kubeconfigAdvice, talosconfigAdvice } from "./credential-advice";

export const lifecycleErrors = {
  TALOSCONFIG_UNUSABLE: {
    title: "The talosconfig cannot be used.",
    why: ({ problems = "" }) => `${problems}.`,
    next: talosconfigAdvice,
  },
  KUBECONFIG_UNREADABLE: {
    title: "The kubeconfig cannot be used.",
    why: ({ reason = "" }) => `${reason}.`,
    next: kubeconfigAdvice,
  },
  SUPPORT_MATRIX_UNUSABLE: {
    title: "Cannot use the supportMatrix file.",
    why: ({ path = "", problem = "" }) => `${path}: ${problem}.`,
    next: () =>
      "Correct the file (docs/releases.md shows its format), or remove supportMatrix to use the built-in matrix.",
  },
  INPUTS_UNKNOWN: {
    title: "An argument has no value.",
    why: () => "Pulumi started the upgrade before every argument was known.",
    next: () => msg`To see which argument is unknown, run ${pulumiPreview}.`,
  },
  GATE_UNREADABLE: {
    title: "Cannot determine whether the stacks in after.stacks have run the new versions.",
    why: ({ stacks = "" }) => `The upgrade waits for ${stacks}.`,
    next: ({ stack = "<name>" }) =>
      `Correct after.stacks: each must be another stack, in which pulumi up has adopted a cluster. To check that this machine can read it: pulumi stack export --stack ${stack}`,
  },
  GATE_CLOSED: {
    title: "An earlier run is unfinished, and the requested versions may not be installed yet.",
    why: ({ stacks = "" }) => `The upgrade waits for ${stacks}.`,
    next: ({ begun = "" }) =>
      begun === ""
        ? msg`Try again later: ${pulumiUp}. For an urgent upgrade, remove after.`
        : msg`To finish the upgrade that has begun, request ${begun} again and run ${pulumiUp}. For an urgent upgrade to the new versions, remove after.`,
  },
  STATE_TOO_NEW: {
    title: "The state was written by a newer version of pulumi-talos-upgrade.",
    why: ({ found = 0, known = 1 }) =>
      `The state has schema version ${found}; this version reads up to ${known}.`,
    next: () => "Install the version that wrote the state: npm install <its tarball>",
  },
};

export const leaseErrors = {
  LEASE_HELD: {
    title: "Another run is upgrading this cluster.",
    why: ({ lease = "", holder = "", age = "", renewed = "", inFlight = "" }) =>
      `${lease} has been owned by ${holder} for ${age} and was renewed ${renewed}${inFlight === "" ? "" : `; in progress: ${inFlight}`}.`,
    next: ({ remaining = "its duration" }) =>
      msg`Wait until that run ends, or let pulumi up wait: ${configSetCommand("lease.waitSeconds", 3600)}. Or stop it: ${cliCommand("stop", { needsAccess: true })}. If it has crashed, try again in ${remaining}: ${pulumiUp}. It watches the Lease for the same time, then takes it over. If you are sure that it is no longer running, release its Lease: ${cliCommand("unlock", { needsAccess: true })}`,
  },
  LEASE_LOST: {
    title: "The run stopped because it lost the cluster's Lease.",
    why: ({ reason = "", where = optional("before its next change") }) =>
      `${reason}. The run stopped ${where}.`,
    next: () =>
      msg`To see who owns it, run this and answer n: ${cliCommand("unlock", { needsAccess: true })}. When no other upgrade is running, run the update again, which skips what is done: ${pulumiUp}.`,
  },
  CONNECTION_LOST: {
    title: "The run lost its connection to the cluster.",
    why: ({ silence = "", after = "", reboot = optional() }) =>
      `For ${after}, ${silence}.${reboot === "" ? "" : ` That began during ${reboot}, whose outcome is unknown.`} The run has blamed no release, and has started no rollback for it.`,
    next: ({ node = optional(), cause = optional() }) =>
      msg`${cause === "quorum" ? "Check the power, the network and the consoles of the control-plane nodes." : "Restore the network between this machine and the cluster."}${node === "" ? "" : ` If this machine reaches the cluster only through ${node}, check its console.`} Then run the update again, which first verifies what this run has changed: ${pulumiUp}.`,
  },
  LEASE_UNPROVEN: {
    title: "Cannot rule out that another run is upgrading this cluster.",
    why: ({ lease = optional("The Lease"), reason = "" }) =>
      `${lease} has expired and cannot be renewed: ${reason}.`,
    next: () =>
      msg`Restore access to the Kubernetes API, then run the update again, which skips what is done: ${pulumiUp}.`,
  },
  LEASE_FORBIDDEN: {
    title: "The kubeconfig does not grant access to the cluster's Lease.",
    why: ({ reason = "" }) => `${reason}.`,
    next: ({ namespace = "kube-system" }) =>
      msg`Grant its user the verbs get, create and update on leases.coordination.k8s.io in ${namespace}, or omit the kubeconfig: the one from Talos has these permissions. Or use a namespace where it has them, in every stack of this cluster, since only the same Lease keeps two runs apart: ${configSetCommand("lease.namespace", placeholder("namespace"))}`,
  },
  LEASE_TAKEOVER_UNSAFE: {
    title: "Cannot take over an abandoned Lease while the cluster is still changing.",
    why: ({ holder = "", reason = "" }) =>
      `${holder} did not release the Lease, and the cluster is still changing: ${reason}.`,
    next: () =>
      msg`Check the nodes with: ${clusterCommand`talosctl get machinestatus -n <node>`}. Repair any node that stays down, or remove it from the cluster. When no node is changing, run ${pulumiUp}.`,
  },
  RUN_RECORD_UNSUPPORTED: {
    title: "This release of pulumi-talos-upgrade cannot read the cluster's run record.",
    why: ({ namespace = "", name = "", version = "" }) =>
      `The record on the Lease ${namespace}/${name} has version ${version}, so a newer release has probably written it. It may describe an unfinished upgrade, or list a version that is held. Neither the record nor the cluster was changed.`,
    next: ({ namespace = "", name = "" }) =>
      msg`Update the package to the release that the cluster's other stacks use (in a project from the template: npm run update-package -- <checkout>), then run ${pulumiUp}. Only if you must stay on this release and no upgrade is running, delete the record, so that no version is held any longer: ${clusterCommand`kubectl annotate lease ${name} -n ${namespace} talos-upgrade.pulumi.com/run-`}`,
  },
};
