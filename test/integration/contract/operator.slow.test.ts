import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { parse, parseAllDocuments } from "yaml";
import { projectRoot } from "../../../scripts/project-root";
import { skipBecause } from "../../support/skip-because";
import { openAccess } from "./kubernetes-under-test";
import { startRealKubernetes } from "./real-kubernetes";

interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly spec?: object;
}

const examples = join(projectRoot(), "stacks", "operator");

const manifests = readdirSync(examples)
  .flatMap((file) => parseAllDocuments(readFileSync(join(examples, file), "utf8")))
  .map((document) => document.toJS() as Manifest);

describe("the examples for the Pulumi Kubernetes Operator on a real kube-apiserver", () => {
  let real: Awaited<ReturnType<typeof startRealKubernetes>> | undefined;
  let send: ReturnType<typeof openAccess>["send"];

  function create(body: Manifest) {
    const { apiVersion, kind, metadata } = body;
    const group = `${apiVersion === "v1" ? "/api" : "/apis"}/${apiVersion}`;
    const scope = metadata.namespace === undefined ? "" : `/namespaces/${metadata.namespace}`;
    const path = `${group}${scope}/${kind.toLowerCase()}s?fieldValidation=Strict`;
    return send({ method: "POST", path, body });
  }

  before(async function () {
    // deploy/crds of the operator's repository. The files may be gzipped.
    const crds = process.env["PULUMI_TALOS_UPGRADE_OPERATOR_CRDS"];
    if (!crds) skipBecause(this, "PULUMI_TALOS_UPGRADE_OPERATOR_CRDS names no directory of CRDs");
    const file = readdirSync(crds).find((name) => name.startsWith("pulumi.com_stacks.yaml"));
    const bytes = readFileSync(join(crds, file ?? assert.fail(`${crds} has no CRD for Stacks`)));
    real = await startRealKubernetes();
    ({ send } = openAccess(real.kubeconfig));
    const crd = parse(String(file?.endsWith(".gz") ? gunzipSync(bytes) : bytes)) as Manifest;
    assert.equal((await create(crd)).code, 201);
    while ((await send({ method: "GET", path: "/apis/pulumi.com/v1/stacks" })).code !== 200)
      await sleep(200);
  });

  after(() => real?.stop());

  it("accepts every object", async () => {
    const isNamespace = ({ kind }: Manifest): number => Number(kind === "Namespace");
    for (const manifest of manifests.toSorted((a, b) => isNamespace(b) - isNamespace(a))) {
      const { code, body } = await create(manifest);
      assert.equal(code, 201, JSON.stringify(body));
    }
  });

  it("would reject a misspelt field", async () => {
    const stack = manifests.find(({ kind }) => kind === "Stack") ?? assert.fail("no Stack");
    const podTemplate = { spec: { containers: [], terminationGracePeriod: 1 } };
    const spec = { ...stack.spec, workspaceTemplate: { spec: { podTemplate } } };
    const { body } = await create({ ...stack, spec });
    assert.match(String(body["message"]), /unknown field .*terminationGracePeriod"/);
  });
});
