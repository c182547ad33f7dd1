import { execFileSync } from "node:child_process";

const tolerations = [{ key: "node-role.kubernetes.io/control-plane", operator: "Exists" }];

export function deployment(name: string, spec: object, pod: object): object {
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name },
    spec: {
      ...spec,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { terminationGracePeriodSeconds: 2, ...pod } },
    },
  };
}

/** The affinity of pods with this label `app` that prefer a node each. */
export function preferApart(app: string): object {
  const labelSelector = { matchLabels: { app } };
  const podAffinityTerm = { labelSelector, topologyKey: "kubernetes.io/hostname" };
  const preferred = [{ weight: 100, podAffinityTerm }];
  return { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } };
}

/** Its requests are zero, so that the scheduler's scores for free resources tie, as for a small pod on large nodes. */
export function singleReplica(name: string): object {
  const resources = { requests: { cpu: "0", memory: "0" } };
  return deployment(
    name,
    {},
    { containers: [{ name, image: "registry.k8s.io/pause:3.10", resources }] },
  );
}

/** One replica that takes 10 s to start. It prefers the node, and can run on any other. */
export function replicaOn(node: string, name: string, spec: object = {}): object {
  const preference = {
    matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: [node] }],
  };
  const nodeAffinity = {
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }],
  };
  const readinessProbe = {
    httpGet: { port: 8_080, path: "/ready" },
    periodSeconds: 2,
    timeoutSeconds: 5,
  };
  const containers = [{ name: "web", image: "registry.k8s.io/web:1", readinessProbe }];
  return deployment(name, spec, { affinity: { nodeAffinity }, containers });
}

/** One replica that must not run twice, and a PDB that never allows its eviction. */
export function unevictableReplica(node: string, name: string): readonly object[] {
  const spec = { minAvailable: 1, selector: { matchLabels: { app: name } } };
  return [
    replicaOn(node, name, { strategy: { type: "Recreate" } }),
    { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata: { name }, spec },
  ];
}

/**
 * A pod that no other node can run, and next to it the per-node pod of a storage system, with a description of that add-on.
 * Like that of a Longhorn instance manager, its PDB allows no disruption while the other pod stays.
 */
export function pinnedOnStorage(node: string) {
  const pinned = (name: string): object =>
    deployment(
      name,
      {},
      {
        nodeSelector: { "kubernetes.io/hostname": node },
        containers: [{ name, image: "registry.k8s.io/pause:3.10" }],
      },
    );
  const [name, labels] = ["engine", { app: "engine" }];
  const spec = { minAvailable: 1, selector: { matchLabels: labels } };
  return {
    objects: [
      pinned("recorder"),
      pinned(name),
      { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata: { name }, spec },
    ],
    addOn: {
      name: "Storage",
      pods: [{ labels: `app=${name}`, perNode: true }],
      pdbs: [{ name: `^${name}$`, release: "on-cordon" }],
    },
  };
}

/** A Deployment and its PDB. Changing `release` starts a rollout that takes hours, since new pods are never available. */
export function shop(release: number): readonly object[] {
  const env = [{ name: "RELEASE", value: String(release) }];
  const containers = [{ name: "shop", image: "registry.k8s.io/pause:3.10", env }];
  const strategy = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
  const slow = { minReadySeconds: 36_000, progressDeadlineSeconds: 72_000 };
  return [
    deployment(
      "shop",
      { replicas: 3, strategy, ...(release > 1 ? slow : {}) },
      { containers, tolerations },
    ),
    {
      apiVersion: "policy/v1",
      kind: "PodDisruptionBudget",
      metadata: { name: "shop" },
      spec: { minAvailable: 3, selector: { matchLabels: { app: "shop" } } },
    },
  ];
}

/** Admits every request. The image of kube-proxy is the only one with a shell and a TLS server. */
const serve = String.raw`while IFS= read -r line && [ "$line" != $'\r' ]; do
  case $line in Content-Length:*) length=$(tr -dc 0-9 <<< "$line") ;; esac
done
uid=$(head -c "$length" | grep -o '"uid":"[^"]*"' | head -n 1)
body='{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"allowed":true,'$uid'}}'
printf 'HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n%s' "$body"
`;

/** A webhook with one pod and `failurePolicy: Fail`, on updates of Nodes and on evictions. */
export function failClosedWebhook(namespace: string, kubernetesVersion: string) {
  const host = `guard.${namespace}.svc`;
  const request = "req -x509 -newkey rsa:2048 -nodes -days 2 -keyout - -subj /CN=guard -addext";
  const pem = execFileSync("openssl", [...request.split(" "), `subjectAltName=DNS:${host}`], {
    encoding: "utf8",
    stdio: "pipe",
  });
  const certificate = pem.slice(pem.indexOf("-----BEGIN CERTIFICATE"));
  const listen = "OPENSSL-LISTEN:8443,fork,reuseaddr,verify=0,cert=/guard/pem";
  const container = {
    name: "guard",
    image: `registry.k8s.io/kube-proxy:v${kubernetesVersion}`,
    command: ["socat", listen, "EXEC:bash /guard/serve"],
    readinessProbe: { tcpSocket: { port: 8443 }, periodSeconds: 2 },
    volumeMounts: [{ name: "guard", mountPath: "/guard" }],
  };
  const pod = {
    containers: [container],
    volumes: [{ name: "guard", secret: { secretName: "guard" } }],
  };
  const metadata = { name: "guard" };
  const core = { apiGroups: [""], apiVersions: ["v1"] };
  return {
    /** Without `canMove` it runs on the only worker. */
    server: (canMove: boolean): readonly object[] => [
      { apiVersion: "v1", kind: "Secret", metadata, stringData: { pem, serve } },
      {
        apiVersion: "v1",
        kind: "Service",
        metadata,
        spec: { selector: { app: "guard" }, ports: [{ port: 443, targetPort: 8443 }] },
      },
      deployment("guard", {}, canMove ? { ...pod, tolerations } : pod),
    ],
    configuration: {
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "ValidatingWebhookConfiguration",
      metadata,
      webhooks: [
        {
          name: "guard.example.org",
          failurePolicy: "Fail",
          sideEffects: "None",
          admissionReviewVersions: ["v1"],
          clientConfig: { service: { namespace, name: "guard" }, caBundle: btoa(certificate) },
          rules: [
            { ...core, operations: ["UPDATE"], resources: ["nodes"] },
            { ...core, operations: ["CREATE"], resources: ["pods/eviction"] },
          ],
        },
      ],
    },
  };
}
