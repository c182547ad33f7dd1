import { stringify } from "yaml";
import type { Role } from "../../../provider/model/node";
import { memoize } from "../../../provider/model/memoize";
import { isAtLeastMinor } from "../../../provider/model/version";
import type { Random } from "../seeded-random";
import type { ClusterOptions } from "../types";
import { moveToDocuments } from "./layout";
import { cacheConfiguration } from "./read";

interface ConfigurationOptions {
  readonly sim: ClusterOptions;
  readonly role: Role;
  readonly installImage: string;
  readonly endpoint: string;
  readonly secrets: ClusterSecrets;
}

/** The nodes of one role have the same configuration. */
const yamlOf = memoize(2, (json) => stringify(JSON.parse(json), { lineWidth: 0, indent: 4 }));

/** A machine configuration as `talosctl gen config` up to Talos 1.13 writes it, without the comments, but with the cluster's `documents`. */
export function renderConfiguration(options: ConfigurationOptions): string {
  const { role } = options;
  const sections = {
    machine: machineSection(options),
    cluster: role === "controlplane" ? controlPlaneSection(options) : clusterSection(options),
  };
  const yaml = yamlOf(
    JSON.stringify({ version: "v1alpha1", debug: false, persist: true, ...sections }),
  );
  const kinds = options.sim.documents[role] ?? [];
  if (kinds.length > 0) return moveToDocuments(yaml, kinds);
  cacheConfiguration(yaml, sections);
  return yaml;
}

type Section = Readonly<Record<string, unknown>>;

function machineSection(options: ConfigurationOptions): Section {
  const { sim, role, secrets } = options;
  return {
    type: role,
    token: secrets.machineToken,
    ca:
      role === "controlplane"
        ? { crt: secrets.machineCertificate, key: secrets.machineKey }
        : { crt: secrets.machineCertificate, key: "" },
    certSANs: [],
    kubelet: {
      image: kubernetesImage(sim, "ghcr.io/siderolabs/kubelet"),
      defaultRuntimeSeccompProfileEnabled: true,
      disableManifestsDirectory: true,
    },
    network: {},
    install: installSection(options),
    features: { rbac: true, stableHostname: true, apidCheckExtKeyUsage: true },
  };
}

function installSection({ sim, installImage }: ConfigurationOptions): object {
  return {
    disk: "/dev/sda",
    image: installImage,
    wipe: false,
    ...(sim.extraKernelArgs.length > 0 ? { extraKernelArgs: [...sim.extraKernelArgs] } : {}),
    // Added in 1.12 and true in configurations generated since. Those with extra kernel arguments are assumed to
    // predate it (v1.12.0 hack/release.toml).
    ...(isAtLeastMinor(sim.talosVersion, 12)
      ? { grubUseUKICmdline: sim.extraKernelArgs.length === 0 }
      : {}),
  };
}

function controlPlaneSection(options: ConfigurationOptions): Section {
  const { sim, secrets } = options;
  const image = (component: string) => kubernetesImage(sim, `registry.k8s.io/${component}`);
  return {
    ...clusterSection(options),
    ca: { crt: secrets.clusterCertificate, key: secrets.clusterKey },
    secretboxEncryptionSecret: secrets.secretboxEncryptionSecret,
    aggregatorCA: { crt: secrets.clusterCertificate, key: secrets.clusterKey },
    serviceAccount: { key: secrets.serviceAccountKey },
    apiServer: { image: image("kube-apiserver"), certSANs: [new URL(options.endpoint).hostname] },
    controllerManager: { image: image("kube-controller-manager") },
    proxy: { image: image("kube-proxy") },
    scheduler: { image: image("kube-scheduler") },
    etcd: {
      ca: { crt: secrets.machineCertificate, key: secrets.machineKey },
      ...(sim.etcdImage === undefined ? {} : { image: sim.etcdImage }),
    },
    ...(sim.workers === 0 ? { allowSchedulingOnControlPlanes: true } : {}),
  };
}

function clusterSection({ sim, endpoint, secrets }: ConfigurationOptions): Section {
  return {
    id: secrets.clusterId,
    secret: secrets.clusterSecret,
    controlPlane: { endpoint },
    clusterName: sim.clusterName,
    network: {
      dnsDomain: "cluster.local",
      podSubnets: ["10.244.0.0/16"],
      serviceSubnets: ["10.96.0.0/12"],
    },
    token: secrets.bootstrapToken,
    ca: { crt: secrets.clusterCertificate, key: "" },
    discovery: { enabled: true, registries: { kubernetes: { disabled: true }, service: {} } },
  };
}

/** The initial reference of a Kubernetes image. */
export function kubernetesImage(sim: ClusterOptions, repository: string): string {
  const digest = sim.kubernetesDigest === undefined ? "" : `@${sim.kubernetesDigest}`;
  return `${repository}:v${sim.kubernetesVersion}${digest}`;
}

/** Fake machine configuration secrets: random, unusable, and easy to search for in leak tests. */
export interface ClusterSecrets {
  readonly machineToken: string;
  readonly machineCertificate: string;
  /** `machine.ca.key`: base64 of a PEM block with no real key in it. */
  readonly machineKey: string;
  readonly clusterId: string;
  readonly clusterSecret: string;
  readonly clusterCertificate: string;
  readonly clusterKey: string;
  readonly bootstrapToken: string;
  readonly secretboxEncryptionSecret: string;
  readonly serviceAccountKey: string;
}

export function createSecrets(random: Random): ClusterSecrets {
  const pem = (label: string) => {
    const body = randomBytes(random, 48).toString("base64");
    return base64(`-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`);
  };
  const hex = (length: number) => randomBytes(random, length).toString("hex");
  return {
    machineToken: `${hex(3)}.${hex(8)}`,
    machineCertificate: pem("CERTIFICATE"),
    machineKey: pem("ED25519 PRIVATE KEY"),
    clusterId: randomBytes(random, 32).toString("base64url") + "=",
    clusterSecret: randomBytes(random, 32).toString("base64"),
    clusterCertificate: pem("CERTIFICATE"),
    clusterKey: pem("EC PRIVATE KEY"),
    bootstrapToken: `${hex(3)}.${hex(8)}`,
    secretboxEncryptionSecret: randomBytes(random, 32).toString("base64"),
    serviceAccountKey: pem("RSA PRIVATE KEY"),
  };
}

function randomBytes(random: Random, length: number): Buffer {
  return Buffer.from(Array.from({ length }, () => random.integer(256)));
}

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}
