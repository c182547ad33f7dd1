// etcd. Talos 1.13 passes --experimental-* flags that etcd 3.7 has removed, and that Talos 1.14 no longer passes.
package main

import (
	"os"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/etcdmain"
)

var removed = []string{
	"--experimental-compact-hash-check-enabled",
	"--experimental-initial-corrupt-check",
	"--experimental-watch-progress-notify-interval",
}

func main() {
	etcdmain.Main(slices.DeleteFunc(os.Args, func(argument string) bool {
		name, _, _ := strings.Cut(argument, "=")
		return !strings.HasPrefix(version.Version, "3.6.") && slices.Contains(removed, name)
	}))
}
