import { stringify } from "yaml";
import { fieldsOf } from "../../provider/model/fields";
import { yamlValue } from "../../provider/model/parse-yaml";

/** A valid talosconfig without its other contexts, whose keys would give access to other clusters. Secret. */
export function onlyContext(talosconfig: string, context: string): string {
  const fields = Object.entries(fieldsOf(contextsIn(talosconfig)[context]));
  // An empty `nodes:` is read as a string, which talosctl would reject in place of a list.
  const set = fields.filter(([, value]) => value !== "" && value !== "null" && value !== "~");
  const contexts = { [context]: Object.fromEntries(set) };
  return stringify({ context, contexts }, { lineWidth: 0 });
}

function contextsIn(talosconfig: string) {
  return fieldsOf(fieldsOf(yamlValue(talosconfig, { schema: "failsafe" }))["contexts"]);
}
