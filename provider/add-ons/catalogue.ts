import type { AddOn } from "../model/add-on";
import type { Request } from "../model/request";
import actionsRunnerController from "./data/actions-runner-controller.json";
import alertmanager from "./data/alertmanager.json";
import argo from "./data/argo.json";
import certManager from "./data/cert-manager.json";
import cilium from "./data/cilium.json";
import cloudnativePg from "./data/cloudnative-pg.json";
import crunchyPostgres from "./data/crunchy-postgres.json";
import dragonfly from "./data/dragonfly.json";
import eck from "./data/eck.json";
import grafana from "./data/grafana.json";
import keda from "./data/keda.json";
import kubevirt from "./data/kubevirt.json";
import longhorn from "./data/longhorn.json";
import mariadb from "./data/mariadb.json";
import mayastor from "./data/mayastor.json";
import openbao from "./data/openbao.json";
import perconaMongodb from "./data/percona-mongodb.json";
import perconaMysql from "./data/percona-mysql.json";
import piraeus from "./data/piraeus.json";
import prometheus from "./data/prometheus.json";
import rabbitmq from "./data/rabbitmq.json";
import rancher from "./data/rancher.json";
import rook from "./data/rook.json";
import strimzi from "./data/strimzi.json";
import tailscale from "./data/tailscale.json";
import unreplicatedStorage from "./data/unreplicated-storage.json";
import vault from "./data/vault.json";
import velero from "./data/velero.json";
import volsync from "./data/volsync.json";
import zalandoPostgres from "./data/zalando-postgres.json";

/** Not validated here, so that no preview pays for it. A test checks each file against the schema. */
export const bundledAddOns = [
  actionsRunnerController,
  alertmanager,
  argo,
  certManager,
  cilium,
  cloudnativePg,
  crunchyPostgres,
  dragonfly,
  eck,
  grafana,
  keda,
  kubevirt,
  longhorn,
  mariadb,
  mayastor,
  openbao,
  perconaMongodb,
  perconaMysql,
  piraeus,
  prometheus,
  rabbitmq,
  rancher,
  rook,
  strimzi,
  tailscale,
  unreplicatedStorage,
  vault,
  velero,
  volsync,
  zalandoPostgres,
] as readonly AddOn[];

/** The user's add-ons, then the bundled ones. One of the user's replaces a bundled one of the same name. */
export function knownAddOns({ addOns }: Pick<Request, "addOns">): readonly AddOn[] {
  if (addOns === undefined) return bundledAddOns;
  const names = new Set(addOns.map(({ name }) => name));
  return [...addOns, ...bundledAddOns.filter(({ name }) => !names.has(name))];
}
