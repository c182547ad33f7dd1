import { type Fields, fieldsOf } from "../../model/fields";
import { metadataOf } from "../../model/kubernetes-objects";
import type { PodFacts } from "../../workloads/pod";
import { controllerOf } from "../../workloads/workload";

/** The labels that controllers add to those of the template. */
const controllerLabels = [
  "apps.kubernetes.io/pod-index",
  "controller-revision-hash",
  "pod-template-generation",
  "statefulset.kubernetes.io/pod-name",
];

/** A generated name has at most 63 characters, of which five are random. */
const maxPrefixLength = 58;

/**
 * The pod that `controller` would create in place of this one, with the owner reference by which policies recognise a
 * managed pod. Its name is not random, because denials quote it. A StatefulSet's pod keeps its name: admission comes
 * before the check that a name is free.
 */
export function buildNewPod(pod: PodFacts, controller: Fields, spec: Fields): Fields {
  const { kind, name, namespace } = controllerOf(pod);
  const { template, serviceName } = fieldsOf(controller["spec"]);
  const { labels, annotations } = fieldsOf(fieldsOf(template)["metadata"]);
  const added = Object.entries(pod.labels).filter(([key]) => controllerLabels.includes(key));
  const uid = metadataOf(controller, "uid");
  const generateName = `${name}-`;
  const isStateful = kind === "StatefulSet";
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      namespace,
      generateName,
      name: isStateful ? pod.name : `${generateName.slice(0, maxPrefixLength)}00000`,
      labels: { ...fieldsOf(labels), ...Object.fromEntries(added) },
      annotations,
      ownerReferences: [{ apiVersion: "apps/v1", kind, name, uid, controller: true }],
    },
    spec: isStateful ? { ...spec, hostname: pod.name, subdomain: serviceName } : spec,
  };
}
