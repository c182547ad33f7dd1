/** The API groups of storage systems, databases and backup tools. Each includes its subdomains. */
const groups = [
  ...["rook.io", "ceph.io", "longhorn.io", "piraeus.io", "linbit.com", "openebs.io", "topolvm.io"],
  ...["min.io", "seaweedfs.com", "storage.k8s.io"],
  ...["cnpg.io", "crunchydata.com", "zalan.do", "stackgres.io", "mariadb.com", "percona.com"],
  ...["mysql.oracle.com", "moco.cybozu.com", "planetscale.com", "mongodb.com", "kubedb.com"],
  ...["cockroachlabs.com", "pingcap.com", "scylladb.com", "datastax.com", "k8ssandra.io"],
  ...["altinity.com", "dragonflydb.io", "opstreelabs.in", "spotahome.com", "redislabs.com"],
  ...["elasticsearch.k8s.elastic.co", "opster.io", "strimzi.io", "rabbitmq.com"],
  ...["backube", "velero.io", "k8up.io", "kasten.io", "stash.appscode.com", "kubestash.com"],
];

const kinds = /^(?:Cron)?Job$|Backup|Restore|Snapshot|Volume|Database/;

/**
 * Whether a health check on such objects only guards by default. They are busy or degraded after any reboot, or on a
 * schedule, which says nothing about a release.
 */
export function guardsByDefault(apiVersion = "", kind = ""): boolean {
  const [group = ""] = apiVersion.split("/");
  return kinds.test(kind) || groups.some((known) => `.${group}`.endsWith(`.${known}`));
}
