import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import { openScreen } from "../../../../provider/errors/screen";
import { previewApplications } from "../../../../provider/add-ons/preview-applications";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import type { Fields } from "../../../../provider/model/fields";
import type { Plan } from "../../../../provider/model/plan";
import type { Request } from "../../../../provider/model/request";
import { type ObjectSelection, PortError } from "../../../../provider/ports";
import { withConfigCommands, withSettings } from "../../../simulation/runner/config-commands";
import { pastedSettings } from "../../../support/paste";
import { buildRequest } from "../../../support/request-builder";
import { inputContext, minimalInputs } from "../inputs/minimal-inputs";
import type { PodFacts } from "../../../../provider/workloads/pod";

const changes = [{ kind: "upgrade-worker", node: "w-0", image: "" }] as unknown as Plan["changes"];

/** One pod on each of `count` nodes, from w-0 on. */
function podsOf(labels: Record<string, string>, count = 3, kind = "StatefulSet"): PodFacts[] {
  return Array.from({ length: count }, (_, index) => {
    const pod = { namespace: "apps", name: `a-${index}`, node: `w-${index}`, phase: "Running" };
    return { ...pod, labels, controller: { kind, name: "a" } } as unknown as PodFacts;
  });
}

async function preview(
  pods: readonly PodFacts[],
  resource?: Fields | PortError,
  request: Partial<Request> = {},
  plan: Partial<Parameters<typeof previewApplications>[0]> = {},
) {
  const listed: string[] = [];
  const objects = ({ kind }: ObjectSelection) => {
    listed.push(kind);
    if (resource instanceof PortError) return Promise.reject(resource);
    return Promise.resolve(
      resource && [{ metadata: { namespace: "apps", name: "a" }, ...resource }],
    );
  };
  const findings = await previewApplications({
    plan: { changes },
    request: buildRequest(request),
    kubernetes: { objects },
    pods: () => Promise.resolve(pods),
    ...plan,
  });
  return { findings, listed, codes: findings.map(({ code, severity }) => `${severity} ${code}`) };
}

const dragonfly = {
  app: "a",
  "app.kubernetes.io/name": "dragonfly",
  "app.kubernetes.io/part-of": "dragonfly",
};
const search = podsOf({ "elasticsearch.k8s.elastic.co/cluster-name": "a" });
const kafka = podsOf({ "strimzi.io/kind": "Kafka", "strimzi.io/cluster": "a" }, 3, "StrimziPodSet");
const vault = podsOf({ "app.kubernetes.io/name": "vault", component: "server" });
const forbidden = new PortError({ kind: "not-permitted", message: "forbidden" });

describe("previewApplications", () => {
  for (const [title, pods, resource, expected] of [
    [
      "Dragonfly without its gate",
      podsOf(dragonfly),
      { spec: {} },
      ["blocker application-unchecked"],
    ],
    [
      "Dragonfly with its gate",
      podsOf(dragonfly),
      { spec: { enableReplicationReadinessGate: true } },
      [],
    ],
    ["a single Dragonfly pod", podsOf(dragonfly, 1), { spec: {} }, []],
    ["a green Elasticsearch", search, { status: { health: "green", phase: "Ready" } }, []],
    [
      "a yellow Elasticsearch",
      search,
      { status: { health: "yellow" } },
      ["warning application-not-safe"],
    ],
    [
      "a yellow Elasticsearch on other nodes",
      search.slice(1),
      { status: { health: "yellow" } },
      [],
    ],
    ["an Elasticsearch that cannot be read", search, forbidden, ["warning application-unchecked"]],
    ["Vault", vault, undefined, ["note application-needs-action"]],
    [
      "a running backup",
      podsOf({ component: "velero" }),
      { status: { phase: "InProgress" } },
      ["note application-busy", "note application-busy"],
    ],
  ] as const)
    it(`reports ${expected[0] ?? "nothing"} for ${title}`, async () => {
      assert.deepEqual((await preview(pods, resource)).codes, expected);
    });

  it("lists each kind once, and none for add-ons that are not installed", async () => {
    assert.deepEqual((await preview([...search, ...podsOf({ app: "web" })], {})).listed, [
      "Elasticsearch",
    ]);
  });

  for (const argument of ["healthChecks", "pauseSeconds"])
    it(`prints a command for ${argument} that turns the blocker into a note`, async () => {
      const [warning] = (await preview(kafka)).findings;
      assert.equal(warning?.severity, "blocker");
      const advice =
        render(warning.remedy)
          .split(" Or ")
          .find((part) => part.includes(argument)) ?? "";
      const parsed = parseRequest(withConfigCommands(minimalInputs, advice), inputContext);
      assert.ok(parsed.kind === "request", JSON.stringify(parsed));
      assert.deepEqual((await preview(kafka, undefined, parsed.request)).codes, [
        "note application-unchecked",
      ]);
    });

  for (const [title, plan, severity] of [
    ["a way out", { isWayOut: true }, "warning"],
    ["a drain for a kubelet", { plan: { changes: [] }, drained: ["w-0"] }, "blocker"],
  ] as const)
    it(`reports a ${severity} for unchecked replicas in ${title}`, async () => {
      assert.deepEqual((await preview(kafka, undefined, {}, plan)).codes, [
        `${severity} application-unchecked`,
      ]);
    });

  const ownQuery = {
    prometheus: { url: "http://prometheus.invalid", query: "lag > 0", expect: "empty" },
  };
  for (const [title, check, codes] of [
    ["query", ownQuery, ["note application-unchecked"]],
    ["command", { command: ["true"] }, []],
  ] as const)
    it(`blocks despite a ${title} of the user, until the printed entry declares it`, async () => {
      const previewWith = (inputs: Fields) => {
        const parsed = parseRequest(inputs, inputContext);
        assert.ok(parsed.kind === "request", JSON.stringify(parsed));
        return preview(kafka, undefined, parsed.request);
      };
      const inputs = { ...minimalInputs, healthChecks: [check] };
      const [blocker] = (await previewWith(inputs)).findings;
      assert.equal(blocker?.severity, "blocker");
      const pasted = pastedSettings(openScreen(undefined)(blocker.remedy));
      const entry = [...pasted].filter(([path]) => path.startsWith("addOns"));
      assert.deepEqual((await previewWith(withSettings(inputs, entry))).codes, codes);
    });
});
