import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import {
  type FailClosedWebhook,
  failOpenCommand,
  readFailClosedWebhooks,
  servesWebhook,
} from "../../../../provider/disruption/webhooks";
import type { Fields } from "../../../../provider/model/fields";
import type { KubernetesApi } from "../../../../provider/ports";
import { buildPlacedPod } from "../../../support/preflight-cluster";
import { rowsOf } from "../../../support/rows-of";

const anything = { apiGroups: ["*"], resources: ["*/*"], operations: ["*"] };
const servedBy = (service: object): Fields => ({ clientConfig: { service } });
const selector = { app: "policy" };

/** Reads a cluster with one webhook, which by default intercepts everything. The Lease is in `kube-system`. */
function read(
  settings: Fields = {},
  kind = "ValidatingWebhookConfiguration",
): Promise<readonly FailClosedWebhook[]> {
  const webhook = {
    name: "check.example.org",
    rules: [anything],
    ...servedBy({ namespace: "policy", name: "admission" }),
    ...settings,
  };
  const stored: Readonly<Record<string, Fields>> = {
    [`admissionregistration.k8s.io/v1 ${kind}`]: {
      metadata: { name: "rules" },
      webhooks: [webhook],
    },
    "v1 Service": { spec: { selector } },
    "v1 Service policy admission": { spec: { selector } },
    "v1 Service policy external": { spec: {} },
    "v1 Namespace policy": { metadata: { labels: { team: "security" } } },
  };
  const objects: KubernetesApi["objects"] = ({ apiVersion, kind, namespace, name }) => {
    const found = stored[[apiVersion, kind, namespace, name].filter(Boolean).join(" ")];
    return Promise.resolve(found && [found]);
  };
  return readFailClosedWebhooks({ objects }, "kube-system");
}

async function readOne(settings: Fields = {}, kind?: string): Promise<FailClosedWebhook> {
  const [webhook, ...others] = await read(settings, kind);
  assert.ok(webhook !== undefined && others.length === 0);
  return webhook;
}

async function intercepted(settings: Fields): Promise<readonly string[]> {
  return (await read(settings)).map(({ intercepts }) => intercepts.join(" "));
}

const only = (resource: string): Fields => ({ rules: [{ ...anything, resources: [resource] }] });
const inNamespace = (name: string): Fields => ({
  namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } },
});
const forLabels = (matchLabels: object): Fields => ({ objectSelector: { matchLabels } });

describe("the requests that a webhook's rule intercepts", () => {
  // API groups | resources | operations | scope | intercepted
  for (const [groups = "", resources = "", operations = "", scope, expected] of rowsOf(`
    *                   | */*           | *             | *          | nodes leases evictions pods
    *                   | *             | *             | *          | nodes leases pods
    *                   | pods/*        | *             | *          | evictions pods
    *                   | */eviction    | *             | *          | evictions
    *                   | pods/exec     | *             | *          |
    *                   | secrets,nodes | *             | *          | nodes
    apps,               | */*           | *             | *          | nodes evictions pods
    coordination.k8s.io | */*           | *             | *          | leases
    *                   | */*           | DELETE,CREATE | *          | evictions pods
    *                   | */*           | UPDATE        | *          | nodes leases
    *                   | */*           | *             | Cluster    | nodes
    *                   | */*           | *             | Namespaced | leases evictions pods
  `))
    it(`${groups} ${resources} ${operations} ${String(scope)}: ${expected || "none"}`, async () => {
      const rule = {
        apiGroups: groups.split(","),
        resources: resources.split(","),
        operations: operations.split(","),
        scope,
      };
      assert.deepEqual(await intercepted({ rules: [{}, rule] }), expected ? [expected] : []);
    });
});

describe("which webhooks can block a run", () => {
  const rows: readonly (readonly [string, Fields, readonly string[]])[] = [
    ["it fails closed", { ...only("nodes"), failurePolicy: "Fail" }, ["nodes"]],
    ["it fails open", { failurePolicy: "Ignore" }, []],
    ["it is called by URL", { clientConfig: { url: "https://example.org" } }, []],
    ["its Service does not exist", servedBy({ namespace: "policy", name: "gone" }), []],
    ["its Service selects no pods", servedBy({ namespace: "policy", name: "external" }), []],
    [
      "it selects the Lease's namespace",
      { ...only("leases"), ...inNamespace("kube-system") },
      ["leases"],
    ],
    ["it selects only other Leases", { ...only("leases"), ...inNamespace("shop") }, []],
    ["it selects another namespace", inNamespace("shop"), ["nodes evictions pods"]],
    ["it selects labels that the Lease lacks", forLabels(selector), ["nodes evictions pods"]],
  ];
  for (const [title, settings, expected] of rows)
    it(`${title}: ${expected.join() || "none"}`, async () => {
      assert.deepEqual(await intercepted(settings), expected);
    });
});

describe("a fail-closed webhook", () => {
  const rows: readonly (readonly [string, Fields, ownPod: boolean, node: boolean])[] = [
    ["without selectors", {}, true, true],
    ["for pods", only("pods"), true, false],
    ["for nodes", only("nodes"), false, true],
    ["for another namespace", inNamespace("shop"), false, true],
    [
      "for a label of its namespace",
      { namespaceSelector: { matchLabels: { team: "security" } } },
      true,
      true,
    ],
    ["for the object's labels", forLabels(selector), true, true],
    ["for other labels", forLabels({ app: "shop" }), false, false],
  ];
  for (const [title, settings, ownPod, node] of rows)
    it(`${title} is called for its own pod: ${ownPod}, and for a node: ${node}`, async () => {
      const { admitsOwnPod, admitsNode } = await readOne(settings);
      assert.deepEqual([admitsOwnPod(selector), admitsNode(selector)], [ownPod, node]);
    });

  it("is conditional if it has match conditions", async () => {
    assert.equal((await readOne()).isConditional, false);
    assert.equal((await readOne({ matchConditions: [{ name: "a" }] })).isConditional, true);
  });

  it("is served by the pods that its Service selects", async () => {
    const webhook = await readOne();
    const serves = (namespace: string, app: string): boolean =>
      servesWebhook(buildPlacedPod("a", { namespace, labels: { app } }), webhook);
    assert.deepEqual(
      [serves("policy", "policy"), serves("shop", "policy"), serves("policy", "shop")],
      [true, false, false],
    );
  });

  it("has a command that makes it fail open", async () => {
    assert.equal(
      render(failOpenCommand(await readOne({}, "MutatingWebhookConfiguration"))),
      `kubectl patch mutatingwebhookconfiguration rules -p '{"webhooks":[{"name":"check.example.org","failurePolicy":"Ignore"}]}'`,
    );
  });
});
