import assert from "node:assert/strict";
import type { Fields } from "../../../../provider/model/fields";
import { withValueAt } from "../../../../provider/model/managed-fields";
import type { Hazard } from "../../../../provider/model/request";
import { decideEdits } from "../../../../provider/preflight/manifest-edits";
import { allowing } from "../../../support/request-builder";

interface Given {
  /** The fields of the container that the managers have written. */
  readonly edit: Fields;
  readonly managers?: readonly string[];
  readonly isServerSide?: boolean;
  readonly allow?: readonly Hazard[];
}

function objectWith(edit: Fields): Fields {
  const container = { name: "dns", image: "example.org/dns:1.2.0", args: ["a"], ...edit };
  return { spec: { containers: [{ name: "other" }, container] } };
}

function decide({ edit, managers = ["kubectl-edit"], isServerSide = true, allow = [] }: Given) {
  const owned = Object.fromEntries(Object.keys(edit).map((name) => [`f:${name}`, {}]));
  const fieldsV1 = { "f:spec": { "f:containers": { 'k:{"name":"dns"}': owned } } };
  const metadata = { managedFields: managers.map((manager) => ({ manager, fieldsV1 })) };
  const manifest = {
    apiVersion: "v1",
    kind: "Pod",
    namespace: "a",
    name: "dns",
    object: objectWith({}),
  };
  return decideEdits(
    [{ manifest, live: { ...objectWith(edit), metadata } }],
    { allow: allowing(...allow) },
    { isServerSide },
  )[0];
}

describe("decideEdits", () => {
  const args = { args: ["a", "b"] };
  const release = { ...args, image: "example.org/dns:1.3.0" };
  // prettier-ignore
  const rows: readonly (readonly [string, Given, string | undefined])[] = [
    ["a changed field", { edit: args }, "kept"],
    ["a field that an earlier run restored", { edit: args, managers: ["pulumi-talos-upgrade"] }, "kept"],
    ["the manifest's own value", { edit: { args: ["a"] } }, undefined],
    ["a value of an earlier talosctl", { edit: args, managers: ["talosctl-linux-amd64"] }, undefined],
    ["a release that talosctl has replaced", { edit: release, managers: ["Go-http-client"] }, undefined],
    ["a value that Talos owns too", { edit: args, managers: ["talos", "helm"] }, undefined],
    ["an added field that survives", { edit: { workingDir: "/a" } }, undefined],
    ["an added field before Talos 1.13", { edit: { workingDir: "/a" }, isServerSide: false }, "kept"],
    ["an added false", { edit: { tty: false }, isServerSide: false }, "kept"],
    ["an older image", { edit: { image: "example.org/dns:1.1.0" } }, undefined],
    ["a mirror's image", { edit: { image: "mirror.example.org/dns:1.2.0" } }, "image"],
    ["settings of another release", { edit: release, managers: ["helm"] }, "other-release"],
    ["those of a release that may be downgraded", { edit: release, managers: ["helm"], allow: ["downgrade-manifests"] }, undefined],
    ["those of a release from kubectl apply", { edit: release, managers: ["kubectl-client-side-apply"] }, "other-release"],
    ["an argument that was added for another image", { edit: release }, "kept"],
    ["arguments that lack those of the new image", { edit: { ...release, args: ["b"] } }, "other-release"],
    ["other arguments for the same image", { edit: { args: ["b"] } }, "kept"],
    ["a large value", { edit: { args: ["x".repeat(40_000)] } }, "size"],
  ];
  for (const [title, given, expected] of rows)
    it(`${title}: ${expected ?? "nothing to keep"}`, () => {
      const object = decide(given);
      assert.equal(object?.kind === "unsafe" ? object.reason : object?.kind, expected);
    });

  for (const [key, count, expected] of [
    ["example.org/role", 1, "kept"],
    ["example.org/role", 500, "kept,unsafe"],
    ["meta.helm.sh/release-name", 1, "kept"],
    ["meta.helm.sh/release-name", 500, ""],
    ["kubectl.kubernetes.io/last-applied-configuration", 1, ""],
  ] as const)
    it(`the annotation ${key} on ${count} objects: ${expected || "nothing to keep"}`, () => {
      const fieldsV1 = { "f:metadata": { "f:annotations": { [`f:${key}`]: {} } } };
      const live = {
        metadata: { annotations: { [key]: "a" }, managedFields: [{ manager: "helm", fieldsV1 }] },
      };
      const manifest = { apiVersion: "v1", kind: "Service", namespace: "a", object: {} };
      const pairs = Array.from({ length: count }, (_, index) => ({
        manifest: { ...manifest, name: `s-${index}` },
        live,
      }));
      const objects = decideEdits(pairs, { allow: [] }, { isServerSide: false });
      assert.equal([...new Set(objects.map(({ kind }) => kind))].join(), expected);
    });

  it("keeps what was added to an object without managed fields", () => {
    const object = { metadata: { name: "a" } };
    const manifest = {
      apiVersion: "v1",
      kind: "ServiceAccount",
      namespace: "a",
      name: "a",
      object,
    };
    const labels = { own: "a", "kubernetes.io/metadata.name": "a" };
    const live = { metadata: { name: "a", uid: "1", labels }, imagePullSecrets: [{ name: "b" }] };
    const [kept] = decideEdits([{ manifest, live }], { allow: [] }, { isServerSide: false });
    assert.deepEqual(
      kept?.edits.map(({ value }) => value),
      ["a", [{ name: "b" }]],
    );
  });

  it("returns edits that turn the manifest back into the live object", () => {
    const edit = { ...args, workingDir: "/a" };
    let object: unknown = objectWith({});
    for (const { path, value } of decide({ edit, isServerSide: false })?.edits ?? [])
      object = withValueAt(object, path, value);
    assert.deepEqual(object, objectWith(edit));
  });
});
