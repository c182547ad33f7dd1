# Sourced by `up`: builds into $cache whatever is missing or out of date.
# shellcheck shell=bash disable=SC2154 # here, project and cache come from `up`

# step NAME SOURCE… -- FUNCTION ARGUMENT…: calls the function, unless it has already run with the same sources, arguments and body.
# Prints progress every 30 s.
step() {
  local name=$1 sources=() key log=$cache/log/$1 begin=$SECONDS reported=$SECONDS; shift
  while [ "$1" != -- ]; do sources+=("$1"); shift; done; shift
  key=$({ cat "${sources[@]}" < /dev/null; echo "$*"; declare -f "$1"; } | sha256sum)
  [ "$(cat "$cache/done/$name" 2>/dev/null)" != "$key" ] || return 0
  rm -f "$cache/done/$name"
  say "building $name"
  set -m; "$@" > "$log" 2>&1 < /dev/null & job=$!; set +m
  while kill -0 $job 2>/dev/null; do
    sleep 0.2
    [ $((SECONDS - reported)) -lt 30 ] || { reported=$SECONDS; say "building $name, $((SECONDS - begin)) s so far"; }
  done
  wait $job || { tail -n 20 "$log" >&2; fail "could not build $name; full log: $log"; }
  job=
  echo "$key" > "$cache/done/$name"
}

# checked_sed '[ADDRESS] s/PATTERN/REPLACEMENT/' [-i] FILE: sed that fails the build if the pattern matches nothing
checked_sed() {
  [ "$(sed -n "${1}p" "${!#}" | wc -c)" -gt 0 ] || fail "no match in ${!#}: $1"
  sed "$@"
}

# go_build MODULE PROGRAM PACKAGE FLAG…
go_build() {
  local module=$1 program=$2 package=$3; shift 3
  cd "$module"
  # The compiler flags of scripts/install-tool.ts, so that both share compiled packages.
  CGO_ENABLED=0 nice go build -mod=readonly -buildvcs=false -trimpath "-gcflags=all=-l -dwarf=false" -gcflags=std=-dwarf=false "$@" -o "$cache/bin/$program" "$package"
}

# Each Kubernetes minor is built from its .0 release. Other patches differ only in the version string.
build_kubernetes() {
  local flags="-s -w" module=$here/modules/kubernetes modfile=$cache/kubernetes-$1 minor value
  minor=$(cut -d. -f2 <<< "$1")
  checked_sed "/k8s.io/ s/\.35\.0/.$minor.0/" "$module/go.mod" > "$modfile.mod"; cp "$module/go.sum" "$modfile.sum"
  for value in gitVersion="v$1" gitMajor=1 gitMinor="$minor" gitTreeState=clean \
    gitCommit=0000000000000000000000000000000000000000 buildDate=2026-01-01T00:00:00Z; do flags+=" -X k8s.io/component-base/version.$value"; done
  go_build "$module" "kubernetes-$1" . -mod=mod -modfile="$modfile.mod" -ldflags "$flags"
}

# Talos patches differ only in the version string.
tag() { echo "-X github.com/siderolabs/talos/pkg/machinery/gendata.VersionTag=v$1"; }
build_talosctl() {
  go_build "$here/modules/talos" "talosctl-$1" github.com/siderolabs/talos/cmd/talosctl -tags grpcnotrace -ldflags "-s -w $(tag "$1")"
}

# Reads the output of `go mod download -json`.
module_directory() { sed -n 's/.*"Dir": "\(.*\)",/\1/p'; }

# talos_source MINOR MODULE: the directory of one of Talos' Go modules
talos_source() { (cd "$here/modules/talos" && go mod download -modfile="$cache/talos-$1.released.mod" -json "github.com/siderolabs/$2" | module_directory); }

# Enables `upgrade`, `rollback` and `reboot`, which Talos refuses in containers. The installer gets a directory of slots instead of a disk.
# patch_talos MINOR MODULE: the directory MODULE pins that minor's dependencies
patch_talos() {
  local talos=$cache/talos-$1 tasks=machined/pkg/runtime/v1alpha1/v1alpha1_sequencer upgrade='/^func \(([^)]*) \)\?Upgrade(/,/^}/' installs
  cp "$2/go.mod" "$talos.released.mod"; cp "$2/go.sum" "$talos.released.sum"
  rm -rf "$talos"; cp -r "$(talos_source "$1" talos)" "$talos"
  chmod -R u+w "$talos"; cd "$talos/internal/app"
  checked_sed 's/all ^ uint64(Reboot|Shutdown|Upgrade|Rollback|MetaKV)/all ^ uint64(MetaKV)/' -i machined/pkg/runtime/mode.go
  checked_sed 's/return "container"/return "metal"/' -i machined/pkg/runtime/v1alpha1/platform/container/container.go
  if [ -d lifecycle ]; then
    installs=lifecycle/lifecycle.go
    checked_sed "$upgrade"' s/if s.runtime.*InContainer() {/if false {/' -i $installs
  else
    # Before 1.13, an upgrade is a sequence of machined. It runs here without the phases that need a disk or a kernel.
    installs=${tasks}_tasks.go
    checked_sed "$upgrade"' s/case runtime.ModeContainer:/case runtime.Mode(-1):/' -i $tasks.go
    checked_sed "$upgrade"' s/\(Unmount[A-Za-z]*\|TeardownVolumeLifecycle\|ReloadMeta\|KexecPrepare\),$//' -i $tasks.go
  fi
  checked_sed "$upgrade"' s/if systemDisk == nil {/if systemDisk != nil {/' -i $installs
  checked_sed "$upgrade"' s/devname := systemDisk.DevPath/devname := "\/dev\/slots"/' -i $installs
  local server=machined/internal/server/v1alpha1/v1alpha1_server.go rollback='/^func (s \*Server) Rollback(/,/^}/'
  checked_sed "$rollback"' s/if systemDisk == nil {/if systemDisk != nil {/' -i $server
  checked_sed "$rollback"' s|config, err := bootloader.Probe|return os.Rename("/dev/slots/previous", "/dev/slots/next"); &|' -i $server
  cp "$2/go.sum" "$talos.sum"
  cp "$2/go.mod" "$talos.mod"
  # Older releases of go-debug do not compile with Go 1.27.
  go mod edit -replace="github.com/siderolabs/talos=$talos" -require=github.com/siderolabs/go-debug@v0.6.3 "$talos.mod"
}

build_machined() {
  go_build "$here/modules/talos" "machined-$1" github.com/siderolabs/talos/internal/app/machined -mod=mod -modfile="$cache/talos-${1%.*}.mod" \
    -tags tcell_minimal,grpcnotrace -ldflags "-s -w $(tag "$1") -X golang.zx2c4.com/wireguard/ipc.socketDirectory=/system/wireguard-sock"
}

# Debian with the binaries that the Talos and kubelet images contain
build_debian() {
  local root=$cache/debian tool=$cache/debootstrap mirror
  rm -rf "$root" "$tool"; mkdir -p "$tool"
  (cd "$tool" && apt-get download debootstrap && dpkg -x debootstrap_*.deb .)
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' | head -n 1)
  # in namespaces, because debootstrap mounts file systems and starts processes
  DEBOOTSTRAP_DIR=$tool/usr/share/debootstrap nice unshare --mount --pid --fork --kill-child --mount-proc "$tool/usr/sbin/debootstrap" --variant=minbase \
    --include=ca-certificates,conntrack,containernetworking-plugins,ethtool,iproute2,iptables,kmod,nftables,openssl,procps,runc,socat,udev \
    bookworm "$root" $mirror
  rm -rf "$root"/usr/share/{doc,man,locale,info,zoneinfo} "$root"/var/cache/apt "$root"/var/lib/apt/lists "$root"/dev/* "$tool"
}

# The root file system, laid out as in Talos' Dockerfile
build_root() {
  local version=$1 root=$cache/root-$1 talos machinery name
  talos=$(talos_source "${1%.*}" talos) machinery=$(talos_source "${1%.*}" talos/pkg/machinery)
  rm -rf "$root"; cp -al "$cache/debian" "$root"; cd "$root"
  mkdir -p .extra boot/EFI mnt opt/cni/bin opt/containerd/{bin,lib} system \
    etc/{cni/net.d,containerd,cri/conf.d/hosts,iscsi,kubernetes/manifests,nvme,selinux/targeted/contexts/files,ssl/certs} \
    usr/{etc,lib/firmware,lib/modules,libexec/kubernetes,local/lib/kubelet/credentialproviders,local/share,share/spdx,share/zoneinfo/Etc}
  for name in bridge firewall host-local loopback portmap; do cp "usr/lib/cni/$name" opt/cni/bin/; done
  install -m 644 "$talos/hack/containerd.toml" etc/containerd/config.toml
  install -m 644 "$talos/hack/cri-containerd.toml" etc/cri/containerd.toml
  install -m 644 "$talos/hack/cri-plugin.part" etc/cri/conf.d/00-base.part
  install -m 644 "$talos/hack/nfsmount.conf" etc/nfsmount.conf
  rm -f etc/os-release; checked_sed "s/v1\.[0-9]*\.[0-9]*/v$version/" "$machinery/version/os-release" > etc/os-release
  # machined binds its own files over these
  for name in extensions.yaml resolv.conf hosts hostname machine-id cri/conf.d/{cri.toml,01-registries.part,20-customization.part,base-spec.json} \
    ssl/certs/ca-certificates.crt selinux/targeted/contexts/files/file_contexts iscsi/initiatorname.iscsi nvme/hostid nvme/hostnqn; do
    [ -e "etc/$name" ] || : > "etc/$name"
  done
  ln -sf ca-certificates.crt etc/ssl/certs/ca-certificates
  # makes machined choose the platform `container`
  echo true > usr/etc/in-container
  install -m 755 "$cache"/bin/{containerd,containerd-shim-runc-v2} usr/bin/
  # one multi-call binary
  rm -f usr/sbin/init; install -m 755 "$cache/bin/machined-$version" usr/sbin/init
  for name in sbin/poweroff sbin/shutdown bin/dashboard; do ln -f usr/sbin/init "usr/$name"; done
  mv usr/sbin/runc usr/libexec/runc; install -m 755 "$here/runc" usr/bin/runc
  # Talos expects all binaries in one directory
  (cd usr/bin && ln -s ../sbin/* . 2> /dev/null) || :
}

# image: builds the images listed on standard input
image() { node "$here/image.mjs" "$cache/images"; }

build_pause_image() {
  local layer=$cache/layers/pause
  mkdir -p "$layer"; ln -f "$cache/bin/pause" "$layer/pause"
  # tagged with the names that Talos pulls
  image <<J
[{"names":["pause:3.10","pause:3.10.1"],"layers":["$layer"],"config":{"Entrypoint":["/pause"],"User":"65535:65535"}}]
J
}

# The release's own go.mod decides on its dependencies, and Go's checksum database verifies them.
build_etcd() {
  local module=$here/modules/etcd modfile=$cache/etcd-$1.mod layer=$cache/layers/etcd-$1
  checked_sed "/^require/ s/v[0-9.]*$/v$1/" "$module/go.mod" > "$modfile"
  go_build "$module" "etcd-$1" . -mod=mod -modfile="$modfile" -ldflags "-s -w"
  mkdir -p "$layer/usr/local/bin"; ln -f "$cache/bin/etcd-$1" "$layer/usr/local/bin/etcd"
  image <<J
[{"names":["etcd:v$1","etcd-development/etcd:v$1"],"layers":["$layer"],"config":{"Entrypoint":["/usr/local/bin/etcd"]}}]
J
}

# talos_constant MINOR NAME: a string from the source of this Talos, such as the version of an image
talos_constant() { sed -n "s/.*\b$2 = \"\(.*\)\"/\1/p" "$(talos_source "$1" talos/pkg/machinery)/constants/constants.go"; }

build_installer() {
  local layer=$cache/layers/installer-$1
  go_build "$here/modules/talos" "installer-$1" ./installer -ldflags "-s -w -X main.version=$1"
  mkdir -p "$layer/bin"; ln -f "$cache/bin/installer-$1" "$layer/bin/installer"
  image <<< "[{\"names\":[\"siderolabs/installer:v$1\"],\"layers\":[\"$layer\"],\"config\":{\"Entrypoint\":[\"/bin/installer\"]}}]"
}

build_kubernetes_images() {
  local version=$1 layer=$cache/layers/kubernetes-$1 name
  mkdir -p "$layer"/usr/local/{bin,lib/kubernetes}
  for name in bin/kube-{apiserver,controller-manager,scheduler,proxy} bin/kubectl lib/kubernetes/kubelet; do
    ln -f "$cache/bin/kubernetes-$version" "$layer/usr/local/$name"
  done
  install -m 755 "$here/kubelet" "$layer/usr/local/bin/kubelet"
  image <<J
[{"names":["kube-apiserver:v$version"],"layers":["$layer"],"config":{"Entrypoint":["/usr/local/bin/kube-apiserver"]}},
 {"names":["kube-controller-manager:v$version"],"layers":["$layer"],"config":{"Entrypoint":["/usr/local/bin/kube-controller-manager"]}},
 {"names":["kube-scheduler:v$version"],"layers":["$layer"],"config":{"Entrypoint":["/usr/local/bin/kube-scheduler"]}},
 {"names":["kube-proxy:v$version"],"layers":["$cache/debian","$layer"],"config":{"Entrypoint":["/usr/local/bin/kube-proxy"]}},
 {"names":["siderolabs/kubelet:v$version"],"layers":["$cache/debian","$layer"],"config":{"Entrypoint":["/usr/local/bin/kubelet"]}}]
J
}

is_on_conda_forge() { [[ $1 =~ ^1\.(33\.4|34\.[03])$ ]] && command -v micromamba > /dev/null; }

# Takes seconds, and its patches really differ. The binaries are large, so those of the control plane get their own layers. All need glibc.
install_kubernetes_images() {
  local version=$1 prefix=$cache/conda-$1 layer=$cache/layers/kubernetes-$1 name
  rm -rf "$prefix" "$layer"
  micromamba create --yes --prefix "$prefix" --override-channels --channel conda-forge kubernetes-{server,node,client}="$version"
  for name in kube-{apiserver,controller-manager,scheduler}; do
    install -D "$prefix/bin/$name" "$cache/layers/$name-$version/usr/local/bin/$name"
    image <<< "[{\"names\":[\"$name:v$version\"],\"layers\":[\"$cache/debian\",\"$cache/layers/$name-$version\"],\"config\":{\"Entrypoint\":[\"/usr/local/bin/$name\"]}}]"
  done
  ln -f "$cache/layers/kube-apiserver-$version/usr/local/bin/kube-apiserver" "$cache/bin/kubernetes-$version"
  install -D -t "$layer/usr/local/bin" "$prefix"/bin/{kube-proxy,kubectl} "$here/kubelet"
  install -D -t "$layer/usr/local/lib/kubernetes" "$prefix/bin/kubelet"
  rm -rf "$prefix"
  image <<J
[{"names":["kube-proxy:v$version"],"layers":["$cache/debian","$layer"],"config":{"Entrypoint":["/usr/local/bin/kube-proxy"]}},
 {"names":["siderolabs/kubelet:v$version"],"layers":["$cache/debian","$layer"],"config":{"Entrypoint":["/usr/local/bin/kubelet"]}}]
J
}

# build_broken_kubernetes VERSION REAL: images of VERSION, in which the kube-apiserver of REAL gets a flag that it does not know
build_broken_kubernetes() {
  local layer=$cache/layers/broken-apiserver name
  rm -rf "$layer"; mkdir -p "$layer"/usr/local/{bin,lib}; ln "$cache/bin/kubernetes-$2" "$layer/usr/local/lib/kube-apiserver"
  install -m 755 /dev/stdin "$layer/usr/local/bin/kube-apiserver" <<< $'#!/bin/sh\nexec /usr/local/lib/kube-apiserver "$@" --removed-flag'
  for name in kube-{apiserver,controller-manager,scheduler,proxy} siderolabs/kubelet; do
    image <<< "[{\"names\":[\"$name:v$1\"],\"layers\":[\"$cache/debian\",\"$layer\"],\"config\":{}}]"
  done
}

# build: builds everything for a cluster, with images of the versions in $talos, $kubernetes and $etcd
build() {
  local version program minor module etcds=("${etcd[@]}") modules=$here/modules done=$cache/done
  mkdir -p "$cache"/{bin,done,log}
  exec {lock}> "$cache/lock"
  flock -n "$lock" || { say "waiting for another build"; until flock -n "$lock"; do sleep 1; done; }
  step debian -- build_debian
  for program in containerd containerd-shim-runc-v2; do
    step $program "$modules"/containerd/go.{mod,sum} -- go_build "$modules/containerd" $program \
      github.com/containerd/containerd/v2/cmd/$program -ldflags "-s -w -X github.com/containerd/containerd/v2/version.Version=v2.2.2"
  done
  for program in pause discovery; do
    step $program "$modules"/talos/{go.mod,go.sum,$program/main.go} -- go_build "$modules/talos" $program ./$program -ldflags "-s -w"
  done
  step pause-image "$here/image.mjs" "$done/pause" -- build_pause_image
  for version in "${talos[@]}"; do
    minor=${version%.*} module=$project/scripts/tools/talosctl-${version%.*}.0
    [ "$minor" != 1.13 ] || module=$modules/talos
    step "talos-$minor" "$module"/go.{mod,sum} -- patch_talos "$minor" "$module"
    step "machined-$version" "$done/talos-$minor" -- build_machined "$version"
    step "root-$version" "$here/runc" "$done"/{debian,containerd,containerd-shim-runc-v2,"machined-$version"} -- build_root "$version"
    step "installer-$version" "$here/image.mjs" "$modules/talos/installer/main.go" -- build_installer "$version"
    etcds+=("$(talos_constant "$minor" DefaultEtcdVersion | tr -d v)")
  done
  # the last version, because the target's talosctl performs the upgrade
  step "talosctl-$version" "$modules"/talos/go.{mod,sum} -- build_talosctl "$version"
  for version in "${etcds[@]}"; do step "etcd-$version" "$here/image.mjs" "$modules"/etcd/* -- build_etcd "$version"; done
  for version in "${kubernetes[@]}"; do
    if is_on_conda_forge "$version"; then
      step "kubernetes-$version" "$here"/{image.mjs,kubelet} "$done/debian" -- install_kubernetes_images "$version"
      # A later build from source must make its images again.
      cp "$done/kubernetes-$version" "$done/images-$version"
      continue
    fi
    step "kubernetes-$version" "$modules"/kubernetes/* -- build_kubernetes "$version"
    step "images-$version" "$here"/{image.mjs,kubelet} "$done"/{debian,"kubernetes-$version"} -- build_kubernetes_images "$version"
  done
  step broken-kubernetes "$here/image.mjs" "$done"/{debian,"kubernetes-$version"} -- build_broken_kubernetes 1.35.2 "$version"
  exec {lock}>&-
}
