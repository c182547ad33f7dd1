import { isAbsolute } from "node:path";
import { clusterCommand, shellCommand } from "../../../errors/shell-commands";
import { chain, cliCommand, placeholder } from "../../../errors/commands";
import { joinMessages, type Message, msg } from "../../../errors/message";
import { shellQuote } from "../../../errors/shell-quote";
import { ownChanges } from "../../../model/changes/hop-changes";
import type { Request } from "../../../model/request";
import { isEncrypted } from "../../../backup/file-names";
import { keyFlags } from "../../../backup/key-flags";
import { hasNode } from "../../../model/snapshot";
import { listed } from "../../../model/text";
import type { Placeholder } from "../../../errors/message-parts";
import { type FailureFacts, runsPreviousConfiguration } from "./failure-facts";

/** A rollback of Talos would keep the configuration that the boot has activated. */
export function restoreConfigurations(
  failed: readonly string[],
  facts: FailureFacts,
): Message | undefined {
  const { snapshot, before = snapshot, hop } = facts;
  const activated = ownChanges(hop).filter(({ node, staged }) => staged && failed.includes(node));
  const nodes = activated.filter(
    (each) => hasNode(snapshot, each.node) && !runsPreviousConfiguration(each, facts),
  );
  if (nodes.length === 0) return undefined;
  const known = [...snapshot.nodes, ...snapshot.unreadable, ...before.nodes];
  const lines = [
    ...nodes.map(
      ({ node, staged }) =>
        `The reboot of ${node} activated a staged machine configuration, which changes ${staged?.fields ?? ""}.`,
    ),
    ...stagedWarning(facts, "One"),
    ...nodes.map(({ node, staged }) => {
      const address = known.find(({ name }) => name === node)?.address ?? node;
      return msg`To apply the previous configuration of ${node} again, ${reapplyAdvice(staged?.previous, address, facts.request)}`;
    }),
  ];
  return joinMessages(lines, "\n");
}

/** A machine configuration has the cluster's keys, so an encrypted one is piped to talosctl and never saved. */
function reapplyAdvice(location: string | undefined, address: string, request: Request): Message {
  const stage = (file: string): Message =>
    clusterCommand`talosctl apply-config -n ${address} --mode=staged --file ${file}`;
  const thenReboot = (command: Message): Message =>
    chain([command, clusterCommand`talosctl reboot -n ${address}`]);
  if (location === undefined || location === "")
    return msg`run: ${thenReboot(stage("<your copy of it>"))}`;
  if (!isEncrypted(location)) return msg`run: ${thenReboot(stage(shellQuote(location)))}`;
  const key = keyFlags(request);
  const pipe = (file: string | Placeholder): Message =>
    thenReboot(
      shellCommand`${cliCommand("read-backup", { words: [...key, file] })} | ${stage("/dev/stdin")}`,
    );
  const isInCustomStore = !isAbsolute(location) && !location.startsWith("s3://");
  if (isInCustomStore)
    return msg`download ${location}, and run: ${pipe(placeholder("downloaded file"))}`;
  return msg`run: ${pipe(location)}`;
}

export function stagedWarning({ snapshot }: FailureFacts, subject: string): readonly string[] {
  const waiting = snapshot.nodes.filter(({ staged }) => staged).map(({ name }) => name);
  if (waiting.length === 0) return [];
  return [
    `${subject} is still staged on ${listed(waiting)}. Replace it there first, because any reboot activates it.`,
  ];
}
