/** Releases of Kubernetes that conda-forge has. They need no build, and really differ. */
export const kubernetesReleases = {
  previousMinor: "1.33.4",
  running: "1.34.0",
  nextPatch: "1.34.3",
} as const;

/** It has a shell, socat and kubectl. */
export const shellImage = `registry.k8s.io/kube-proxy:v${kubernetesReleases.running}`;
