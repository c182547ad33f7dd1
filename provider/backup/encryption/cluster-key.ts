import { hkdfSync } from "node:crypto";
import { fieldsOf, textIn } from "../../model/fields";
import { fromYaml, maxResponseLength, yamlDocuments } from "../../model/parse-yaml";
import type { BackupPorts } from "../../ports";
import { withinDeadline } from "../../ports/waiting";

// The cluster's key is derived from the private key of etcd's CA. A restored etcd needs nodes with that CA, so anyone who
// can restore a backup can also decrypt it. Since Talos 1.15, `talosctl rotate-ca --etcd` replaces that CA, and
// earlier backups then need the previous secrets.
//
// The derivation is a storage format: a change would make every existing backup unreadable.

/** The cluster's key in a control-plane machine configuration or a secrets.yaml. Undefined for any other text. */
export function clusterKeyIn(text: string): Uint8Array | undefined {
  const pem = etcdKeyIn(text) ?? "";
  // Tools that pass the secrets on may wrap the PEM differently, so only its content counts.
  const body = /-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----([^-]+)-----END /.exec(pem)?.[1];
  const der = Buffer.from(body ?? "", "base64");
  if (der.length === 0) return undefined;
  return new Uint8Array(hkdfSync("sha256", der, "", "pulumi-talos-upgrade/backup/v1", 32));
}

/** The PEM of the private key of etcd's CA. */
function etcdKeyIn(text: string): string | undefined {
  const read = fromYaml(text, maxResponseLength, (yaml) =>
    yamlDocuments(yaml).map((document): unknown => document.toJS()),
  );
  return read.kind === "value" ? read.value.map(etcdKeyOf).find(Boolean) : undefined;
}

function etcdKeyOf(document: unknown): string | undefined {
  const { cluster, certs, spec, kind, issuingCA } = fieldsOf(document);
  // `talosctl get machineconfig -o yaml` prints the configuration as the spec of a resource.
  if (spec !== undefined) return typeof spec === "string" ? etcdKeyIn(spec) : etcdKeyOf(spec);
  // Talos 1.15 generates this document, with plain PEM (v1.15.0 pkg/machinery/config/generate/etcd.go).
  if (kind === "EtcdCAConfig") {
    const { key } = fieldsOf(issuingCA);
    // Templates write it as `!!binary`.
    return key instanceof Uint8Array ? Buffer.from(key).toString("latin1") : textIn(key);
  }
  const authority = fieldsOf(fieldsOf(cluster)["etcd"])["ca"] ?? fieldsOf(certs)["etcd"];
  return Buffer.from(textIn(fieldsOf(authority)["key"]) ?? "", "base64").toString("latin1");
}

const readMs = 20_000;

/** The cluster's key from the first of these control-plane nodes that provides it. Needs no etcd. Never rejects. */
export function readClusterKey(
  ports: Pick<BackupPorts, "talos" | "clock">,
  addresses: readonly string[],
): Promise<Uint8Array | undefined> {
  return requireClusterKey(ports, addresses).catch(() => undefined);
}

/** Like `readClusterKey`, but rejects with the first node's error if none provides the key. */
export function requireClusterKey(
  { talos, clock }: Pick<BackupPorts, "talos" | "clock">,
  addresses: readonly string[],
): Promise<Uint8Array> {
  const reads = addresses.map(async (address) => {
    const key = clusterKeyIn(await talos.machineConfiguration(address));
    if (key === undefined) throw new Error(`${address} has no key of etcd's CA`);
    return key;
  });
  const first = Promise.any(reads).catch((error: AggregateError) => {
    throw error.errors[0] ?? new Error("no control-plane node is known");
  });
  return withinDeadline(clock, readMs, first);
}
