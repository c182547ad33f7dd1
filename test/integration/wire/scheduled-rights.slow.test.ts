import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  scheduleObjects,
  type ScheduleObjects,
} from "../../../components/backup-schedule/schedule-objects";
import {
  inClusterKubeconfig,
  parseKubeconfig,
} from "../../../provider/adapters/kubernetes/kubeconfig";
import { startSimulator, type Simulator } from "../../../simulator/start-simulator";
import { findEtcd, findKubeApiserver } from "../../../scripts/find-tools";
import type { Json } from "../contract/kubernetes-under-test";
import { rawRequests } from "../contract/kubernetes-under-test";
import { useRealS3 } from "../../unit/provider/backup/stores/real-bucket";
import { layOutPod, nightlyInto, runPod } from "./scheduled-pod";
import { wirePairs } from "./wire-cluster";

/** Logs each request and whether it was allowed (kubernetes.io/docs/tasks/debug/debug-cluster/audit). */
const auditPolicy = {
  apiVersion: "audit.k8s.io/v1",
  kind: "Policy",
  omitStages: ["RequestReceived"],
  rules: [{ level: "Metadata", userGroups: ["system:serviceaccounts"] }, { level: "None" }],
};

interface AuditEvent {
  readonly verb: string;
  readonly requestURI: string;
  readonly user: { readonly username: string };
  readonly objectRef?: {
    readonly resource: string;
    readonly apiGroup?: string;
    readonly name?: string;
  };
  readonly responseStatus: { readonly code: number };
}

describe("RBAC of a scheduled backup on a real kube-apiserver", function () {
  const pair = wirePairs["1.13"];
  const s3 = useRealS3();
  let dir: string;
  let simulator: Simulator;
  let send: ReturnType<typeof rawRequests>["send"];

  before(async () => {
    dir = await mkdtemp(join(tmpdir(), "rights-"));
    writeFileSync(join(dir, "policy.json"), JSON.stringify(auditPolicy));
    simulator = await startSimulator({
      directory: join(dir, "sandbox"),
      sim: { talosVersion: pair.talos, kubernetesVersion: pair.kubernetes.from },
      real: {
        etcd: await findEtcd(),
        kubeApiserver: await findKubeApiserver(),
        kubeApiserverFlags: [
          `--audit-policy-file=${join(dir, "policy.json")}`,
          `--audit-log-path=${join(dir, "audit")}`,
        ],
      },
    });
    ({ send } = rawRequests(simulator.kubeconfig));
  });

  after(async () => {
    await simulator.servers?.stop();
    simulator.stop();
    await rm(dir, { recursive: true, force: true });
  });

  for (const proof of ["checksum", "read"] as const) {
    it(`grants exactly the permissions that level ${proof} uses`, async () => {
      const setting = await s3.server().newBucket();
      const settings = { ...nightlyInto(setting, proof), namespace: `backup-${proof}` };
      const objects = scheduleObjects("nightly", settings);
      const kubeconfig = await declare(objects);
      const talosconfig = await simulator.signServiceAccount(
        objects.talosServiceAccount.spec.roles,
      );
      const config = layOutPod(join(dir, proof), objects, { talosconfig, kubeconfig });
      const { credentials } = s3.server();
      const { exitCode, stderr } = await runPod(config, { client: pair.client, credentials });
      assert.equal(exitCode, 0, stderr);

      const requests = requestsFrom(settings.namespace);
      assert.deepEqual(
        requests.filter(({ responseStatus }) => responseStatus.code === 403),
        [],
      );
      const used = new Set(
        requests.flatMap(({ verb, objectRef }) => permissionOf(verb, objectRef)),
      );
      assert.deepEqual([...used].toSorted(), [...new Set(permissionsOf(objects))].toSorted());
      await assertRefused(kubeconfig, proof);
    });
  }

  /** Creates the objects of a schedule that grant permissions, and the kubeconfig of its pod. */
  async function declare(objects: ScheduleObjects): Promise<string> {
    const { serviceAccount, clusterRole, clusterRoleBinding } = objects;
    const { namespace, name } = serviceAccount.metadata;
    const rbac = "/apis/rbac.authorization.k8s.io/v1";
    const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
    await create("/api/v1/namespaces", { metadata: { name: namespace } });
    await create(accounts, serviceAccount);
    await create(`${rbac}/clusterroles`, clusterRole);
    await create(`${rbac}/clusterrolebindings`, clusterRoleBinding);
    const { status } = await create(`${accounts}/${name}/token`, { spec: {} });
    const { hostname, port } = new URL(simulator.kubernetes);
    return inClusterKubeconfig({
      host: hostname,
      port,
      token: (status as { readonly token: string }).token,
      certificateAuthority: String(parseKubeconfig(simulator.kubeconfig).plain?.tls.ca),
    });
  }

  async function create(path: string, body: object): Promise<Json> {
    const response = await send({ method: "POST", path, body });
    assert.equal(response.code, 201, JSON.stringify(response.body));
    return response.body;
  }

  function requestsFrom(namespace: string): readonly AuditEvent[] {
    return readFileSync(join(dir, "audit"), "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as AuditEvent)
      .filter(({ user }) => user.username === `system:serviceaccount:${namespace}:nightly`);
  }
});

/** Permissions that no backup needs. Only level `read` may list Secrets, because it counts them. */
async function assertRefused(kubeconfig: string, proof: "checksum" | "read"): Promise<void> {
  const { send } = rawRequests(kubeconfig);
  const inSystem = "/api/v1/namespaces/kube-system";
  const refused = [
    ["GET", `${inSystem}/secrets/any`],
    ["GET", `${inSystem}/configmaps/any`],
    ["GET", `${inSystem}/pods/any`],
    ["DELETE", `${inSystem}/pods/any`],
    ["DELETE", "/api/v1/nodes/any"],
    ["POST", `${inSystem}/configmaps`],
    ["GET", "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"],
    ...(proof === "checksum" ? [["GET", "/api/v1/secrets"] as const] : []),
  ] as const;
  for (const [method, path] of refused) {
    const { code } = await send({ method, path });
    assert.equal(code, 403, `${method} ${path}`);
  }
}

/** Each permission of a role as `verb group/resource`, with the name if it covers a single object. */
function permissionsOf({ clusterRole }: ScheduleObjects): readonly string[] {
  return clusterRole.rules.flatMap((rule) =>
    rule.verbs.flatMap((verb) =>
      rule.resources.flatMap((resource) =>
        (("resourceNames" in rule ? rule.resourceNames : undefined) ?? [""]).flatMap((name) =>
          permissionOf(verb, { resource, apiGroup: rule.apiGroups[0] ?? "", name }),
        ),
      ),
    ),
  );
}

const givenByName: readonly string[] = ["configmaps", "leases", "namespaces"];

function permissionOf(verb: string, object: AuditEvent["objectRef"]): readonly string[] {
  if (object === undefined) return [];
  const { resource, apiGroup = "", name } = object;
  const one = verb === "get" && givenByName.includes(resource) ? ` ${name ?? ""}` : "";
  return [`${verb} ${apiGroup}/${resource}${one}`];
}
