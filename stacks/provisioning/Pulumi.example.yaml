config:
  talos-provisioning:clusterName: production
  talos-provisioning:clusterEndpoint: https://10.5.0.2:6443
  # The Talos minor whose defaults the configurations have. Keep the one that the cluster was created with.
  talos-provisioning:versionContract: v1.13
  # The versions of a new cluster. With with-upgrade.ts, also the versions to upgrade to.
  talos-provisioning:talosVersion: 1.13.14
  talos-provisioning:kubernetesVersion: 1.36.8
  # With machines.ts: the image that new machines boot, and their network. Upgrades need no new image.
  # talos-provisioning:bootImage: "123456789"
  # talos-provisioning:networkId: 1234567
  # The installer of new machines, without a tag.
  talos-provisioning:installer: factory.talos.dev/metal-installer/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
  talos-provisioning:machines:
    - { name: cp-1, address: 10.5.0.2, role: controlplane }
    - { name: w-1, address: 10.5.0.3, role: worker }
  # Your own patches, for all machines.
  talos-provisioning:patches:
    - machine: { install: { disk: /dev/sda } }
    # With versionContract v1.14, instead:
    # - apiVersion: v1alpha1
    #   kind: UnattendedInstallConfig
    #   provisioning: { diskSelector: { match: disk.dev_path == "/dev/sda" } }
