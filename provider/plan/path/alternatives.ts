import type { VersionPair } from "../../model/plan";
import type { SupportMatrix, TalosMinor } from "../../model/releases";
import { isOlder, type Version } from "../../model/version";
import { acceptsKubernetes, intermediateVersion } from "../../releases/matrix";
import { nearestPair } from "./nearest-pair";
import { hasPath } from "./search";
import type { KubernetesPoint, PathRequest, TalosPoint } from "./search-space";

/** A way to keep a requested version that the nearest pair would give up. */
export type Alternative =
  /** `added` is the component that `upgradeType` excludes. */
  | { readonly kind: "upgrade-both"; readonly added: keyof VersionPair; readonly pair: VersionPair }
  | {
      readonly kind: "newer-talos";
      readonly kubernetesMinor: string;
      readonly talosMinor: string;
      /** The newest stable release of that Talos minor, if it has one. */
      readonly stable?: { readonly version: Version; readonly hasPath: boolean };
    };

interface IncompatiblePair {
  readonly talos: TalosPoint;
  readonly kubernetes: KubernetesPoint;
}

interface Context {
  readonly request: PathRequest;
  readonly matrix: SupportMatrix;
}

/** The alternative if the requested Talos does not accept the final Kubernetes. */
export function alternativeForTalos(
  { talos, kubernetes }: IncompatiblePair,
  context: Context,
  nearest: VersionPair | undefined,
): Alternative | undefined {
  const { request, matrix } = context;
  if (request.kubernetes === undefined)
    return upgradeBoth("kubernetes", closestKubernetes(talos.entry, kubernetes, matrix), context);
  if (kubernetes.minor <= talos.entry.kubernetes.to) return undefined;
  const needed = matrix.talos.find((entry) => acceptsKubernetes(entry, kubernetes.version));
  if (needed === undefined || nearest?.kubernetes === kubernetes.version) return undefined;
  const minors = { kubernetesMinor: kubernetes.entry.minor, talosMinor: needed.minor };
  const version = intermediateVersion(needed);
  if (version === undefined) return { kind: "newer-talos", ...minors };
  const stable = { version, hasPath: hasPath({ ...request, talos: version }, matrix) };
  return { kind: "newer-talos", ...minors, stable };
}

/** The alternative if a Talos that stays does not accept the requested Kubernetes. */
export function alternativeForKubernetes(
  { talos, kubernetes }: IncompatiblePair,
  context: Context,
): Alternative | undefined {
  if (context.request.talos !== undefined) return undefined;
  return upgradeBoth("talos", firstAcceptingTalos(kubernetes, talos, context.matrix), context);
}

function upgradeBoth(
  added: keyof VersionPair,
  version: Version | undefined,
  { request, matrix }: Context,
): Alternative | undefined {
  const both: PathRequest = { ...request, [added]: version };
  const pair = nearestPair(both, matrix);
  if (pair === undefined) return undefined;
  const isReachable = pair.talos === both.talos && pair.kubernetes === both.kubernetes;
  return isReachable ? { kind: "upgrade-both", added, pair } : undefined;
}

/** The newest patch of the supported Kubernetes minor that is closest to the given one. */
function closestKubernetes(
  { kubernetes: { from, to } }: TalosMinor,
  { minor }: KubernetesPoint,
  matrix: SupportMatrix,
): Version | undefined {
  const nearest = `1.${String(Math.min(to, Math.max(from, minor)))}`;
  const entry = matrix.kubernetes.find((each) => each.minor === nearest);
  return entry && intermediateVersion(entry);
}

/** The newest patch of the first Talos minor, from the running one up, that accepts the Kubernetes version. */
function firstAcceptingTalos(
  { version }: KubernetesPoint,
  { version: running }: TalosPoint,
  matrix: SupportMatrix,
): Version | undefined {
  return matrix.talos
    .filter((entry) => acceptsKubernetes(entry, version))
    .map(intermediateVersion)
    .find((latest) => latest !== undefined && !isOlder(latest, running));
}
