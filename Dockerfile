# The image that EtcdBackupSchedule runs (docs/backups.md, "Back up on a schedule"): this package, and the talosctl of one release.
#
#     docker build --build-arg TALOSCTL_VERSION=1.13.0 --tag registry.example.org/pulumi-talos-upgrade:0.12.0 .

ARG NODE_IMAGE=node:26-slim
ARG TALOSCTL_VERSION=1.13.0

FROM ghcr.io/siderolabs/talosctl:v${TALOSCTL_VERSION} AS talosctl

FROM ${NODE_IMAGE} AS build
WORKDIR /build
COPY . .
RUN npm run build

FROM ${NODE_IMAGE}
WORKDIR /opt/pulumi-talos-upgrade
COPY --from=talosctl /talosctl /usr/local/bin/talosctl
COPY package.json package-lock.json ./
RUN npm ci --omit=dev --omit=peer --ignore-scripts --no-audit --no-fund && npm cache clean --force
COPY --from=build /build/dist/cli ./dist/cli
COPY --from=build /build/dist/provider ./dist/provider
# The image's user `node`, by UID: Kubernetes can verify runAsNonRoot only for a numeric user.
USER 1000:1000
ENTRYPOINT ["node", "/opt/pulumi-talos-upgrade/dist/cli/pulumi-talos-upgrade.js", "backup"]
