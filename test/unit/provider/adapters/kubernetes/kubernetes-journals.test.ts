import assert from "node:assert/strict";
import fc from "fast-check";
import {
  journalIn,
  kubernetesJournals,
  otherKeysIn,
  uidOf,
} from "../../../../../provider/adapters/kubernetes/kubernetes-journals";
import type { Journals } from "../../../../../provider/ports/leases";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  type ApiAnswer,
  type ApiRequest,
  type FakeApiServer,
  startApiServer,
  statusBody,
} from "./fake-api-server";

const key = { namespace: "kube-system", name: "upgrade-journal" };
const path = "/api/v1/namespaces/kube-system/configmaps/upgrade-journal";
const notFound: ApiAnswer = { status: 404, body: statusBody(404, "not found") };

describe("kubernetesJournals", () => {
  let server: FakeApiServer;
  let journals: Journals;
  let answers: (request: ApiRequest) => ApiAnswer;
  let asked: string[];
  before(async () => {
    server = await startApiServer((request) => {
      asked.push(`${request.method} ${request.path}`);
      return answers(request);
    });
    journals = kubernetesJournals(server.kubeconfig, { clock: systemClock });
  });
  beforeEach(() => {
    asked = [];
  });
  after(() => {
    server.stop();
  });
  const mapWith = (data: object): ApiAnswer => ({
    status: 200,
    body: { kind: "ConfigMap", metadata: { ...key, uid: "u" }, data },
  });

  it("removes exactly the ConfigMap that it has looked at", async () => {
    answers = () => mapWith({ "journal.json": "text" });
    await journals.remove(key);
    assert.deepEqual(asked, [`GET ${path}`, `DELETE ${path}`]);
    const { preconditions } = server.requests.at(-1)?.body as { preconditions: unknown };
    assert.deepEqual(preconditions, { uid: "u" });
  });

  it("takes only our part out of a ConfigMap that holds more", async () => {
    answers = () => mapWith({ "journal.json": "text", theirs: "kept" });
    await journals.remove(key);
    assert.deepEqual(asked, [`GET ${path}`, `PATCH ${path}`]);
    const { data } = server.requests.at(-1)?.body as { data: unknown };
    assert.deepEqual(data, { "journal.json": null });
  });

  it("removes nothing that is none of ours, and nothing that is gone", async () => {
    answers = () => mapWith({ theirs: "kept" });
    await journals.remove(key);
    answers = () => notFound;
    await journals.remove(key);
    assert.deepEqual(asked, [`GET ${path}`, `GET ${path}`]);
  });

  it("tells who may not", async () => {
    answers = ({ method }) =>
      method === "GET"
        ? mapWith({ "journal.json": "text" })
        : { status: 403, body: statusBody(403, "configmaps is forbidden") };
    await assert.rejects(journals.remove(key), {
      kind: "not-permitted",
      message: /delete ConfigMap kube-system\/upgrade-journal: .*forbidden/,
    });
  });
});

describe("the ConfigMap of a journal", () => {
  it("is read whatever a server answers", () => {
    fc.assert(
      fc.property(
        fc.record({ metadata: fc.anything(), data: fc.anything(), binaryData: fc.anything() }),
        (object) => {
          assert.ok(["string", "undefined"].includes(typeof journalIn(object)));
          assert.ok(["string", "undefined"].includes(typeof uidOf(object)));
          assert.ok(Array.isArray(otherKeysIn(object)));
        },
      ),
    );
  });
});
