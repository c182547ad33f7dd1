import { contextNames } from "../../adapters/talos/talosconfig";
import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { type Finding, hasClusterChanges, type Plan } from "../../model/plan";
import type { Request } from "../../model/request";
import { listed } from "../../model/text";
import type { ReadTalosconfig } from "../connect/read-access";

interface FirstUpgrade {
  readonly request: Pick<Request, "context">;
  readonly talosconfig: ReadTalosconfig;
  /** The cluster in Pulumi's state. */
  readonly storedUid: string | undefined;
  readonly plan: Plan;
}

/**
 * Until the state has the cluster's UID, nothing ties the stack to the cluster that was previewed, and
 * `talosctl config context` in another terminal would redirect the upgrade.
 */
export function unpinnedContext({
  request,
  talosconfig,
  storedUid,
  plan,
}: FirstUpgrade): readonly Finding[] {
  if (storedUid || request.context !== undefined || !hasClusterChanges(plan)) return [];
  const names = contextNames(talosconfig.text);
  if (names.length < 2) return [];
  const { context } = talosconfig.access;
  return [
    {
      code: "context-needed",
      severity: "blocker",
      message: `The talosconfig has the contexts ${listed(names)}, and the stack does not say which cluster to upgrade.`,
      remedy: msg`If it is the current one, ${context}, set context: ${configSetCommand("context", context)}`,
    },
  ];
}
