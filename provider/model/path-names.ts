// The network paths that a run tests. Their names are stored in the run record.

export const ipFamilies = ["IPv4", "IPv6"] as const;

export type IpFamily = (typeof ipFamilies)[number];

/** From a pod: to the cluster's DNS, to a Service, and to the pod of another node. */
export const podPaths = ["dns", "service", "pod"] as const;

/** An IP family stands for kube-proxy's rules for it. */
export const pathNames = [...podPaths, ...ipFamilies] as const;

export type PathName = (typeof pathNames)[number];

/** The Kubernetes endpoint of the machine configuration, and the server of the user's kubeconfig. */
export const endpointNames = ["cluster", "kubeconfig"] as const;

export type EndpointName = (typeof endpointNames)[number];
