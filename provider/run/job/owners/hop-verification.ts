import type { Version } from "../../../model/version";

type Component = "talos" | "kubernetes";

/** Which of this job's changes still await the cluster-wide checks, and the Kubernetes version that those expect. */
export class HopVerification {
  readonly #pending = new Set<Component>();
  #kubernetesVersion: Version | undefined;

  isPending(component: Component): boolean {
    return this.#pending.has(component);
  }

  schedule(component: Component): void {
    this.#pending.add(component);
  }

  complete(component: Component): void {
    this.#pending.delete(component);
  }

  /** The version that this job has reached; undefined before and during an upgrade of Kubernetes. */
  get kubernetesVersion(): Version | undefined {
    return this.#kubernetesVersion;
  }

  expectKubernetes(version: Version | undefined): void {
    this.#kubernetesVersion = version;
  }
}
