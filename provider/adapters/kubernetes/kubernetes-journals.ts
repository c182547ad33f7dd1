import { fieldsOf } from "../../model/fields";
import type { Journals, LeaseKey } from "../../ports/leases";
import { unlessAbsent } from "./api-failure";
import { type KubernetesApiOptions, lazyClient, writeOnce } from "./lazy-client";

/** The journals that earlier releases stored in ConfigMaps. Connects on the first call. */
export function kubernetesJournals(kubeconfig: string, options: KubernetesApiOptions): Journals {
  const { client, read } = options.client ?? lazyClient(kubeconfig, options);
  const find = (key: LeaseKey): Promise<ConfigMapObject | undefined> =>
    unlessAbsent(
      read(`read ${nameOf(key)}`, ({ get }) => get(pathOf(key)) as Promise<ConfigMapObject>),
    );
  return {
    read: async (key) => journalIn(await find(key)),
    remove: async (key) => {
      const found = await find(key);
      if (found === undefined || journalIn(found) === undefined) return;
      const patch = { data: { [dataKey]: null } };
      const deletion = {
        apiVersion: "v1",
        kind: "DeleteOptions",
        preconditions: { uid: uidOf(found) },
      };
      const path = pathOf(key);
      await unlessAbsent(
        otherKeysIn(found).length > 0
          ? writeOnce(client, `write ${nameOf(key)}`, { method: "PATCH", path, body: patch })
          : writeOnce(client, `delete ${nameOf(key)}`, { method: "DELETE", path, body: deletion }),
      );
    },
  };
}

function pathOf(key: LeaseKey): string {
  const [namespace, name] = [key.namespace, key.name].map(encodeURIComponent);
  return `/api/v1/namespaces/${namespace}/configmaps/${name}`;
}

function nameOf({ namespace, name }: LeaseKey): string {
  return `ConfigMap ${namespace}/${name}`;
}

/** A ConfigMap as JSON. Any field may be missing or have the wrong type, because the response is not validated. */
export interface ConfigMapObject {
  readonly metadata?: unknown;
  readonly data?: unknown;
  readonly binaryData?: unknown;
}

const dataKey = "journal.json";

export function journalIn(object: ConfigMapObject | undefined): string | undefined {
  const text = fieldsOf(fieldsOf(object)["data"])[dataKey];
  return typeof text === "string" ? text : undefined;
}

/** Keys that this package did not write. */
export function otherKeysIn({ data, binaryData }: ConfigMapObject): readonly string[] {
  return [...Object.keys(fieldsOf(data)), ...Object.keys(fieldsOf(binaryData))].filter(
    (key) => key !== dataKey,
  );
}

export function uidOf({ metadata }: ConfigMapObject): string | undefined {
  const uid = fieldsOf(metadata)["uid"];
  return typeof uid === "string" ? uid : undefined;
}
