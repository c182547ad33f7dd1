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

  # Outside a maintenance window, pulumi up succeeds without upgrading.
  onClosedWindow: wait
  # Outlasts the Lease of a run that was killed.
  lease:
    value:
      waitSeconds: 15m
  # No node is started after four hours, so that the last one finishes before the CI job times out.
  timeouts:
    value:
      runSeconds: 4h
template:
  description: Upgrades of Talos Linux clusters, one stack per cluster
  quickstart: |
    The first `pulumi up` only records the cluster. Then upgrade it from here:

        npx --no-install pulumi-talos-upgrade versions --write patch
        pulumi up

    To upgrade from CI instead, see node_modules/pulumi-talos-upgrade/docs/ci.md
  # Pulumi asks in alphabetical order, and has no defaults that depend on an answer. So scripts/update-package.mjs
  # takes the context and the versions from the cluster.
  config:
    talosconfigPath:
      description: Path of a talosconfig with the role os:admin
      default: ~/.talos/config
