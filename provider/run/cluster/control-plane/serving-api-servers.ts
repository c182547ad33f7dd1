// Before Talos 1.14, kube-apiserver has no readiness probe, so its pod is Ready long before it serves. It joins the
// Service `kubernetes` only once its /readyz passes, and leaves it when it stops or starts (Kubernetes:
// pkg/controlplane/controller/kubernetesservice/controller.go). Reading that needs no access to the node's port 6443.
import { listOf } from "../../../model/fields";
import type { Node } from "../../../model/node";
import { type Ports, unlessPortError } from "../../../ports";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import type { RunState } from "../../job/run-state";

type Target = Pick<Node, "name" | "address" | "role">;

/** What the check needs of a run. */
export interface ServingContext extends Pick<RunState, "apiServers"> {
  readonly ports: Pick<Ports, "clock" | "reporter"> & {
    readonly kubernetes: Pick<Ports["kubernetes"], "objects">;
  };
  readonly snapshot: { readonly nodes: readonly Pick<Node, "role">[] };
}

/** Call before a change that may restart the node's API server. */
export async function countServingApiServers(
  run: ServingContext,
  { name, role }: Target,
): Promise<void> {
  if (role !== "controlplane" || countControlPlane(run) < 2) return;
  // An API that stays down must not prevent its repair.
  const result = await waitFor(run.ports, {
    what: "the serving API servers to be counted",
    awaitsResponse: true,
    deadlineMs: 10_000,
    intervalMs: 2_000,
    poll: async () => {
      const addresses = (await readAddresses(run)) ?? [];
      run.apiServers.noteEndpoints(addresses.length);
      return { kind: "passed", value: undefined };
    },
  });
  if (result.kind !== "passed" && run.apiServers.endpointCount === 0)
    run.ports.reporter.warn(
      `The run cannot check when kube-apiserver on ${name} serves again, and waits only for its pod: ${result.lastReason}`,
    );
}

/** Passes once the node's API server is back in the Service. Throws PortError. */
export async function checkApiServer(
  run: ServingContext,
  { name, address, role }: Target,
): Promise<PollResult<undefined>> {
  const expected =
    role === "controlplane" ? Math.min(run.apiServers.endpointCount, countControlPlane(run)) : 0;
  const addresses = expected > 1 ? await readAddresses(run) : undefined;
  // An API server may advertise another address than the one that reaches Talos.
  if (addresses === undefined || addresses.includes(address) || addresses.length >= expected)
    return { kind: "passed", value: undefined };
  return { kind: "waiting", reason: `kube-apiserver on ${name} is not serving yet` };
}

function countControlPlane({ snapshot }: ServingContext): number {
  return snapshot.nodes.filter(({ role }) => role === "controlplane").length;
}

/** Undefined if the EndpointSlice does not exist, or may not be read. */
async function readAddresses({ ports }: ServingContext): Promise<readonly unknown[] | undefined> {
  const request = ports.kubernetes.objects({
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    namespace: "default",
    name: "kubernetes",
  });
  const [slice] = (await unlessPortError(request, "not-permitted")) ?? [];
  return slice && listOf(slice["endpoints"]).flatMap(({ addresses }) => addresses);
}
