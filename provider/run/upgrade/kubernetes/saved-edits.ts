import { z } from "zod";
import { leaseAnnotation, type LeaseAnnotation } from "../../../lease/lease-annotation";
import { fieldsOf, parseJson, textIn } from "../../../model/fields";
import { cachedDocuments } from "../../../observe/configuration-reader";
import { PortError } from "../../../ports";
import { requireControlPlaneNode, type RunState } from "../../job/run-state";
import { decryptEdits, encryptEdits } from "./encrypt-edits";

/** Encrypted: an edit may hold a password, and write access to the Lease must not become write access to other objects. */
const editsAnnotation = "talos-upgrade.pulumi.com/manifest-edits";

const savedObject = z.object({
  apiVersion: z.string(),
  kind: z.string(),
  namespace: z.string(),
  name: z.string(),
  edits: z.array(z.object({ path: z.array(z.string()).readonly(), value: z.unknown() })).readonly(),
  /** For a ConfigMap of one of Talos' add-ons: its data, and the digest of the pod template that ran with it. */
  previous: z.object({ digest: z.string(), data: z.unknown() }).optional(),
});

/** Either the edits of an object, until they are restored, or its previous data, until a run succeeds. */
export type SavedObject = z.infer<typeof savedObject>;

/** A run on a live cluster. */
export type LiveRun = RunState & Required<Pick<RunState, "manifestAccess">>;

export function isLive(run: RunState): run is LiveRun {
  return run.manifestAccess !== undefined;
}

/** The two kinds of entries, which are written independently. */
type Section = "edits" | "previous";

function sectionOf({ previous }: SavedObject): Section {
  return previous === undefined ? "edits" : "previous";
}

function annotationOf({ manifestAccess, request }: LiveRun): LeaseAnnotation {
  return leaseAnnotation(manifestAccess.leases, request.lease, editsAnnotation);
}

/** The key of the Talos API's CA, which all control-plane nodes share, and no worker has. */
async function readSecret(run: LiveRun): Promise<string> {
  const documents = await cachedDocuments(run.ports.talos, requireControlPlaneNode(run).address);
  const [key] = documents.flatMap(
    ({ machine }) => textIn(fieldsOf(fieldsOf(machine)["ca"])["key"]) ?? [],
  );
  if (key !== undefined) return key;
  throw new PortError({
    kind: "other",
    message: "the machine configuration has no machine.ca.key",
  });
}

async function readAll(run: LiveRun): Promise<readonly SavedObject[]> {
  const encrypted = await annotationOf(run).read();
  if (encrypted === undefined) return [];
  const text = decryptEdits(encrypted, await readSecret(run));
  const { data } = z.array(savedObject).safeParse(parseJson(text ?? ""));
  if (data !== undefined) return data;
  run.ports.reporter.warn(
    "The manifest edits that an earlier run saved on the Lease cannot be decrypted, as after a rotation of Talos' CA. Check your edits of the objects that Talos ships, such as CoreDNS' ConfigMap.",
  );
  await annotationOf(run).write("");
  return [];
}

/** Throws PortError. */
export async function readSaved(run: LiveRun, section: Section): Promise<readonly SavedObject[]> {
  return (await readAll(run)).filter((each) => sectionOf(each) === section);
}

/** Replaces the section. Stores only the fields of `SavedObject`. Throws PortError. */
export async function writeSaved(
  run: LiveRun,
  section: Section,
  objects: readonly SavedObject[],
): Promise<void> {
  const others = (await readAll(run)).filter((each) => sectionOf(each) !== section);
  const all = [...others, ...objects.map((object) => savedObject.parse(object))];
  const text = all.length === 0 ? "" : encryptEdits(JSON.stringify(all), await readSecret(run));
  await annotationOf(run).write(text);
}
