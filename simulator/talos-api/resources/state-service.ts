import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { status } from "@grpc/grpc-js";
import {
  type Event,
  EventSchema,
  EventType,
  type LabelQuery,
  type LabelTerm,
  LabelTerm_Operation as Operation,
  type Resource,
  ResourceSchema,
  type State,
  type WatchRequest,
  type WatchResponseSchema,
} from "../../proto/generated/cosi_pb";
import { type NodeCall, type NodeMethods, StatusError } from "../router/node-call";
import { discoveredVolumes } from "./block-kinds";
import {
  etcdMembers,
  etcdMembershipStatuses,
  identities,
  machineConfigs,
  manifests,
  members,
} from "./cluster-kinds";
import {
  apiServerConfigs,
  bootstrapManifestsConfigs,
  controllerManagerConfigs,
  kubeletConfigs,
  kubeletSpecs,
  nodenames,
  nodeStatuses,
  schedulerConfigs,
  staticPods,
  staticPodStatuses,
} from "./kubernetes-kinds";
import { resourceDefinitions, type ResourceHistory, type ResourceKind } from "./resource-kind";
import {
  diagnostics,
  extensionStatuses,
  imageFactorySchematics,
  machineStatuses,
  securityStates,
  services,
  systemInformations,
  volumeStatuses,
} from "./runtime-kinds";
import { inventoryKinds } from "./inventory-kinds";

/** The read methods of `cosi.resource.State`. Resources cannot be written through the API. */
export function stateService(history: ResourceHistory): NodeMethods<typeof State> {
  const read = (call: NodeCall, type: string, id?: string): Resource[] => {
    const kind = kindOf(call, type);
    return kind === undefined ? [] : history.list(call.node, kind, id);
  };
  return {
    get: (call, { type, id, namespace }) => {
      const [found] = read(call, type, id);
      if (found !== undefined) return { resource: found };
      throw new StatusError(
        status.NOT_FOUND,
        `resource ${type}(${namespace}/${id}@undefined) doesn't exist`,
      );
    },
    list: async (call, { type, options }, send) => {
      const frames = read(call, type)
        .filter((resource) => matchesQueries(resource, options))
        .map((resource) => ({ resource }));
      frames.forEach(send);
      return Promise.resolve();
    },
    watch: (call, request, send) =>
      watchResources(call, request, { read: () => read(call, request.type), send }),
  };
}

/**
 * Finds the type.
 *
 * @throws StatusError PermissionDenied for a sensitive type if the client is not os:admin.
 */
function kindOf({ roles }: NodeCall, type: string): ResourceKind | undefined {
  const kind = resourceKinds.find((one) => one.type === type);
  if (kind?.isSensitive && !roles.includes("os:admin")) {
    throw new StatusError(status.PERMISSION_DENIED, "not authorized");
  }
  return kind;
}

/** An empty frame, the present state, then each change (cosi-project/runtime v1.16.2 pkg/state/protobuf/server). */
async function watchResources(
  call: NodeCall,
  request: WatchRequest,
  {
    read,
    send,
  }: {
    read: () => Resource[];
    send: (frame: MessageInitShape<typeof WatchResponseSchema>) => void;
  },
): Promise<void> {
  const wanted = (): Map<string, Resource> => byId(read(), request);
  let known = wanted();
  send({});
  for (const event of firstEvents(known, request)) send({ event: [event] });
  const onChange = (): void => {
    if (!call.node.isUp) return;
    const now = wanted();
    for (const event of changes(known, now)) send({ event: [event] });
    known = now;
  };
  call.sim.listeners.add(onChange);
  const unwatch = call.sim.kubernetes.watch(onChange);
  await new Promise<void>((resolve) => {
    call.signal.addEventListener("abort", () => {
      resolve();
    });
  });
  unwatch();
  call.sim.listeners.delete(onChange);
}

function byId(
  resources: readonly Resource[],
  { id, options }: WatchRequest,
): Map<string, Resource> {
  const wanted = resources
    .filter((resource) => id === undefined || resource.metadata?.id === id)
    .filter((resource) => matchesQueries(resource, options));
  return new Map(wanted.map((resource) => [resource.metadata?.id ?? "", resource]));
}

function firstEvents(known: ReadonlyMap<string, Resource>, request: WatchRequest): Event[] {
  const created = [...known.values()].map((resource) => eventOf(EventType.CREATED, resource));
  if (request.id !== undefined) {
    return created.length > 0
      ? created
      : [eventOf(EventType.DESTROYED, absent(request, request.id))];
  }
  if (!request.options?.bootstrapContents) return [];
  return [...created, eventOf(EventType.BOOTSTRAPPED, undefined)];
}

function eventOf(eventType: EventType, resource: Resource | undefined): Event {
  return create(EventSchema, { resource, eventType });
}

function absent({ namespace, type }: WatchRequest, id: string): Resource {
  return create(ResourceSchema, {
    metadata: { namespace, type, id, version: "undefined", phase: "running" },
  });
}

function changes(
  before: ReadonlyMap<string, Resource>,
  after: ReadonlyMap<string, Resource>,
): Event[] {
  const gone = [...before]
    .filter(([id]) => !after.has(id))
    .map(([, resource]) => eventOf(EventType.DESTROYED, resource));
  const come = [...after].flatMap(([id, resource]) => {
    const old = before.get(id);
    if (old === undefined) return [eventOf(EventType.CREATED, resource)];
    if (old.metadata?.version === resource.metadata?.version) return [];
    return [{ ...eventOf(EventType.UPDATED, resource), old }];
  });
  return [...gone, ...come];
}

const kinds: readonly ResourceKind[] = [
  apiServerConfigs,
  bootstrapManifestsConfigs,
  controllerManagerConfigs,
  diagnostics,
  discoveredVolumes,
  etcdMembers,
  etcdMembershipStatuses,
  extensionStatuses,
  imageFactorySchematics,
  kubeletConfigs,
  kubeletSpecs,
  machineConfigs,
  machineStatuses,
  manifests,
  members,
  identities,
  nodenames,
  nodeStatuses,
  schedulerConfigs,
  securityStates,
  services,
  staticPods,
  staticPodStatuses,
  systemInformations,
  volumeStatuses,
  ...inventoryKinds,
];

/** Every COSI resource type that the nodes serve, including ResourceDefinitions. */
export const resourceKinds: readonly ResourceKind[] = [...kinds, resourceDefinitions(kinds)];

interface Queries {
  readonly labelQuery: readonly Pick<LabelQuery, "terms">[];
  readonly idQuery?: { readonly regexp: string } | undefined;
}

/** Whether a resource matches the ID pattern and any of the label queries of a List or Watch. */
export function matchesQueries(resource: Resource, queries: Queries | undefined): boolean {
  if (queries === undefined) return true;
  const { labelQuery, idQuery } = queries;
  const labels = resource.metadata?.labels ?? {};
  const matchesLabels =
    labelQuery.length === 0 ||
    labelQuery.some(({ terms }) => terms.every((term) => matchesTerm(labels, term)));
  const pattern = idQuery?.regexp ?? "";
  const id = resource.metadata?.id ?? "";
  return matchesLabels && (pattern === "" || new RegExp(pattern).test(id));
}

function matchesTerm(labels: Readonly<Record<string, string>>, term: LabelTerm): boolean {
  return holds(labels[term.key], term) !== term.invert;
}

function holds(value: string | undefined, { op, value: wanted }: LabelTerm): boolean {
  const [first = ""] = wanted;
  if (op === Operation.NOT_EXISTS) return value === undefined;
  if (value === undefined) return false;
  switch (op) {
    case Operation.EXISTS:
      return true;
    case Operation.EQUAL:
      return value === first;
    case Operation.IN:
      return wanted.includes(value);
    case Operation.LT:
      return value < first;
    case Operation.LTE:
      return value <= first;
    case Operation.LT_NUMERIC:
      return Number(value) < Number(first);
    case Operation.LTE_NUMERIC:
      return Number(value) <= Number(first);
    default:
      return false;
  }
}
