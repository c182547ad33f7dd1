import { isAtLeastMinor } from "../model/version";
import {
  type EtcdProblem,
  findEtcdProblems,
  findOtherEtcdProblems,
  mergeObstacles,
} from "../model/etcd-health";
import { type ControlPlaneComponent, disables, type Node, controlPlaneNames } from "../model/node";
import { extensionsWithout } from "../model/images";
import { bootRemedy, describeStage } from "../ports/pending-services";
import { type ServiceFacts, unlessPortError } from "../ports";
import {
  type Check,
  type CheckResult,
  type CheckSubject,
  type Expectation,
  failedBy,
  nodesRequiredHealthy,
  inapplicable,
  nodesToCheck,
  passed,
  skipped,
} from "./check";
import { isHealthyNode } from "../model/damage";

export const nodesReady: Check = {
  name: "nodes-ready",
  title: "Every node can be read and its Kubernetes Node is Ready",
  run: (subject) => {
    const { snapshot, expected } = subject;
    const unreadable = snapshot.unreadable
      .filter(({ name }) => !expected.inFlight.has(name))
      .map(({ name, reason }) => `${name} cannot be read: ${reason}`);
    const known = new Set([...snapshot.nodes, ...snapshot.unreadable].map(({ name }) => name));
    const missing = expected.before.nodes
      .filter(({ name }) => !expected.inFlight.has(name) && !known.has(name))
      .map(({ name }) => `${name} has left the cluster`);
    const notReady = nodesRequiredHealthy(subject)
      .filter(({ kubernetesReady }) => !kubernetesReady)
      .map(({ name }) => `${name} is not Ready`);
    return failedBy([...unreadable, ...missing, ...notReady]);
  },
};

/**
 * A Node stays Ready for up to 50 s after its kubelet has gone (Kubernetes docs, Node status): only a report
 * from the new boot counts.
 */
export const kubeletsReported: Check = {
  name: "kubelets-reported",
  title: "The kubelet of every upgraded node has reported since it booted",
  run: (subject) => {
    const left = subject.expected.previousBootIds;
    if (left.size === 0) return inapplicable("this run has rebooted no node");
    return failedBy(
      nodesToCheck(subject)
        .filter(({ name, kubeletBootId }) => {
          const before = left.get(name);
          return before !== undefined && before !== "" && kubeletBootId === before;
        })
        .map(({ name }) => `kubelet on ${name} has not reported since its reboot`),
    );
  },
};

export const kubeletVersions: Check = {
  name: "kubelet-versions",
  title: "Every kubelet runs the expected Kubernetes version",
  run: (subject) => {
    const { kubernetesVersion: wanted, dueKubelets } = subject.expected;
    if (wanted === undefined) return inapplicable("no Kubernetes version to check yet");
    return failedBy(
      nodesToCheck(subject).flatMap(({ name, kubeletVersion }) => {
        const expected = dueKubelets?.get(name) ?? wanted;
        return kubeletVersion === expected
          ? []
          : `${name} runs kubelet ${kubeletVersion}, not ${expected}`;
      }),
    );
  },
};

export const controlPlaneComponents: Check = {
  name: "control-plane-components",
  title: "Each control-plane node runs its enabled components, ready and at the expected version",
  run: (subject) =>
    failedBy(
      nodesToCheck(subject)
        .filter(({ role }) => role === "controlplane")
        .flatMap((node) => componentProblems(node, subject.expected)),
    ),
};

function componentProblems(node: Node, expected: Expectation): readonly string[] {
  const mayLackPods = expected.damage?.nodes.has(node.name) === true && !isHealthyNode(node);
  return controlPlaneNames.flatMap((name) => {
    if (disables(node, name)) return [];
    const pods = node.components.filter((component) => component.name === name);
    if (pods.length === 0 && !mayLackPods) return [`${node.name} runs no ${name}`];
    return pods.flatMap((pod) => podProblems({ ...pod, node: node.name }, expected));
  });
}

interface ComponentPod extends Omit<ControlPlaneComponent, "name"> {
  readonly name: string;
  readonly node: string;
}

function podProblems(
  { name, node, version, ready }: ComponentPod,
  { kubernetesVersion: wanted = version, damage }: Expectation,
): readonly string[] {
  if (!ready && !damage?.includesComponent(node, version))
    return [`${name} on ${node} is not ready`];
  return version === wanted ? [] : [`${name} on ${node} runs ${version}, not ${wanted}`];
}

export const kubeProxy: Check = {
  name: "kube-proxy",
  title: "Every kube-proxy pod is ready and runs the expected Kubernetes version",
  run: ({ snapshot, expected }) => {
    if (snapshot.kubeProxy.length === 0) {
      const isUnmanaged = snapshot.unmanagedKubeProxy !== undefined;
      return isUnmanaged
        ? skipped("Talos does not manage the cluster's kube-proxy")
        : inapplicable("the cluster runs no kube-proxy");
    }
    return failedBy(
      snapshot.kubeProxy
        .filter(({ node }) => !expected.inFlight.has(node))
        .flatMap((pod) => podProblems({ ...pod, name: "kube-proxy" }, expected)),
    );
  },
};

export const coredns: Check = {
  name: "coredns",
  title: "All desired replicas of CoreDNS are ready",
  run: async ({ kubernetes, snapshot, expected }) => {
    if (snapshot.nodes.some((node) => disables(node, "coredns"))) {
      return inapplicable("the machine configuration disables CoreDNS");
    }
    const workload = await kubernetes.workload("Deployment", "kube-system", "coredns");
    if (workload === undefined) return inapplicable("the cluster has no coredns Deployment");
    const { desired, ready } = workload;
    if (ready < desired && (expected.outOfService?.size ?? 0) > 0)
      return { kind: "skipped", reason: "a replica may need a cordoned node", isPostponed: true };
    if (ready < desired && expected.damage !== undefined) return skipped("a repair is pending");
    return failedBy(ready < desired ? [`${ready} of ${desired} replicas are ready`] : []);
  },
};

export const cordonsRestored: Check = {
  name: "cordons-restored",
  title: "No node still has a cordon of this run or of Talos",
  run: (subject) =>
    failedBy(
      nodesToCheck(subject)
        .filter(({ name }) => !subject.expected.outOfService?.has(name))
        .flatMap(cordonProblems),
    ),
};

// A previously cordoned node may have been uncordoned by hand, which is fine.
function cordonProblems(node: Node): readonly string[] {
  if (node.cordonState !== undefined) return [`${node.name} still has the upgrade's cordon`];
  // Talos leaves its annotation on a node that was uncordoned by hand, where it is harmless (v1.13.0
  // internal/app/machined/pkg/controllers/k8s/node_apply.go, ApplyCordoned).
  if (node.cordonedByTalos && node.unschedulable)
    return [`${node.name} is still cordoned by Talos`];
  return [];
}

export const machinesRunning: Check = {
  name: "machines-running",
  title: "Every machine is in stage running and Talos reports it ready",
  run: (subject) => {
    const nodes = nodesRequiredHealthy(subject);
    const result = failedBy(
      nodes.flatMap((node) => {
        if (node.stage !== "running") return [describeStage(node)];
        if (node.machineReady) return [];
        return [
          `${node.name} has unmet conditions: ${node.unmetConditions.join(", ") || "readiness"}`,
        ];
      }),
    );
    if (result.kind !== "failed") return result;
    const laggingNodes = nodes.filter(({ machineReady }) => !machineReady).map(({ name }) => name);
    if (nodes.every(isReadyOrLagging)) return { ...result, laggingNodes };
    const remedy = bootRemedy(nodes);
    return remedy === "" ? result : { ...result, remedy };
  },
};

/**
 * Talos reads the status of static pods only every 15 s, so Kubernetes reports the control plane as ready earlier
 * (v1.13.0 internal/app/machined/pkg/controllers/k8s/kubelet_static_pod.go).
 */
function isReadyOrLagging(node: Node): boolean {
  const { stage, machineReady, unmetConditions, components } = node;
  if (stage !== "running" || machineReady) return stage === "running";
  const ready = components
    .filter(({ ready }) => ready)
    .map(({ name }) => `kube-system/${name}-${node.name}`)
    .flatMap((pod) => [`${pod} not ready`, `${pod} pending`]);
  const problems = unmetConditions.flatMap((text) => text.replace(/^staticPods: /, "").split(", "));
  return problems.length > 0 && problems.every((problem) => ready.includes(problem));
}

export const talosVersions: Check = {
  name: "talos-versions",
  title: "Every node that should be upgraded by now runs its Talos version",
  run: (subject) => {
    const wanted = subject.expected.talosVersions;
    if (wanted.size === 0) return inapplicable("this run has installed no Talos version");
    return failedBy(
      nodesToCheck(subject).flatMap(({ name, talosVersion }) => {
        const version = wanted.get(name) ?? talosVersion;
        return version === talosVersion ? [] : [`${name} runs ${talosVersion}, not ${version}`];
      }),
    );
  },
};

export const schematicsKept: Check = {
  name: "schematics-kept",
  title: "No node has lost its image-factory schematic or a system extension",
  run: (subject) =>
    failedBy(nodesToCheck(subject).flatMap((node) => schematicProblems(node, subject.expected))),
};

function schematicProblems(node: Node, expected: Expectation): readonly string[] {
  const before = expected.before.nodes.find(({ name }) => name === node.name);
  const runs = node.schematic?.id ?? "none";
  const isOther = expected.schematics.has(node.name);
  const requested = expected.schematics.get(node.name);
  if (requested !== undefined) return differs(node, runs, requested);
  if (before === undefined) return [];
  const exchanged = isOther ? [] : differs(node, runs, before.schematic?.id ?? "none");
  return [...exchanged, ...lostExtensions(before, node, expected)];
}

function differs({ name }: Node, runs: string, wanted: string): readonly string[] {
  return wanted === runs ? [] : [`${name} runs schematic ${runs}, not ${wanted}`];
}

function lostExtensions(
  before: Node,
  now: Node,
  { replacedExtensions, droppedExtensions = [] }: Expectation,
): readonly string[] {
  const lost = extensionsWithout(
    namesOf(before),
    [...namesOf(now), ...droppedExtensions],
    replacedExtensions,
  );
  return lost.map((name) => `${now.name} has lost extension ${name}`);
}

function namesOf({ extensions }: Node): readonly string[] {
  return extensions.map(({ name }) => name);
}

// The services that a cluster node needs. Static pods are not services (v1.13.0
// internal/app/machined/pkg/system/services).
const requiredServices = new Set([
  "apid",
  "containerd",
  "cri",
  "etcd",
  "kubelet",
  "machined",
  "trustd",
]);

export const servicesHealthy: Check = {
  name: "services-healthy",
  title: "Every Talos service that a cluster needs runs and is healthy",
  run: (subject) =>
    queryNodes(
      unsettledNodes(subject),
      "services",
      async ({ name, address, role, talosVersion }) => {
        const services = await subject.talos.services(address);
        // Talos 1.15 does not list etcd while it has no data (v1.15.0 …/controllers/etcd/service.go).
        const mayOmitEtcd = role === "controlplane" && isAtLeastMinor(talosVersion, 15);
        const lacksEtcd = mayOmitEtcd && !services.some(({ id }) => id === "etcd");
        return [
          ...services.flatMap((service) => serviceProblems(name, service)),
          ...(lacksEtcd ? [`etcd on ${name} is not running`] : []),
        ];
      },
    ),
};

/** The machine status of a settled worker, which is read before each drain and reboot, also covers its services. */
function unsettledNodes(subject: CheckSubject): readonly Node[] {
  return nodesRequiredHealthy(subject).filter(
    ({ name }) => !subject.snapshot.settledWorkers?.has(name),
  );
}

function serviceProblems(node: string, { id, running, healthy }: ServiceFacts): readonly string[] {
  if (!requiredServices.has(id)) return [];
  if (!running) return [`${id} on ${node} is not running`];
  return healthy ? [] : [`${id} on ${node} is not healthy`];
}

const maxSettledWorkers = 12;

/** In a large cluster, prefers the workers that were upgraded first, where a problem that takes time appears first. */
function diagnosedNodes(subject: CheckSubject): readonly Node[] {
  const { settledWorkers = new Set<string>() } = subject.snapshot;
  const upgraded = [...subject.expected.talosVersions.keys()].filter((name) =>
    settledWorkers.has(name),
  );
  const sample = [...new Set([...upgraded, ...settledWorkers])].slice(0, maxSettledWorkers);
  return nodesRequiredHealthy(subject).filter(
    ({ name }) => !settledWorkers.has(name) || sample.includes(name),
  );
}

export const diagnostics: Check = {
  name: "diagnostics",
  title: "No machine reports a Talos diagnostic",
  run: (subject) =>
    queryNodes(diagnosedNodes(subject), "diagnostics", async ({ name, address }) =>
      (await subject.talos.diagnostics(address)).map((problem) => `${name}: ${problem}`),
    ),
};

/**
 * Queries all nodes concurrently, and fails by the problems that they report. As in `talosctl health`, "not permitted"
 * and "unsupported" only skip the check (v1.9 to v1.14 pkg/cluster/check/default.go). Throws any other PortError.
 */
export async function queryNodes(
  nodes: readonly Node[],
  what: string,
  problemsOn: (node: Node) => Promise<readonly string[]>,
): Promise<CheckResult> {
  const all = await Promise.all(
    nodes.map((node) => unlessPortError(problemsOn(node), "not-permitted", "unsupported")),
  );
  const unavailable = nodes.find((_, index) => all[index] === undefined);
  if (unavailable !== undefined) return skipped(`${unavailable.name} does not report its ${what}`);
  return failedBy(all.flatMap((problems = []) => problems));
}

export const etcdMembers: Check = {
  name: "etcd-members",
  title: "Every etcd member responds, is in sync, and all agree on members, leader and term",
  run: ({ snapshot, expected }) =>
    failedByEtcd(
      findOtherEtcdProblems(snapshot, expected.damage?.member).filter(
        ({ fact, node = "" }) =>
          fact !== "alarm" && !(fact === "no-member" && expected.inFlight.has(node)),
      ),
    ),
};

export const etcdAlarms: Check = {
  name: "etcd-alarms",
  title: "No etcd member has raised an alarm",
  run: ({ snapshot }) =>
    failedByEtcd(findEtcdProblems(snapshot).filter(({ fact }) => fact === "alarm")),
};

function failedByEtcd(problems: readonly EtcdProblem[]): CheckResult {
  if (problems.length === 0) return passed;
  const { what, remedy } = mergeObstacles(problems);
  return { kind: "failed", reason: what, remedy };
}

/** All checks, in the order in which they are reported. */
export const checks: readonly Check[] = [
  nodesReady,
  kubeletsReported,
  machinesRunning,
  servicesHealthy,
  talosVersions,
  schematicsKept,
  kubeletVersions,
  controlPlaneComponents,
  kubeProxy,
  coredns,
  etcdMembers,
  etcdAlarms,
  diagnostics,
  cordonsRestored,
];
