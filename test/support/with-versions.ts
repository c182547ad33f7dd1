type Request = Readonly<Record<string, unknown>>;

const needsVersion =
  /^(?:cluster-changed|downgrade|downgrade-manifests|etcd-minor-crossing|prune-manifests|skip-talos-minor|unproven-backup)$/;

/** Gives each hazard in `allow` the versions that are requested now, like an operator who renews it for every upgrade. */
export function withVersions(request: Request): Request {
  const { allow, talosVersion, kubernetesVersion } = request;
  if (!Array.isArray(allow)) return request;
  const versions = [talosVersion, kubernetesVersion].filter((each) => typeof each === "string");
  const renewed = (allow as readonly string[]).flatMap((entry) =>
    needsVersion.test(entry) ? versions.map((version) => `${entry}@${version}`) : entry,
  );
  return { ...request, allow: renewed };
}
