type Request = Readonly<Record<string, unknown>>;

const needsVersion =
  /^(?:cluster-changed|downgrade|downgrade-manifests|etcd-minor-crossing|prune-manifests|skip-talos-minor|unproven-backup)$/;

/** Gives each hazard in `allow` the versions that are requested now, like an operator who renews it for every upgrade. */
export function withVersions(request: Request): Request {
  const { allow, talosVersion, kubernetesVersion, overrides } = request;
  if (!Array.isArray(allow)) return request;
  const ofOverrides = Array.isArray(overrides)
    ? (overrides as readonly Request[]).map((each) => each["talosVersion"])
    : [];
  const requested = new Set([talosVersion, ...ofOverrides, kubernetesVersion]);
  const versions = [...requested].filter((each) => typeof each === "string");
  const renewed = (allow as readonly string[]).flatMap((entry) =>
    needsVersion.test(entry) ? versions.map((version) => `${entry}@${version}`) : entry,
  );
  return { ...request, allow: renewed };
}
