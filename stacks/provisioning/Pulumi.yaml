name: talos-provisioning
description: Provisions a Talos cluster without ever changing the versions that it runs.
runtime:
  name: nodejs
  options:
    # On Node.js 26, Pulumi's SDK causes a harmless warning in every run.
    nodeargs: --disable-warning=ExperimentalWarning
