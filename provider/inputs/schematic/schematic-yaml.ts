import { isAlias, isScalar, Scalar, visit, type Document, type Node } from "yaml";
import { fromYaml, maxFileLength, unreadableYaml, yamlDocuments } from "../../model/parse-yaml";
import { resolvePlainScalar } from "./go-yaml";

/** A number, boolean or date without quotes. Go reads it by the type of its field: as text, `1.50` stays `1.50`. */
export class Unquoted {
  constructor(readonly text: string) {}
}

type SchematicYaml = { readonly value: unknown } | { readonly problem: string };

/** Parses the text of a schematic into strings, nulls, `Unquoted` values, arrays and objects. */
export function readSchematicYaml(text: string): SchematicYaml {
  if (/[^\P{Cc}\t\r\n]|\r(?!\n)/u.test(text)) return { problem: "contains a control character" };
  const read = fromYaml(text, maxFileLength, (yaml) => yamlDocuments(yaml, { schema: "failsafe" }));
  if (read.kind === "problem") return read;
  const [document, second] = read.value;
  const [error] = read.value.flatMap(({ errors }) => errors);
  if (error !== undefined) return { problem: unreadableYaml(text, error) };
  if (document?.contents == null) return { problem: "is empty" };
  if (second !== undefined) return { problem: "contains more than one YAML document" };
  const [problem] = resolveScalars(document);
  return problem === undefined ? { value: document.toJS() } : { problem };
}

/** Gives the plain scalars their values, and returns what cannot be encoded as the factory would. */
function resolveScalars(document: Document): readonly string[] {
  const problems: string[] = [];
  visit(document, {
    Node(position, node) {
      if (isAlias(node))
        problems.push("uses an anchor or alias (&name, *name): write the value out");
      else if (node.tag !== undefined && node.tag !== "tag:yaml.org,2002:str")
        problems.push("uses a YAML tag (!name): remove it");
      else if (position === "key" && typeof valueOf(node) !== "string")
        problems.push("has a key that must be quoted");
      else if (isScalar(node)) node.value = valueOf(node);
    },
  });
  return problems;
}

function valueOf(node: Node): unknown {
  if (!isScalar<string>(node)) return undefined;
  if (node.type !== Scalar.PLAIN || node.tag !== undefined) return node.value;
  const { kind } = resolvePlainScalar(node.value);
  if (kind === "null") return null;
  return kind === "text" ? node.value : new Unquoted(node.value);
}
