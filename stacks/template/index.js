/* global exports, require */
// Every setting in Pulumi.<stack>.yaml is passed on as an argument, so this file needs no changes.
const pulumi = require("@pulumi/pulumi");
const { stackSettings } = require("pulumi-talos-upgrade");
const { ClusterUpgrade } = require("pulumi-talos-upgrade/components");

const upgrade = new ClusterUpgrade("cluster", stackSettings());

/** Unknown in the preview of an upgrade. Otherwise `pulumi up --plan` would reject the new value. */
function live(output) {
  if (!pulumi.runtime.isDryRun()) return output;
  return pulumi
    .all([output, upgrade.plan])
    .apply(([value, plan]) => (plan.length === 0 ? value : pulumi.unknown));
}

/** Pulumi prints every output after each update, and an open gate needs only its state. */
function withoutEmptyFields(object) {
  return Object.fromEntries(
    Object.entries(object).filter(([, value]) => value !== null && value?.length !== 0),
  );
}

exports.talosVersion = live(upgrade.talosVersion);
exports.kubernetesVersion = live(upgrade.kubernetesVersion);
exports.gate = live(upgrade.gate.apply(withoutEmptyFields));
exports.health = live(
  upgrade.cluster.versionHistory.apply((history) => {
    // Empty without an outage: Pulumi prints the old outputs below an error, where "healthy" would mislead.
    const outage = history?.outages?.find(({ until }) => !until);
    return outage ? { state: "unhealthy", since: outage.since, reason: outage.reason } : {};
  }),
);
