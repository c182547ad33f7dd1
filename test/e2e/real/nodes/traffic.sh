# Sourced by `up --traffic`: builds images of Flannel, CoreDNS, MetalLB, two web servers and BusyBox, and unpacks HAProxy.
# shellcheck shell=bash disable=SC2154 # here and cache come from `up`

build_traffic_images() {
  local module=$here/modules/traffic pair program layer
  for pair in go.universe.tf/metallb/controller=metallb/controller:v0.16.2 go.universe.tf/metallb/speaker=metallb/speaker:v0.16.2 ./web=web:1 ./front=front:1; do
    program=traffic-$(basename "${pair%=*}"); layer=$cache/layers/$program
    go_build "$module" "$program" "${pair%=*}" -ldflags "-s -w"
    mkdir -p "$layer/tmp"; ln -f "$cache/bin/$program" "$layer/main"
    image <<< "[{\"names\":[\"${pair#*=}\"],\"layers\":[\"$layer\"],\"config\":{\"Entrypoint\":[\"/main\"]}}]"
  done
  install -m 644 "$(go list -m -f '{{.Dir}}' go.universe.tf/metallb)/config/manifests/metallb-native.yaml" "$cache/metallb.yaml"
}

# build_add_on_images MINOR: one build each of CoreDNS and Flannel, with the tags that this Talos pulls
build_add_on_images() {
  local module=$here/modules/traffic dns=$cache/layers/traffic-coredns flannel=$cache/layers/flannel
  go_build "$module" traffic-coredns ./coredns -ldflags "-s -w"
  # Without the two backends that need Tencent's SDK and a C compiler.
  checked_sed 's,.*/backend/\(tencentvpc\|udp\)",,' "$(go mod download -json github.com/flannel-io/flannel | module_directory)/main.go" > "$cache/flanneld.go"
  go_build "$module" flanneld "$cache/flanneld.go" -ldflags "-s -w"
  install -D "$cache/bin/traffic-coredns" "$dns/coredns"
  install -D "$cache/bin/flanneld" "$flannel/opt/bin/flanneld"
  image <<J
[{"names":["coredns/coredns:$(talos_constant "$1" DefaultCoreDNSVersion)"],"layers":["$dns"],"config":{"Entrypoint":["/coredns"]}},
 {"names":["siderolabs/flannel:$(talos_constant "$1" FlannelVersion)"],"layers":["$cache/debian","$flannel"],"config":{}}]
J
}

# Debian's build, under the name in stacks/network-probe.yaml
build_busybox_image() {
  local layer=$cache/layers/busybox applet
  rm -rf "$layer"; mkdir -p "$layer"; cd "$layer"
  apt-get download busybox-static; dpkg -x ./*.deb .; rm ./*.deb
  for applet in $(bin/busybox --list); do [ -e "bin/$applet" ] || ln -s busybox "bin/$applet"; done
  image <<< "[{\"names\":[\"library/busybox:1.37\"],\"layers\":[\"$layer\"],\"config\":{}}]"
}

# HAProxy runs next to the nodes, with the libraries that a minimal Debian lacks.
unpack_haproxy() {
  local root=$cache/haproxy deb
  rm -rf "$root"; mkdir -p "$root"; cd "$root"
  apt-get download haproxy liblua5.3-0 libopentracing-c-wrapper0 libopentracing1
  for deb in *.deb; do dpkg -x "$deb" .; rm "$deb"; done
  printf '#!/bin/bash\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$root/usr/lib/$(uname -m)-linux-gnu" "$root/usr/sbin/haproxy" > run
  chmod +x run; ./run -v
}

build_traffic() {
  local version module=$here/modules/traffic
  step busybox "$here/image.mjs" -- build_busybox_image
  step haproxy -- unpack_haproxy
  step traffic-images "$here/image.mjs" "$module"/{go.mod,go.sum,{web,front}/main.go} -- build_traffic_images
  for version in "${talos[@]}"; do
    step "add-ons-${version%.*}" "$here/image.mjs" "$module"/{go.mod,go.sum,coredns/main.go} "$cache/done/debian" -- build_add_on_images "${version%.*}"
  done
}
