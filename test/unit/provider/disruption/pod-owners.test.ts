import assert from "node:assert/strict";
import { readPodOwners } from "../../../../provider/disruption/pod-owners";
import type { ResourceRule } from "../../../../provider/model/add-on";
import type { Fields } from "../../../../provider/model/fields";
import { type ObjectSelection, PortError } from "../../../../provider/ports";
import { buildPodFacts } from "../run/pods";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { readsFrom } from "../../../support/pods";

const apiVersion = "example.org/v1";
const controller = { kind: "Step", name: "build", apiVersion };
const service = buildPodFacts({ controller });
const work: PodFacts = { ...service, runsToCompletion: true };
const objects: Readonly<Record<string, Fields>> = {
  Step: {
    metadata: {
      name: "build",
      ownerReferences: [{ apiVersion, kind: "Pipeline", name: "main", controller: true }],
    },
    status: { yes: true, no: false },
  },
  Pipeline: { metadata: { name: "main" }, status: { paused: true } },
};

async function read(pod: PodFacts, rule: Partial<ResourceRule> = {}, error?: Error) {
  const kinds: string[] = [];
  const list = ({ kind }: ObjectSelection) => {
    kinds.push(kind);
    return error ? Promise.reject(error) : Promise.resolve([objects[kind] ?? {}]);
  };
  const resources = [
    { apiVersions: [apiVersion], kind: "Unrelated" },
    { apiVersions: [apiVersion], kind: "Step", ...rule },
  ];
  const addOns = [{ name: "own", pods: [{ ownerKind: "Step" }], resources }];
  const owners = await readPodOwners(readsFrom(list), { addOns }, [pod, { ...pod, uid: "second" }]);
  return { owners: owners.get(pod.uid), kinds, size: owners.size };
}

describe("readPodOwners", () => {
  // prettier-ignore
  const cases: readonly (readonly [string, PodFacts, Partial<ResourceRule>, boolean, string?])[] = [
    ["no expression", work, {}, false],
    ["idle", work, { idle: "status.yes" }, true],
    ["not idle", work, { idle: "status.no" }, false],
    ["idle cannot be evaluated", work, { idle: "status.missing" }, false],
    ["an idle top owner", work, { kind: "Pipeline", idle: "status.paused" }, true],
    ["busy", work, { busy: "status.yes" }, false],
    ["not busy, with a comment", work, { busy: "status.no // no job" }, true],
    ["busy cannot be evaluated", work, { busy: "status.missing" }, false],
    ["neither idle nor busy", work, { idle: "status.no", busy: "status.no" }, false],
    ["stops", service, { stopsOnEviction: "status.yes" }, false, "stops"],
    ["does not stop", service, { stopsOnEviction: "status.no" }, false, "moves"],
    ["stopsOnEviction cannot be evaluated", service, { stopsOnEviction: "status.missing" }, false],
    ["refuses", service, { refusesEviction: "status.yes" }, false, "refused"],
    ["refuses and does not stop", service, { refusesEviction: "status.yes", stopsOnEviction: "status.no" }, false, "refused"],
  ];
  for (const [title, pod, rule, isIdle, eviction] of cases)
    it(`evaluates the owners, with one request per kind: ${title}`, async () => {
      assert.deepEqual(await read(pod, rule), {
        owners: { top: "Pipeline default/main", isIdle, eviction },
        kinds: ["Step", "Pipeline"],
        size: 2,
      });
    });

  for (const [title, pod] of Object.entries<PodFacts>({
    "a pod that keeps running": service,
    "a pod without an add-on": buildPodFacts(),
    "a finished pod": { ...work, phase: "Succeeded" },
    "a bare pod": { ...work, controller: undefined },
    "a pod of a pod": { ...work, controller: { kind: "Pod", name: "driver" } },
  }))
    it(`reads nothing for ${title}`, async () => {
      assert.deepEqual(await read(pod), { owners: undefined, kinds: [], size: 0 });
    });

  for (const kind of ["not-permitted", "other"] as const)
    it(`omits a pod whose owner cannot be listed: ${kind}`, async () => {
      assert.equal((await read(work, {}, new PortError({ kind, message: "no" }))).size, 0);
    });

  it("hides neither an unreachable API server nor a bug", async () => {
    for (const error of [
      new PortError({ kind: "unreachable", message: "no" }),
      new TypeError("bug"),
    ])
      await assert.rejects(read(work, {}, error), error);
  });
});
