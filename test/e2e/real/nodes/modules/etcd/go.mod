module nodes/etcd

go 1.27.0

// build.sh replaces the version.
require go.etcd.io/etcd/server/v3 v3.7.4
