pods:
  - { labels: { app: rook-ceph-osd }, is: [member] }
  - { labels: { app: rook-ceph-mds }, is: [member] }
  - { labels: { app: rook-ceph-exporter }, is: [member] }
  - { labels: { app: csi-rbdplugin-provisioner }, is: [member] }
  - { labels: { app: rook-ceph.rbd.csi.ceph.com-ctrlplugin }, is: [member] }
pdbs:
  - { name: rook-ceph-osd-host-a, owner: CephCluster, release: on-drain }
  - { name: rook-ceph-mon-pdb, release: after-recovery }
ignoredGroups: [ceph.rook.io]
csiDrivers: { rook-ceph.rbd.csi.ceph.com: true, cephfs.csi.ceph.com: true }
