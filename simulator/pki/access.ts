import { stringify } from "yaml";
import type { SimulatedCluster } from "../cluster/types";
import {
  base64Of,
  type CertificateAuthority,
  createCertificateAuthority,
  type KeyPair,
  type Validity,
} from "./certificate-authority";

interface KubeconfigOptions {
  readonly proxy?: string | undefined;
  readonly clusterName: string;
  /** Such as `https://127.0.0.1:6443`. */
  readonly server: string;
  /** PEM of the Kubernetes authority. */
  readonly authority: string;
  readonly client: KeyPair;
}

/** The admin kubeconfig as Talos hands it out, all inline (v1.12.0 internal/pkg/kubeconfig/generate.go). */
export function renderKubeconfig(options: KubeconfigOptions): string {
  const { clusterName } = options;
  const user = `admin@${clusterName}`;
  return stringify(
    {
      apiVersion: "v1",
      kind: "Config",
      clusters: [
        {
          name: clusterName,
          cluster: {
            server: options.server,
            "proxy-url": options.proxy,
            "certificate-authority-data": base64Of(options.authority),
          },
        },
      ],
      users: [
        {
          name: user,
          user: {
            "client-certificate-data": base64Of(options.client.certificate),
            "client-key-data": base64Of(options.client.privateKey),
          },
        },
      ],
      contexts: [{ context: { cluster: clusterName, namespace: "default", user }, name: user }],
      "current-context": user,
    },
    { lineWidth: 0 },
  );
}

interface TalosconfigOptions {
  readonly context: string;
  /** `host:port`, one per control-plane node. */
  readonly endpoints: readonly string[];
  /** PEM of the Talos authority. */
  readonly authority: string;
  readonly client: KeyPair;
}

/** A talosconfig with one context and no `nodes` (v1.14.0-rc.1 pkg/machinery/client/config/config.go). */
export function renderTalosconfig(options: TalosconfigOptions): string {
  return stringify(
    {
      context: options.context,
      contexts: {
        [options.context]: {
          endpoints: options.endpoints,
          ca: base64Of(options.authority),
          crt: base64Of(options.client.certificate),
          key: base64Of(options.client.talosPrivateKey),
        },
      },
    },
    { lineWidth: 0 },
  );
}

/** Which talosconfig to sign. */
export interface SignRequest {
  /** Default `os:admin`. */
  readonly roles?: readonly string[];
  /** Default ten years from an hour ago. */
  readonly validity?: Validity;
  /** Signed by a CA that the cluster does not trust. */
  readonly isByStranger?: boolean;
}

interface Authorities {
  readonly talos: CertificateAuthority;
  readonly kubernetes: CertificateAuthority;
  readonly untrusted: CertificateAuthority;
}

export async function createAuthorities(): Promise<Authorities> {
  const [talos, kubernetes, untrusted] = await Promise.all(
    ["talos", "kubernetes", "talos"].map((name) => createCertificateAuthority(name, tenYears())),
  );
  if (!talos || !kubernetes || !untrusted) throw new Error("An authority is missing.");
  return { talos, kubernetes, untrusted };
}

const hour = 3_600_000;

/** Clients validate certificates against real time, so the validity does not use simulated time. */
function tenYears(): Validity {
  const now = realNow();
  return { notBefore: new Date(now - hour), notAfter: new Date(now + 10 * 365 * 24 * hour) };
}

const names = { dnsNames: ["localhost", "kubernetes"], addresses: ["127.0.0.1"] };

export async function identityBy(authority: CertificateAuthority) {
  const { certificate, privateKey } = await authority.issueServer(names, tenYears());
  return { authority: authority.certificate, certificate, privateKey };
}

/** A client certificate with full access to Kubernetes. */
export function clientBy(authority: CertificateAuthority): Promise<KeyPair> {
  const subject = { commonName: "admin", organizations: ["system:masters"] };
  return authority.issueClient(subject, tenYears());
}

export async function kubeconfigFor(
  sim: SimulatedCluster,
  authority: CertificateAuthority,
  server: string,
  proxy?: string,
): Promise<string> {
  return renderKubeconfig({
    proxy,
    clusterName: sim.options.clusterName,
    server,
    authority: authority.certificate,
    client: await clientBy(authority),
  });
}

/** Creates additional talosconfigs for the same endpoints. */
export interface Signing {
  sign(request: SignRequest): Promise<string>;
  /** As Talos writes it into a Secret for a service account with these roles. */
  signServiceAccount(roles: readonly string[]): Promise<string>;
}

/** The context of every service account (v1.13.0 kubeaccess/serviceaccount/crd_controller.go). */
const serviceAccountContext = "default";

export function signingFor({
  sim,
  ...cluster
}: {
  readonly sim: SimulatedCluster;
  readonly authorities: Authorities;
  readonly endpoints: readonly string[];
}): Signing {
  const context = sim.options.clusterName;
  return {
    sign: (request) => talosconfigFor(request, { ...cluster, context }),
    signServiceAccount: (roles) =>
      talosconfigFor({ roles }, { ...cluster, context: serviceAccountContext }),
  };
}

async function talosconfigFor(
  { roles = ["os:admin"], validity = tenYears(), isByStranger = false }: SignRequest,
  cluster: { context: string; authorities: Authorities; endpoints: readonly string[] },
): Promise<string> {
  const { talos, untrusted } = cluster.authorities;
  const signer = isByStranger ? untrusted : talos;
  return renderTalosconfig({
    context: cluster.context,
    endpoints: cluster.endpoints,
    authority: talos.certificate,
    client: await signer.issueClient({ commonName: undefined, organizations: roles }, validity),
  });
}

/** The signing request for the cluster's `clientAccess` option. */
export function ownAccess({ options }: SimulatedCluster): SignRequest {
  const { roles, validForMs } = options.clientAccess;
  const now = realNow();
  return {
    roles,
    validity: { notBefore: new Date(now - hour), notAfter: new Date(now + validForMs) },
  };
}

/** Real milliseconds since the Unix epoch. */
export function realNow(): number {
  return performance.timeOrigin + performance.now();
}
