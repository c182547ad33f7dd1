# Sourced by `up --cilium`: builds one image for Cilium's agent and operator, and renders its Helm chart.
# shellcheck shell=bash disable=SC2154 # here and cache come from `up`

cilium_source() { go mod download -json "github.com/cilium/cilium@v$1" | module_directory; }

build_cilium_programs() {
  local source layer=$cache/layers/cilium pair
  source=$(cilium_source "$1")
  rm -rf "$layer"; mkdir -p "$layer"/{usr/bin,opt/cni/bin,var/lib/cilium}
  for pair in daemon=usr/bin/cilium-agent operator=usr/bin/cilium-operator-generic cilium-dbg=usr/bin/cilium-dbg plugins/cilium-cni=opt/cni/bin/cilium-cni; do
    go_build "$source" "${pair##*/}" "./${pair%=*}" -tags ipam_provider_operator \
      -ldflags "-s -w -X 'github.com/cilium/cilium/pkg/version.ciliumVersion=$1 0000000 2026-01-01T00:00:00Z'"
    ln "$cache/bin/${pair##*/}" "$layer/${pair#*=}"
  done
  cp -r --no-preserve=mode "$source/bpf" "$layer/var/lib/cilium/"
  install -t "$layer" "$source"/{images/cilium/init-container.sh,plugins/cilium-cni/{install-plugin,cni-uninstall}.sh}
}

# The agent compiles its BPF programs at each start.
build_cilium_image() {
  debian_image clang:19 clang-19 libclang-cpp19 libclang-common-19-dev libllvm19 libz3-4 libxml2 libicu72 ipset libipset13
  ln -s clang-19 "$cache/layers/clang/usr/bin/clang"
  image <<< "[{\"names\":[\"cilium/cilium:local\"],\"layers\":[\"$cache/debian\",\"$cache/layers/clang\",\"$cache/layers/cilium\"],\"config\":{}}]"
}

render_cilium() {
  local manifest=$cache/cilium.yaml
  micromamba create --yes --prefix "$cache/helm" --override-channels --channel conda-forge kubernetes-helm
  "$cache/helm/bin/helm" template cilium "$(cilium_source "$1")/install/kubernetes/cilium" --namespace kube-system \
    --kube-version 1.34.0 --values "$here/cilium-values.yaml" > "$manifest"
  # The agent would change two settings of the host's kernel, one of them until the next boot. It works without them.
  checked_sed 's| path: /proc/sys/kernel| path: /opt|' -i "$manifest"
  # Mounts below a node's /sys do not propagate: see `runc`.
  checked_sed 's| path: /sys/fs/bpf| path: /run/bpffs|' -i "$manifest"
}

build_cilium() {
  local version=1.19.12
  step cilium-chart "$here/cilium-values.yaml" -- render_cilium $version
  step cilium-programs -- build_cilium_programs $version
  step cilium-image "$here/image.mjs" "$cache"/done/{debian,cilium-programs} -- build_cilium_image
}
