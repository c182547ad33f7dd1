import assert from "node:assert/strict";
import { dryRuns } from "../../../../../provider/adapters/kubernetes/dry-runs";
import type { KubernetesClient } from "../../../../../provider/adapters/kubernetes/kubernetes-client";
import type { DryRuns } from "../../../../../provider/ports/admission";
import { buildPodFacts } from "../../run/pods";

const pod = buildPodFacts({
  controller: { kind: "ReplicaSet", name: "web-h" },
  replicaSetUid: "set",
  labels: { "pod-template-hash": "h" },
});

function failingWith(code: number, message: string, paths: string[] = []): DryRuns {
  const query: KubernetesClient["query"] = ({ path }) => {
    paths.push(path);
    return Promise.reject(Object.assign(new Error(), { code, body: { message } }));
  };
  return dryRuns(() => Promise.resolve({ query } as KubernetesClient));
}

describe("dryRuns", () => {
  const forbidden = 'pods "web" is forbidden:';
  const webhook = 'admission webhook "policy.example.org"';
  // prettier-ignore
  const rows: readonly (readonly [code: number, message: string, creation: boolean, patch: boolean])[] = [
    [403, `${forbidden} violates PodSecurity "baseline:latest": hostPath volumes`, true, true],
    [400, `${webhook} denied the request: \n\nunsigned`, true, true],
    [422, `${forbidden} ValidatingAdmissionPolicy 'a' with binding 'b' denied request: no`, true, true],
    [403, `${forbidden} maximum cpu usage per Container is 1, but limit is 2`, true, true],
    [403, `${forbidden} failed quota: memory: must specify limits.memory for: main`, true, true],
    [422, 'Pod "web" is invalid: requests: must be less than or equal to memory limit', true, true],
    [403, `${forbidden} a reason of a future admission plugin`, true, true],
    [409, `${webhook} denied the request: reserved name`, true, true],
    [403, `${forbidden} status unknown for quota: memory`, false, true],
    [403, `${forbidden} unable to create new content in namespace a because it is being terminated`, false, true],
    [403, `${forbidden} exceeded quota: pods, requested: pods=1`, false, true],
    [403, `${webhook} denied the request: tenant quota exceeded`, false, true],
    [403, 'pods is forbidden: User "ci" cannot create resource "pods"', false, true],
    [403, "this proxy is read-only", false, true],
    [400, `${webhook} does not support dry run`, false, false],
    [500, 'Internal error occurred: failed calling webhook "a"', false, false],
    [500, `${webhook} denied the request: cache is not synced`, false, false],
    [409, 'pods "db-0" already exists', false, false],
    [404, 'pods "web" not found', false, false],
  ];
  for (const [code, message, creation, patch] of rows)
    it(`${code} ${JSON.stringify(message)} denies a pod: ${creation}, a patch: ${patch}`, async () => {
      const paths: string[] = [];
      const api = failingWith(code, message, paths);
      assert.equal((await api.dryRunCreation({})).kind === "denied", creation);
      assert.equal((await api.dryRunDetachment(pod)) !== undefined, patch);
      assert.deepEqual(
        paths.map((path) => path.split("?")[1]),
        ["dryRun=All", "dryRun=All"],
      );
    });

  it("falls back to its own user, and does not repeat a refused impersonation", async () => {
    const users: (string | undefined)[] = [];
    const message = 'serviceaccounts "a" is forbidden: User "ci" cannot impersonate resource';
    const refusal = Object.assign(new Error(), { code: 403, body: { message } });
    const query: KubernetesClient["query"] = ({ user }) => {
      users.push(user);
      return user === undefined ? Promise.resolve({}) : Promise.reject(refusal);
    };
    const api = dryRuns(() => Promise.resolve({ query } as KubernetesClient));
    const owned = { metadata: { ownerReferences: [{ kind: "ReplicaSet" }] } };
    await api.dryRunCreation(owned);
    assert.deepEqual(await api.dryRunCreation(owned), { kind: "admitted", requester: "user" });
    assert.deepEqual(users, [
      "system:serviceaccount:kube-system:replicaset-controller",
      undefined,
      undefined,
    ]);
  });

  it("does not quote the diff of a pod's spec", async () => {
    const message =
      'Pod "web" is invalid: pod updates may not change fields other than x\n- "Value": "swordfish"';
    const denial = await failingWith(422, message).dryRunDetachment(pod);
    assert.ok(denial !== undefined && !denial.includes("swordfish"), denial);
  });

  it("throws if the API server is unreachable", async () => {
    await assert.rejects(failingWith(504, "timeout").dryRunCreation({}), { kind: "unreachable" });
  });
});
