import { selectsNode } from "../disruption/scheduling/node-rules";
import { configSetCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { type Fields, fieldsOf } from "../model/fields";
import type { Node } from "../model/node";
import type { Finding } from "../model/plan";
import { listed } from "../model/text";
import { PortError } from "../ports";
import type { ImageRegistry } from "../ports/images";
import { requestLimiter } from "../ports/requests";
import type { NodeTerm } from "../ports/scheduling";
import { describeObject, isBuiltIn } from "./manifest-downgrades";
import type { ImageLookup, ManifestImage, WorkloadChange } from "./facts";
import { isKubeProxy } from "../model/changes/kubernetes-change";

/** A node of any architecture pulls these without an error, so the check must not depend on reaching the registry. */
const singlePlatformImages: ReadonlyMap<string, readonly string[]> = new Map([
  // Shipped by Talos 1.12.8 (siderolabs/talos#13618).
  ["registry.k8s.io/coredns/coredns:v1.14.3", ["amd64"]],
]);

const maxConcurrentQueries = 8;

/** kube-proxy's image is checked with the other images of Kubernetes. */
export function lookUpImages(
  workloads: readonly WorkloadChange[],
  registry: Pick<ImageRegistry, "architectures">,
): Promise<readonly ManifestImage[]> {
  const limit = requestLimiter(maxConcurrentQueries);
  const lookUp = (image: string) => limit(() => lookUpImage(image, registry));
  const images = workloads
    .filter(({ manifest }) => !isKubeProxy(manifest))
    .flatMap((workload) => {
      const distinct = new Map(
        workload.replacements.map((each) => [each.image, each.previousImage]),
      );
      return [...distinct].flatMap(([image, old]) =>
        image === undefined ? [] : { workload, image, old },
      );
    });
  return Promise.all(
    images.map(async ({ workload, image, old }) => {
      const lookup = await lookUp(image);
      const previous = old === undefined || lookup.kind !== "found" ? undefined : await lookUp(old);
      return { workload, image, lookup, previous };
    }),
  );
}

async function lookUpImage(
  image: string,
  registry: Pick<ImageRegistry, "architectures">,
): Promise<ImageLookup> {
  try {
    const architectures = singlePlatformImages.get(image) ?? (await registry.architectures(image));
    return architectures === undefined ? { kind: "missing" } : { kind: "found", architectures };
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    return { kind: "unknown", reason: error.message.replace(/\.$/, "") };
  }
}

/** Whether each node that the workload selects can run the image. */
export function imageFindings(found: ManifestImage, nodes: readonly Node[]): readonly Finding[] {
  const { workload, image, lookup, previous } = found;
  const subject = `${image} of ${describeObject(workload.manifest)}`;
  const isOfTalos = isBuiltIn(workload.manifest);
  if (lookup.kind === "unknown") return [unknownFinding(subject, lookup.reason, isOfTalos)];
  const unusable = (problem: string, isCertain: boolean): Finding => ({
    code: "manifest-image-unusable",
    severity: isCertain ? "blocker" : "warning",
    message: `The new image ${subject} ${problem}.`,
    remedy: remedyFor(isOfTalos),
  });
  // A private registry may hide an image from anonymous clients.
  if (lookup.kind === "missing") return [unusable("was not found in its registry", isOfTalos)];
  const needed = [...nodesByArchitecture(workload, nodes).keys()];
  const lacking = needed.filter((each) => !lookup.architectures.includes(each));
  if (lacking.length === 0) return [];
  // Otherwise taints may keep the workload away from those nodes.
  const isLost =
    previous?.kind === "found" && lacking.some((each) => previous.architectures.includes(each));
  const isCertain = isOfTalos || isLost || lacking.length === needed.length;
  return [unusable(`is not built for the ${listed(lacking)} nodes`, isCertain)];
}

function unknownFinding(subject: string, reason: string, isOfTalos: boolean): Finding {
  return {
    code: "image-unknown",
    severity: "note",
    message: `Cannot check the image ${subject} from this machine: ${reason}.`,
    remedy: isOfTalos
      ? "No action is needed: a node of each architecture pulls it before Kubernetes changes."
      : "Check that the image exists for the architectures of your nodes.",
  };
}

function remedyFor(isOfTalos: boolean): Message {
  return isOfTalos
    ? msg`Request a Talos release that ships another image, and upgrade Talos alone first: ${configSetCommand("upgradeType", "os")}. If the machine configuration sets this image, correct it there.`
    : "Change the image in its manifest, or give the workload a nodeSelector for kubernetes.io/arch.";
}

/** One of the nodes that the workload selects, for each architecture. A live selector outlasts the manifests. */
export function nodesByArchitecture(
  { manifest, live = {} }: WorkloadChange,
  nodes: readonly Node[],
): ReadonlyMap<string, Node> {
  const { nodeSelector, affinity } = { ...podSpecOf(live), ...podSpecOf(manifest.object) };
  const required = fieldsOf(fieldsOf(affinity)["nodeAffinity"])[
    "requiredDuringSchedulingIgnoredDuringExecution"
  ];
  const terms = fieldsOf(required)["nodeSelectorTerms"];
  const pod = {
    nodeSelector: fieldsOf(nodeSelector) as Record<string, string>,
    placement: Array.isArray(terms) ? { nodeAffinity: terms as NodeTerm[] } : {},
  };
  const selected = nodes.filter(({ name, labels }) => selectsNode(pod, { node: name, labels }));
  return new Map(
    selected.flatMap((node) => {
      const architecture = node.labels["kubernetes.io/arch"];
      return architecture === undefined ? [] : [[architecture, node]];
    }),
  );
}

function podSpecOf(object: Fields): Fields {
  const spec = fieldsOf(object["spec"]);
  const template = spec["jobTemplate"] ?? spec["template"];
  return template === undefined ? spec : podSpecOf(fieldsOf(template));
}
