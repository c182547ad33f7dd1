# Sourced by `up`: builds images of CloudNativePG, PostgreSQL, CoreDNS, Prometheus and Alertmanager.
# shellcheck shell=bash disable=SC2154 # here and cache come from `up`

build_cloudnative_pg() {
  local module=$here/modules/applications operator=$cache/layers/cloudnative-pg source
  go_build "$module" cloudnative-pg github.com/cloudnative-pg/cloudnative-pg/cmd/manager -ldflags "-s -w"
  rm -rf "$operator"; mkdir -p "$operator/operator"
  ln "$cache/bin/cloudnative-pg" "$operator/operator/manager_amd64"; ln -s operator/manager_amd64 "$operator/manager"
  source=$(go list -m -f '{{.Dir}}' github.com/cloudnative-pg/cloudnative-pg)
  # With its own CPU limit, the operator fails its startup probe on a busy host.
  checked_sed '/limits:/,/requests:/ s/cpu: 100m/cpu: 500m/' "$source/releases/cnpg-1.30.2.yaml" > "$cache/cloudnative-pg.yaml"
  image <<J
[{"names":["cloudnative-pg/cloudnative-pg:1.30.2"],"layers":["$operator"],"config":{"Entrypoint":["/manager"],"WorkingDir":"/"}}]
J
}

build_coredns() {
  local layer=$cache/layers/coredns
  go_build "$here/modules/applications" coredns ./coredns -ldflags "-s -w"
  mkdir -p "$layer"; ln -f "$cache/bin/coredns" "$layer/coredns"
  image <<J
[{"names":["coredns:1.15.0"],"layers":["$layer"],"config":{"Entrypoint":["/coredns"]}}]
J
}

build_dns() { step coredns "$here"/modules/applications/{go.mod,go.sum,coredns/main.go} -- build_coredns; }

# debian_image NAME PACKAGE…: the nodes' Debian with a second layer of these packages
debian_image() {
  local name=$1 layer=$cache/layers/${1%:*} deb; shift
  rm -rf "$layer"; mkdir -p "$layer"/{debs,etc,usr/lib}; cd "$layer"
  # In the lower layer /lib is a link, which a directory would hide.
  ln -s usr/lib lib
  (cd debs && apt-get download "$@")
  for deb in debs/*; do dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink; done
  rm -rf debs usr/share/{doc,man,locale} usr/lib/postgresql/*/lib/{bitcode,llvmjit*}
  { cat "$cache/debian/etc/passwd"; echo postgres:x:26:26::/var/lib/postgresql:/bin/sh; } > etc/passwd
  image <<< "[{\"names\":[\"$name\"],\"layers\":[\"$cache/debian\",\"$layer\"],\"config\":{\"Env\":[\"PATH=/usr/lib/postgresql/15/bin:/usr/bin\"]}}]"
}

build_applications() {
  local module=$here/modules/applications
  build_dns
  step cloudnative-pg "$module"/go.{mod,sum} -- build_cloudnative_pg
  step postgresql "$cache/done/debian" -- debian_image postgresql:15 postgresql-15 postgresql-client-15 tzdata libpq5 libicu72 libxml2 libxslt1.1 \
    libldap-2.5-0 libsasl2-2 libgssapi-krb5-2 libkrb5-3 libk5crypto3 libkrb5support0 libkeyutils1 libreadline8
  step monitoring "$cache/done/debian" -- debian_image monitoring:debian prometheus prometheus-alertmanager
}
