# Sourced by `up --backup-schedule`: builds Pulumi's Kubernetes plugin, and images of this project and of CoreDNS.
# shellcheck shell=bash disable=SC2154 # here, project, cache and talos come from `up`

# build_project_image TALOS: what the last stage of the Dockerfile contains, on the nodes' Debian and with the host's Node.js
build_project_image() {
  local base=$cache/layers/project-dependencies code=$cache/layers/project home=opt/pulumi-talos-upgrade
  rm -rf "$base" "$code"; mkdir -p "$base/usr/local/bin" "$base/$home" "$code/$home/dist"
  cp -L "$(command -v node)" "$base/usr/local/bin/node"; ln "$cache/bin/talosctl-$1" "$base/usr/local/bin/talosctl"
  cp "$project"/package{,-lock}.json "$base/$home/"
  (cd "$base/$home" && npm ci --omit=dev --omit=peer --ignore-scripts --no-audit --no-fund)
  cp -r "$project"/dist/{cli,provider} "$code/$home/dist/"
  image <<J
[{"names":["pulumi-talos-upgrade:test"],"layers":["$cache/debian","$base","$code"],"config":{"Env":["PATH=/usr/local/bin:/usr/bin"],
  "User":"1000:1000","WorkingDir":"/$home","Entrypoint":$(sed -n 's/^ENTRYPOINT //p' "$project/Dockerfile")}}]
J
}

build_backup_schedule() {
  local module=$here/modules/pulumi-kubernetes compiled
  mapfile -t compiled < <(find "$project"/dist/{cli,provider} -name '*.js' | sort)
  build_dns
  step pulumi-kubernetes "$module"/* -- go_build "$module" pulumi-resource-kubernetes . -ldflags "-s -w"
  step project-image "$cache/done/debian" "$project"/{Dockerfile,package-lock.json} "${compiled[@]}" -- build_project_image "${talos[-1]}"
}
