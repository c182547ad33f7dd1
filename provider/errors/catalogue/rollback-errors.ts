import { pulumiUp } from "../commands";
import { msg } from "../message";
import { optional } from "../error-entry";
import { render } from "../render";
import { acceptAdvice } from "./accept-advice";

/** How a run with `rollbackOnFailure` ends. `failure` is the error that caused the rollback. */
export const rollbackErrors = {
  ROLLED_BACK: {
    title: "A change failed and was rolled back.",
    why: ({ undone = "", failure = msg``, untested = optional() }) => {
      const result = untested
        ? `The run rolled back ${undone}, and has not tried ${untested} there again.`
        : `It works again since the run rolled back ${undone}.`;
      return msg`${failure} ${result}`;
    },
    next: ({ released = optional() }) =>
      released
        ? "One recovery may be a coincidence, so the next pulumi up tries the change once more."
        : "The change is held: every later run refuses it, also after you have gone back.",
    accept: acceptAdvice,
  },
  ROLLBACK_DID_NOT_HELP: {
    title: "A change was rolled back, and the rollback did not help.",
    why: ({ undone = "", failure = msg``, reason = msg``, remaining = optional() }) => {
      const result =
        render(reason) === render(failure) ? "that still fails." : msg`this fails: ${reason}`;
      return msg`${failure} The run rolled back ${undone}, but ${result}${remaining && ` Not rolled back: ${remaining}.`}`;
    },
    next: ({ released = optional(), remaining = optional() }) => {
      if (!released)
        return msg`The change may not be the cause. Fix what still fails, then run an update, which prints how to retry the change: ${pulumiUp}.`;
      return remaining
        ? msg`Fix what still fails. pulumi up continues the upgrade only once that works again.`
        : msg`The version is not held. Fix what still fails. The next pulumi up then continues the upgrade.`;
    },
    accept: acceptAdvice,
  },
  ROLLBACK_CANCELLED: {
    title: "An unfinished rollback was cancelled, because its reason is gone.",
    why: ({ nodes = "", codes = "" }) =>
      `An earlier run failed with ${codes}, and could not roll back ${nodes}. The pods and the health checks now pass with the change, so it stays.`,
    next: () => msg`To continue the upgrade, run ${pulumiUp}.`,
  },
  ROLLBACK_UNFINISHED: {
    title: "A change failed, and its rollback did not finish.",
    why: ({ nodes = "", failure = msg``, reason = msg`` }) =>
      msg`${failure} The rollback of ${nodes} stopped: ${reason}`,
    next: () =>
      msg`Fix what stopped it. pulumi up continues the rollback if the failure persists, but reboots no node a second time. To repair the node yourself, first set rollbackOnFailure to false.`,
  },
};
