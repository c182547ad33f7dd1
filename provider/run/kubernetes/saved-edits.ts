import { z } from "zod";
import { leaseAnnotation, type LeaseAnnotation } from "../../lease/lease-annotation";
import { fieldsOf, parseJson, textIn } from "../../model/fields";
import { cachedDocuments } from "../../observe/configuration-reader";
import { PortError } from "../../ports";
import { requireControlPlaneNode, type RunState } from "../run-state";
import { decryptEdits, encryptEdits } from "./encrypt-edits";

/** Encrypted: an edit may hold a password, and write access to the Lease must not become write access to other objects. */
const editsAnnotation = "talos-upgrade.pulumi.com/manifest-edits";

const savedObject = z.object({
  apiVersion: z.string(),
  kind: z.string(),
  namespace: z.string(),
  name: z.string(),
  edits: z.array(z.object({ path: z.array(z.string()).readonly(), value: z.unknown() })).readonly(),
});

/** The edits of one object, from just before `upgrade-k8s` until they are restored. */
export type SavedObject = z.infer<typeof savedObject>;

/** A run on a live cluster. */
export type LiveRun = RunState & Required<Pick<RunState, "manifestAccess">>;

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

/** Throws PortError. */
export async function readSavedEdits(run: LiveRun): Promise<readonly SavedObject[]> {
  const encrypted = await annotationOf(run).read();
  if (encrypted === undefined) return [];
  const text = decryptEdits(encrypted, await readSecret(run));
  const { data } = z.array(savedObject).safeParse(parseJson(text ?? ""));
  if (data !== undefined) return data;
  run.ports.reporter.warn(
    "The manifest edits that an earlier run saved on the Lease cannot be decrypted, as after a rotation of Talos' CA. Check your edits of the objects that Talos ships, such as CoreDNS' ConfigMap.",
  );
  await clearSavedEdits(run);
  return [];
}

/** Stores only the fields of `SavedObject`. Throws PortError. */
export async function saveEdits(run: LiveRun, objects: readonly SavedObject[]): Promise<void> {
  const text = JSON.stringify(objects.map((object) => savedObject.parse(object)));
  await annotationOf(run).write(encryptEdits(text, await readSecret(run)));
}

/** Throws PortError. */
export function clearSavedEdits(run: LiveRun): Promise<void> {
  return annotationOf(run).write("");
}
