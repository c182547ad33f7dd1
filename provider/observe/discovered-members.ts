import {
  type DiscoveredMember,
  type KubernetesNodeFacts,
  type TalosApi,
  unlessPortError,
} from "../ports";

/**
 * Merges the members that all control-plane nodes have discovered, if the first list lacks any Node. Without the
 * discovery service a node lists only itself, or nothing (v1.13.0
 * internal/app/machined/pkg/controllers/cluster/local_affiliate.go).
 */
export async function allMembers(
  talos: Pick<TalosApi, "members">,
  first: readonly DiscoveredMember[],
  nodes: readonly KubernetesNodeFacts[],
): Promise<readonly DiscoveredMember[]> {
  const names = new Set(first.map(({ name }) => name));
  if (nodes.every(({ name }) => names.has(name))) return first;
  const others = nodes.flatMap(({ role, addresses: [address] }) =>
    role === "controlplane" && address !== undefined ? address : [],
  );
  const lists = await Promise.all(
    others.map(async (address) => (await unlessPortError(talos.members(address))) ?? []),
  );
  return [...new Map([...lists.flat(), ...first].map((member) => [member.name, member])).values()];
}

/** The nodes of a role that any endpoint discovers, since one may know only itself. Needs no Kubernetes API. */
export async function discoverMembers(
  talos: Pick<TalosApi, "members">,
  endpoints: readonly string[],
  role: DiscoveredMember["role"],
): Promise<readonly DiscoveredMember[]> {
  const lists = await Promise.all(
    [undefined, ...endpoints].map((endpoint) => talos.members(endpoint).catch(() => [])),
  );
  const members = lists.flat().filter((member) => member.role === role);
  return [...new Map(members.map((member) => [member.name, member])).values()];
}

export function discoverControlPlane(
  talos: Pick<TalosApi, "members">,
  endpoints: readonly string[],
): Promise<readonly DiscoveredMember[]> {
  return discoverMembers(talos, endpoints, "controlplane");
}

/**
 * Removes members whose address now belongs to another machine. Talos discovery lists a machine for 30 minutes after
 * it is gone (v1.13.0
 * internal/app/machined/pkg/controllers/cluster/discovery_service.go).
 */
export function presentMembers(
  members: readonly DiscoveredMember[],
  kubernetesNodes: readonly Pick<KubernetesNodeFacts, "name" | "addresses">[],
): readonly DiscoveredMember[] {
  const known = new Set(members.map(({ name }) => name));
  const registered = new Set(kubernetesNodes.map(({ name }) => name));
  const taken = new Set(
    kubernetesNodes.filter(({ name }) => known.has(name)).flatMap(({ addresses }) => addresses),
  );
  return members.filter(
    ({ name, addresses }) =>
      registered.has(name) || !addresses.some((address) => taken.has(address)),
  );
}
