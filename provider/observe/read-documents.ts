import { type Fields, isFields } from "../model/fields";
import { memoize } from "../model/memoize";
import { PortError } from "../ports";
import { fromYaml, maxResponseLength, rejectCircular, yamlDocuments } from "../model/parse-yaml";

/** Parses the documents that are maps. Throws a PortError, which quotes none of the text, for invalid YAML. */
export type ReadDocuments = (configuration: string) => readonly Fields[];

/** A configuration has about twenty sections, and most are identical on all nodes. */
const maxCachedSections = 5_000;

/**
 * A parser for the machine configurations of one cluster. They are nearly identical, so it parses and caches each
 * section separately. The cache contains secrets, so release the parser with the connection.
 */
export function documentReader(): ReadDocuments {
  const parseSection = memoize(maxCachedSections, parseMap);
  return (configuration) =>
    readBySections(configuration, parseSection) ?? readAtOnce(configuration);
}

type ParseSection = (text: string) => Fields | undefined;

/** Undefined if the text cannot be split safely, or if a section is not valid on its own. */
function readBySections(text: string, parse: ParseSection): Fields[] | undefined {
  // Directives and document end markers affect the text that follows them.
  if (/^(?:%|\.\.\.)/m.test(text)) return undefined;
  const documents = text.split(/^---[ \t]*$/m).filter((document) => !isBlank(document));
  const read = documents.map((document) => readSections(document, parse));
  return read.every((document) => document !== undefined) ? read : undefined;
}

/** These sections make up most of a configuration, so they are split into their subsections. */
const largeSections = ["machine:", "cluster:"];

function readSections(document: string, parse: ParseSection): Fields | undefined {
  return merged(
    splitSections(document, "")?.map((section) => {
      const [heading = ""] = section.split("\n", 1);
      if (!largeSections.includes(heading.trimEnd())) return parse(section);
      return readLargeSection(heading, section.slice(heading.length + 1), parse) ?? parse(section);
    }),
  );
}

function readLargeSection(heading: string, body: string, parse: ParseSection): Fields | undefined {
  const indent = /^ *(?=[^\s#])/m.exec(body)?.[0] ?? "";
  if (indent === "") return undefined;
  const value = merged(splitSections(body, indent)?.map(parse));
  return value && { [heading.trimEnd().slice(0, -1)]: value };
}

/**
 * Splits before every line that starts a key at this indentation. Anything else in a block map is indented further, a
 * list or a comment (YAML 1.2.2, 8.2.2), so no value is split. Undefined if there is content before the first key.
 */
function splitSections(text: string, indent: string): string[] | undefined {
  const starts = [...text.matchAll(new RegExp(`^${indent}(?=[A-Za-z])`, "gm"))].map(
    ({ index }) => index,
  );
  const before = text.slice(0, starts[0]);
  return isBlank(before) ? starts.map((start, at) => text.slice(start, starts[at + 1])) : undefined;
}

/** Merges single-key maps. Undefined if one is invalid or a key is duplicated. */
function merged(maps: readonly (Fields | undefined)[] | undefined): Fields | undefined {
  if (maps === undefined || maps.length === 0) return undefined;
  const all: Record<string, unknown> = {};
  for (const map of maps) {
    const [[key, value] = [], ...others] = Object.entries(map ?? {});
    if (key === undefined || others.length > 0 || Object.hasOwn(all, key)) return undefined;
    all[key] = value;
  }
  return all;
}

function isBlank(text: string): boolean {
  return !/^[^\S\n]*[^\s#]/m.test(text);
}

function parseMap(text: string): Fields | undefined {
  const [value, ...others] = parseDocuments(text) ?? [];
  return others.length === 0 && isFields(value) ? value : undefined;
}

function readAtOnce(configuration: string): Fields[] {
  const documents = parseDocuments(configuration);
  if (documents !== undefined) return documents.filter(isFields);
  // The parser's own message would quote the text.
  throw new PortError({ kind: "other", message: "its machine configuration is not readable YAML" });
}

function parseDocuments(text: string): unknown[] | undefined {
  // The parser also throws for an alias without an anchor.
  const read = fromYaml(text, maxResponseLength, valuesOf);
  return read.kind === "value" ? read.value : undefined;
}

function valuesOf(text: string): unknown[] | undefined {
  const documents = yamlDocuments(text);
  if (documents.some(({ errors }) => errors.length > 0)) return undefined;
  return documents.map((document) => rejectCircular(document.toJS() as unknown));
}
