import { optional } from "../error-entry";

/** Errors of the recovery script. Their commands name the script's file, so they come as `advice`. */
export const restoreErrors = {
  ETCD_NOT_LOST: {
    title: "etcd is not lost.",
    why: ({ nodes = "", unfinished = optional() }) => `It is healthy on ${nodes}.${unfinished}`,
    next: ({ advice = "To restore the snapshot anyway, set ROLL_BACK=yes." }) => advice,
  },
  RESTORE_NODE_UNREACHABLE: {
    title: "A control-plane node is unreachable.",
    why: ({ reason = "" }) => `${reason}.`,
    next: ({
      advice = "Start it, because etcd may regain its quorum. If it is permanently lost, generate the script again and set ABSENT_ARE_GONE=yes.",
    }) => advice,
  },
  RESTORE_NEEDS_WIPE: {
    title: "etcd's old data can only be removed by wiping the EPHEMERAL partition.",
    why: ({ list = "" }) =>
      `${list}\nA wipe deletes everything below /var that is not on another partition, including local volumes and the replicas of storage systems. No etcd backup has that data.`,
    next: ({
      advice = "Remove the obstacle if you can, or copy the data that you need. To wipe these nodes, list them in WIPE_EPHEMERAL.",
    }) => advice,
  },
  RESTORE_SCRIPT_OUTDATED: {
    title: "The recovery script is out of date.",
    why: ({ reason = "" }) => `${reason}.`,
    next: () => "Generate it again with the command restore-help.",
  },
  RESTORE_FAILED: {
    title: "The restore has stopped.",
    why: ({ reason = "" }) => `${reason}.`,
    next: ({ advice = "Fix the cause. Unless etcd is restored, run the script again." }) => advice,
  },
};
