import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { scheduleObjects } from "../../../components/backup-schedule/schedule-objects";
import { readScheduleSettings } from "../../../components/backup-schedule/schedule-settings";
import { allArguments, minimalArguments } from "../../unit/components/support/schedule-arguments";
import { openAccess } from "./kubernetes-under-test";
import { startRealKubernetes } from "./real-kubernetes";

describe("the objects of a backup schedule on a real kube-apiserver", function () {
  let real: Awaited<ReturnType<typeof startRealKubernetes>>;
  let send: ReturnType<typeof openAccess>["send"];

  before(async () => {
    real = await startRealKubernetes();
    ({ send } = openAccess(real.kubeconfig));
    const crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    await create(crds, talosServiceAccounts);
    // Pulumi creates the namespace first. A dry run of namespaced objects needs it too.
    for (const name of ["etcd-backup", "backups"]) {
      const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
      await create("/api/v1/namespaces", { metadata: { name, labels } });
    }
    await served("/apis/talos.dev/v1alpha1/namespaces/backups/serviceaccounts");
  });

  after(() => real.stop());

  async function create(path: string, body: object): Promise<void> {
    const response = await send({ method: "POST", path, body });
    assert.equal(response.code, 201, JSON.stringify(response.body));
  }

  async function served(path: string): Promise<void> {
    for (let tries = 0; tries < 1_000; tries++) {
      if ((await send({ method: "GET", path })).code === 200) return;
      await sleep(200);
    }
    assert.fail(`${path} is not served`);
  }

  const dryRun = "?dryRun=All&fieldValidation=Strict";

  for (const [which, args] of [
    ["minimal", minimalArguments],
    ["all", allArguments],
  ] as const) {
    const settings = readScheduleSettings("nightly", args);
    const objects = scheduleObjects("nightly", settings);

    it(`accepts every object for ${which} arguments`, async () => {
      const inside = (group: string) => `${group}/namespaces/${settings.namespace}`;
      const rbac = "/apis/rbac.authorization.k8s.io/v1";
      const requests = [
        [`${inside("/apis/talos.dev/v1alpha1")}/serviceaccounts`, objects.talosServiceAccount],
        [`${inside("/api/v1")}/serviceaccounts`, objects.serviceAccount],
        [`${inside("/api/v1")}/configmaps`, objects.configMap],
        [`${rbac}/clusterroles`, objects.clusterRole],
        [`${rbac}/clusterrolebindings`, objects.clusterRoleBinding],
        [`${inside("/apis/batch/v1")}/cronjobs`, objects.cronJob],
      ] as const;
      for (const [path, object] of requests) await create(`${path}${dryRun}`, object);
    });

    it(`admits the pod for ${which} arguments to a restricted namespace, but not with privilege escalation`, async () => {
      const { metadata, spec } = objects.cronJob.spec.jobTemplate.spec.template;
      const pod = { metadata: { ...metadata, name: "nightly" }, spec };
      const path = `/api/v1/namespaces/${settings.namespace}/pods${dryRun}`;
      await create(path, pod);
      const containers = spec.containers.map(({ securityContext, ...container }) => ({
        ...container,
        securityContext: { ...securityContext, allowPrivilegeEscalation: true },
      }));
      const body = { ...pod, spec: { ...spec, containers } };
      const refused = await send({ method: "POST", path, body });
      assert.equal(refused.code, 403);
      assert.match(JSON.stringify(refused.body), /PodSecurity/);
    });
  }

  it("accepts the namespace that the schedule creates", async () => {
    const { namespace } = scheduleObjects(
      "nightly",
      readScheduleSettings("nightly", { ...minimalArguments, namespace: "made" }),
    );
    assert.ok(namespace);
    await create(`/api/v1/namespaces${dryRun}`, namespace);
  });
});

// The CRD that Talos installs in its clusters (Talos v1.13.0, talos-service-account-crd.yaml).
const talosServiceAccounts = {
  metadata: { name: "serviceaccounts.talos.dev" },
  spec: {
    group: "talos.dev",
    scope: "Namespaced",
    names: { kind: "ServiceAccount", plural: "serviceaccounts", singular: "serviceaccount" },
    versions: [
      {
        name: "v1alpha1",
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: {
            type: "object",
            properties: {
              spec: {
                type: "object",
                properties: { roles: { type: "array", items: { type: "string" } } },
              },
            },
          },
        },
      },
    ],
  },
};
