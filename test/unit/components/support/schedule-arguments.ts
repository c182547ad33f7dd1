import type { EtcdBackupScheduleArgs } from "../../../../components";

/** An age public key whose identity is unknown. */
export const recipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

/** Only the required arguments. */
export const minimalArguments: EtcdBackupScheduleArgs = {
  schedule: "0 3 * * *",
  image: "registry.example.org/pulumi-talos-upgrade:1.0.0",
  stores: [{ bucket: "backups" }],
  recipients: [recipient],
};

/** A schedule with every argument. */
export const allArguments: EtcdBackupScheduleArgs = {
  schedule: "*/30 * * * mon-fri",
  timeZone: "Europe/Berlin",
  image: `registry.example.org/pulumi-talos-upgrade@sha256:${"a".repeat(64)}`,
  clusterName: "production",
  namespace: "backups",
  createNamespace: false,
  stores: [
    { bucket: "one", prefix: "prod", region: "eu-central-1", serverSideEncryption: "s3" },
    { bucket: "two", endpoint: "https://s3.example.org", pathStyle: true },
  ],
  storesRequired: 1,
  credentialsSecret: "bucket-access",
  serviceAccountAnnotations: { "eks.amazonaws.com/role-arn": "arn:aws:iam::1:role/backup" },
  recipients: [recipient],
  retention: { newest: 10, days: 90, perVersionPair: true },
  lease: { name: "upgrades", namespace: "operations" },
  proof: "read",
  workingSpace: "20Gi",
  workingStorageClass: "fast",
  tolerateControlPlane: true,
  deadlineSeconds: 1800,
};
