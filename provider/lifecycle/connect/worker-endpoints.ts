import { type Message, msg } from "../../errors/message";
import { shellCommand } from "../../errors/shell-commands";
import { shellQuote } from "../../errors/shell-quote";
import type { TalosClient } from "../../adapters/talos/talos-client";
import type { Endpoint } from "../../adapters/talos/talosconfig";
import type { Finding } from "../../model/plan";
import { listed } from "../../model/text";
import type { Clock } from "../../ports";

/** The endpoints of a talosconfig, by what they have answered so far. */
export interface TalosEndpoints {
  readonly workers: readonly string[];
  readonly others: readonly string[];
}

/** An endpoint that is down must not hold up a preview. */
const maxWaitMs = 1_000;

/**
 * Sends each endpoint a request that only a control-plane node serves. The client finds a worker in any case when it uses
 * one, but talosctl would fail on it. A single endpoint shows its role with the first request.
 */
export function surveyEndpoints(
  client: TalosClient,
  endpoints: readonly Endpoint[],
  clock: Clock,
): () => Promise<TalosEndpoints> {
  const queried = endpoints.length > 1 ? endpoints : [];
  const responses = Promise.allSettled(queried.map((endpoint) => client.etcdStatus({ endpoint })));
  let waited: Promise<unknown> | undefined;
  return async () => {
    await (waited ??= Promise.race([responses, clock.sleep(maxWaitMs)]));
    const workers = client.workerEndpoints();
    const all = endpoints.map(({ text }) => text);
    return {
      workers: all.filter((text) => workers.includes(text)),
      others: all.filter((text) => !workers.includes(text)),
    };
  };
}

export function workerEndpointFindings({ workers, others }: TalosEndpoints): readonly Finding[] {
  if (workers.length === 0) return [];
  return [
    {
      code: "worker-endpoint",
      severity: "warning",
      message: `The talosconfig lists a worker as an endpoint: ${listed(workers)}. Workers forward no requests, so this tool does not use them.`,
      remedy: msg`Your own talosctl commands fail now and then for this reason. List only control-plane nodes: ${endpointCommand(others.map(shellQuote).join(" "))}`,
    },
  ];
}

export const onlyWorkersRemedy = msg`Workers forward no requests. List the control-plane nodes as its endpoints: ${endpointCommand("<addresses>")}`;

function endpointCommand(endpoints: string): Message {
  return shellCommand`talosctl --talosconfig <file> config endpoint ${endpoints}`;
}
