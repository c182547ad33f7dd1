import type { Finding } from "../../model/plan";
import { extensionsWithout, ownRepositories } from "../../model/images";
import type { KubernetesImages } from "../../model/node";
import type { SupportMatrix } from "../../model/releases";
import { isOlder, type Version } from "../../model/version";
import { checkSchematicChanges, schematicExtensions } from "./check-schematic-changes";
import {
  asIntermediate,
  droppedDigests,
  extensionMissing,
  imageMissing,
  imagesUnknown,
  kubernetesMissing,
  newestPatch,
  ownImagesMissing,
  patchNewer,
  schematicNew,
  schematicUnknown,
  versionBroken,
  versionMissing,
} from "./image-findings";
import { type PlannedImage, plannedImages, type ReleaseQuestion } from "./planned-images";
import { type Asked, type ImagePorts, type Outcome, type Questions, questionsTo } from "./http";

interface ReleaseCheck extends ReleaseQuestion {
  /** Requests that were made while planning, and are not repeated. */
  readonly questions?: Questions | undefined;
  /** The release data, for suggestions. */
  readonly matrix?: SupportMatrix;
  /** Whether a Talos version may be suggested. By default, every stable one. */
  readonly isGood?: (version: Version) => boolean;
}

/**
 * Asks registries and factories whether all that the plan installs exists, and tells which extensions come and go
 * with another schematic. What cannot be asked from here is a note. Asks each question once, at most eight at a
 * time.
 */
export async function checkReleases(
  question: ReleaseCheck,
  ports: ImagePorts,
): Promise<readonly Finding[]> {
  const { questions = questionsTo(ports) } = question;
  const images = plannedImages(question);
  const asked = await Promise.all([
    ...images.map((image) => askImage(image, question, questions)),
    ...images.slice(-1).map((image) => askPatches(image, question, questions)),
    askKubernetes(question, questions),
    checkSchematicChanges(images, question.request, questions),
  ]);
  const findings = asked.flatMap((part) => part.findings);
  const unknown = asked.flatMap((part) => part.unknown);
  return inOrder([...findings, ...unknownFindings(unknown), ...droppedDigests(images)]);
}

/** A registry is not asked for an image of which the factory has said why it cannot be there yet, or ever. */
async function askImage(
  image: PlannedImage,
  question: ReleaseCheck,
  questions: Questions,
): Promise<Asked> {
  const factory = await askFactory(image, question, questions);
  if (factory.findings.length > 0) return factory;
  const exists = await questions.exists(image.image);
  if (exists.kind === "unknown") {
    const unknown = [...factory.unknown, { what: image.image, reason: exists.reason }];
    return { findings: [], unknown };
  }
  // What is there needs no word of its factory.
  return exists.value ? nothing : { findings: [imageMissing(image)], unknown: factory.unknown };
}

const nothing: Asked = { findings: [], unknown: [] };

async function askFactory(
  image: PlannedImage,
  question: ReleaseCheck,
  questions: Questions,
): Promise<Asked> {
  const { request } = question;
  const { built, version } = image;
  if (built?.factory === undefined) return nothing;
  const { factory, schematic: id } = built;
  const [versions, schematic, extensions] = await Promise.all([
    questions.versions(factory),
    questions.schematic(factory, id),
    questions.extensions(factory, version),
  ]);
  if (versions.kind === "answer" && !versions.value.listed.includes(version)) {
    const { listed, broken } = versions.value;
    const describe = broken.includes(version) ? versionBroken : versionMissing;
    const isRequested = version === question.plan.hops.findLast(({ kind }) => kind === "talos")?.to;
    const finding = describe(factory, version, goodOnes(listed, question));
    return { findings: [isRequested ? finding : asIntermediate(finding, version)], unknown: [] };
  }
  const reasons = [versions, schematic, extensions].flatMap(reasonOf);
  const unknown = [...new Set(reasons)].map((reason) => ({ what: `Talos ${version}`, reason }));
  const own = request.schematic?.id === id ? request.schematic : undefined;
  const isUnknown = schematic.kind === "answer" && schematic.value === undefined;
  const wanted = own?.extensions ?? schematicExtensions(contentOf(schematic));
  const there = extensions.kind === "answer" ? extensions.value.map(({ name }) => name) : wanted;
  const missing = extensionsWithout(wanted, there, image.replacedExtensions);
  const findings = [
    ...(isUnknown && own === undefined ? [schematicUnknown(factory, id)] : []),
    ...(isUnknown && own !== undefined ? [schematicNew(factory, id)] : []),
    ...(missing.length > 0 ? [extensionMissing(image, missing)] : []),
  ];
  return { findings, unknown };
}

/** The last image is that of the requested version. */
async function askPatches(
  { version, built }: PlannedImage,
  question: ReleaseCheck,
  questions: Questions,
): Promise<Asked> {
  if (built?.factory === undefined) return nothing;
  const versions = await questions.versions(built.factory);
  if (versions.kind === "unknown" || !versions.value.listed.includes(version)) return nothing;
  const newest = newestPatch(version, goodOnes(versions.value.listed, question)) ?? version;
  return !isOlder(version, newest)
    ? nothing
    : { findings: [patchNewer(version, newest)], unknown: [] };
}

function goodOnes(
  versions: readonly Version[],
  { isGood }: Pick<ReleaseCheck, "isGood">,
): readonly Version[] {
  return versions.filter(isGood ?? ((version) => !version.includes("-")));
}

function reasonOf(outcome: Outcome<unknown>): string[] {
  return outcome.kind === "unknown" ? [outcome.reason] : [];
}

function contentOf(schematic: Outcome<string | undefined>): string {
  return schematic.kind === "answer" ? (schematic.value ?? "") : "";
}

function unknownFindings(unknown: Asked["unknown"]): Finding[] {
  const reasons = [...new Set(unknown.map(({ reason }) => reason))];
  return reasons.map((reason) => {
    const subjects = unknown.filter((part) => part.reason === reason).map(({ what }) => what);
    return imagesUnknown(reason, subjects.toSorted());
  });
}

const severities = ["blocker", "warning", "note"] as const;

/** Blockers first, each once, in an order that does not depend on which answer came first. */
function inOrder(findings: readonly Finding[]): readonly Finding[] {
  const distinct = new Map(
    findings.map((finding) => [`${finding.code} ${finding.message}`, finding]),
  );
  const rank = ({ severity, code, message }: Finding): string =>
    `${severities.indexOf(severity)} ${code} ${message}`;
  return [...distinct.values()].sort((left, right) => (rank(left) < rank(right) ? -1 : 1));
}

/** What `upgrade-k8s` pulls first for a version, and all that comes from a registry of the user's own. */
function imagesOf(version: Version, own: KubernetesImages): readonly string[] {
  const first = {
    "kube-apiserver": "registry.k8s.io/kube-apiserver",
    kubelet: "ghcr.io/siderolabs/kubelet",
  };
  return Object.values({ ...first, ...own }).map((repository) => `${repository}:v${version}`);
}

/** Whether the images of each hop's Kubernetes are there. */
export async function askKubernetes(
  { plan, snapshot, matrix }: Pick<ReleaseCheck, "plan" | "snapshot" | "matrix">,
  questions: Questions,
): Promise<Asked> {
  const hops = plan.hops.filter(({ kind }) => kind === "kubernetes");
  const versions = [...new Set(hops.map(({ to }) => to))];
  const own = ownRepositories(snapshot.nodes);
  const known = (matrix?.kubernetes ?? []).map(({ latest }) => latest);
  const released = goodOnes(known, {});
  const asked = await Promise.all(
    versions.map((version) => askVersion(version, { own, released }, questions)),
  );
  return {
    findings: asked.flatMap(({ findings }) => findings),
    unknown: asked.flatMap(({ unknown }) => unknown),
  };
}

async function askVersion(
  version: Version,
  { own, released }: { readonly own: KubernetesImages; readonly released: readonly Version[] },
  questions: Questions,
): Promise<Asked> {
  const answers = await Promise.all(
    imagesOf(version, own).map(async (image) => ({
      image,
      exists: await questions.exists(image),
    })),
  );
  const missing = answers.flatMap(({ image, exists }) =>
    exists.kind === "answer" && !exists.value ? [image] : [],
  );
  const isOwn = (image: string) => Object.values(own).some((name) => image.startsWith(`${name}:`));
  const [ofOwn, stock] = [missing.filter(isOwn), missing.filter((image) => !isOwn(image))];
  return {
    findings: [
      ...(stock.length === 0 ? [] : [kubernetesMissing(version, stock, released)]),
      ...(ofOwn.length === 0 ? [] : [ownImagesMissing(version, ofOwn)]),
    ],
    unknown: answers.flatMap(({ image, exists }) =>
      exists.kind === "unknown" ? [{ what: image, reason: exists.reason }] : [],
    ),
  };
}
