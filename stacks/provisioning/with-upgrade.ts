// Provisioning and upgrades in one program. To use it, make this file `main` in package.json.
import * as pulumi from "@pulumi/pulumi";
import * as talos from "@pulumiverse/talos";
import { stackSettings } from "pulumi-talos-upgrade";
import { ClusterUpgrade } from "pulumi-talos-upgrade/components";
import { bootstrap, clientConfiguration, controlPlaneNodes, endpoints, running } from "./cluster";

// Only a new cluster is waited for: an unhealthy one must still reach the upgrade, which may repair it.
const readyEndpoints = pulumi
  .all([running.isNew, bootstrap.id])
  .apply(([isNew]) =>
    isNew
      ? talos.cluster.getHealthOutput({ clientConfiguration, endpoints, controlPlaneNodes })
          .endpoints
      : pulumi.output(endpoints),
  );

const own = [
  "clusterName",
  "clusterEndpoint",
  "versionContract",
  "bootImage",
  "networkId",
  "installer",
  "machines",
  "patches",
];

new ClusterUpgrade(
  "cluster",
  { ...stackSettings({ own }), clientConfiguration, endpoints: readyEndpoints },
  // The configurations hold the versions from before the upgrade, so they must not be applied during it.
  { dependsOn: bootstrap },
);

export { talosconfig } from "./cluster";
