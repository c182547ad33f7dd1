name: talos-provisioning
description: Provisions a Talos cluster without ever changing the versions that it runs.
runtime:
  name: nodejs
  options:
