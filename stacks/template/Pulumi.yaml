name: ${PROJECT}
description: ${DESCRIPTION}
runtime:
  name: nodejs
  options:
    packagemanager: npm
    typescript: false
# Defaults for all stacks. An object in Pulumi.<stack>.yaml replaces the whole object of the same name.
config:
  # In CI, nothing is upgraded until backups have a location that outlives the runner.
  # backup:
  #   value:
  #     stores:
  #       - { kind: s3, bucket: talos-backups, region: eu-central-1 }
  #     encryption:
  #       recipients: [age1…] # from age-keygen
  #     maxAgeSeconds: 3600 # a retry reuses the backup

  # Otherwise the preview of an unreachable cluster succeeds.
  onUnreachable: fail
  # Outlasts the Lease of a run that was killed.
  lease:
    value:
      waitSeconds: 900
  # No node is started after four hours, so that the last one finishes before the CI job times out.
  timeouts:
    value:
      runSeconds: 14400
template:
  description: Upgrades of Talos Linux clusters, one stack per cluster
  quickstart: |
    Review the plan with `pulumi preview --diff`. For CI, Renovate and more clusters, see
    node_modules/pulumi-talos-upgrade/docs/many-clusters.md.
  config:
    talosconfigPath:
      description: Path of a talosconfig with the role os:admin
      default: ~/.talos/config
    context:
      description: The cluster's context in the talosconfig; empty for the current one
    talosVersion:
      description: Talos version to run; the current one changes nothing
    kubernetesVersion:
      description: Kubernetes version to run; the current one changes nothing
