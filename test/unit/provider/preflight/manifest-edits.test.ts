import assert from "node:assert/strict";
import type { Fields } from "../../../../provider/model/fields";
import { withValueAt } from "../../../../provider/model/managed-fields";
import type { Hazard } from "../../../../provider/model/request";
import { decideEdits } from "../../../../provider/preflight/manifest-edits";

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
    { allow },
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
    ["a value that Talos owns too", { edit: args, managers: ["talos", "helm"] }, undefined],
    ["an added field that survives", { edit: { workingDir: "/a" } }, undefined],
    ["an added field before talosctl 1.13", { edit: { workingDir: "/a" }, isServerSide: false }, "kept"],
    ["an older image", { edit: { image: "example.org/dns:1.1.0" } }, undefined],
    ["a mirror's image", { edit: { image: "mirror.example.org/dns:1.2.0" } }, "image"],
    ["settings of another release", { edit: release, managers: ["helm"] }, "other-release"],
    ["those of a release that may be downgraded", { edit: release, managers: ["helm"], allow: ["downgrade-manifests"] }, undefined],
    ["a large value", { edit: { args: ["x".repeat(40_000)] } }, "size"],
  ];
  for (const [title, given, expected] of rows)
    it(`${title}: ${expected ?? "nothing to keep"}`, () => {
      const object = decide(given);
      assert.equal(object?.kind === "unsafe" ? object.reason : object?.kind, expected);
    });

  it("returns edits that turn the manifest back into the live object", () => {
    const edit = { ...args, workingDir: "/a" };
    let object: unknown = objectWith({});
    for (const { path, value } of decide({ edit, isServerSide: false })?.edits ?? [])
      object = withValueAt(object, path, value);
    assert.deepEqual(object, objectWith(edit));
  });
});
