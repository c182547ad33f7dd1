import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import ts from "typescript";
import { allCommands } from "../../../cli/all-commands";
import schema from "../../../plugin/schema.json";
import { bundledAddOns } from "../../../provider/add-ons/catalogue";
import { catalogue } from "../../../provider/errors/catalogue";
import { steps } from "../../../provider/run/steps";
import { projectRoot } from "../../../scripts/project-root";
import { expandType } from "./expand-type";

interface PackageJson {
  readonly exports: Readonly<Record<string, string | { readonly types: string }>>;
  readonly bin: Readonly<Record<string, string>>;
  readonly scripts: Readonly<Record<string, string>>;
}

/** The file that declares the flags of each npm script. */
const scriptFiles = [
  ["accept", "test/e2e/accept/accept.ts"],
  ["bench", "test/bench/bench.ts"],
  ["demo", "scripts/demo/scenario.ts"],
  ["sandbox", "simulator/control/simulator-arguments.ts"],
  ["simulate", "test/simulation/cli.ts"],
] as const;

const absolute = (path: string): string => join(projectRoot(), path);
const readText = (path: string): string => readFileSync(absolute(path), "utf8");
const sourceOf = (built: string): string =>
  absolute(built.replace(/dist\/(.*)\.(?:js|d\.ts)$/, "$1.ts"));

/** Every public name in today's code, sorted, one per line. */
export function publicSurface(): readonly string[] {
  const { exports, bin, scripts } = JSON.parse(readText("package.json")) as PackageJson;
  const entries = Object.entries(exports).flatMap(([name, target]) =>
    typeof target === "string" ? [] : [[name, sourceOf(target.types)] as const],
  );
  const typesFile = absolute("test/integration/compatibility/public-types.ts");
  const roots = [...entries.map(([, file]) => file), ...Object.values(bin).map(sourceOf)];
  const program = createProgram([...roots, typesFile]);
  const checker = program.getTypeChecker();
  const exportsOf = (path: string): readonly ts.Symbol[] => {
    const file = program.getSourceFile(path);
    const module = file && checker.getSymbolAtLocation(file);
    assert.ok(module, `${path} is not a module`);
    return checker.getExportsOfModule(module);
  };
  const elements = (tuple: ts.Type): readonly ts.Type[] =>
    checker.getTypeArguments(tuple as ts.TypeReference);
  const [data = [], [check, hookFacts, hooks] = []] = exportsOf(typesFile).map((symbol) =>
    elements(checker.getDeclaredTypeOfSymbol(symbol)),
  );
  assert.ok(check && hookFacts && hooks);
  const simulator = `${dirname(absolute("simulator/cli.ts"))}/`;
  const nodes = program
    .getSourceFiles()
    .filter((file) => !file.isDeclarationFile && file.fileName.endsWith(".ts"))
    .filter(({ fileName }) => !fileName.startsWith(simulator) && fileName !== typesFile)
    .flatMap(descendants);

  const lines = [
    ...entries.flatMap(([entry, file]) =>
      exportsOf(file).flatMap((symbol) => exportLines(checker, entry, symbol)),
    ),
    ...data.flatMap((pair) => {
      const [label, type] = elements(pair);
      assert.ok(label?.isStringLiteral() && type);
      return dataTypes(checker, type).flatMap((each) =>
        expandType(checker, `${label.value} `, each),
      );
    }),
    ...hookFacts.getProperties().map(({ name }) => `variable UPGRADE_${name.toUpperCase()}`),
    ...webhookLines(checker, hooks),
    ...nodes.flatMap((node) => codesIn(checker, node)).map((code) => `finding ${code}`),
    ...nodes.flatMap((node) => checkNamesIn(checker, node, check)).map((name) => `check ${name}`),
    ...nodes.flatMap(literalLines),
    ...parse("scripts/catalogue.ts")
      .flatMap(literalLines)
      .filter((line) => line.includes(" PULUMI_")),
    ...[...readText("provider/releases/releases.json").matchAll(/"code": "(.+?)"/g)].map(
      ([, code = ""]) => `advisory ${code}`,
    ),
    ...bundledAddOns
      .flatMap(
        (addOn) =>
          JSON.stringify({ ...addOn, sources: [] }).match(/[a-z0-9.-]+\.io\/(?!v\d)[\w.-]+/g) ?? [],
      )
      .map((name) => `annotation-or-label ${name}`),
    ...Object.keys(catalogue).map((code) => `error ${code}`),
    ...Object.values(steps).flatMap((fixture) => fixture.map(({ name }) => `step ${name}`)),
    ...Object.keys(bin).map((name) => `bin ${name}`),
    // Generated SDKs name their classes after these.
    ...Object.keys({ ...schema.resources, ...schema.types }).map((token) => `plugin ${token}`),
    ...Object.entries(schema.resources).flatMap(([token, { inputProperties }]) =>
      Object.keys(inputProperties).map((name) => `plugin ${token} input ${name}`),
    ),
    // npm runs its lifecycle scripts itself; users do not type them.
    ...Object.keys(scripts)
      .filter((name) => !/^(pre|post)?(prepare|pack)$/.test(name))
      .map((name) => `npm run ${name}`),
    ...scriptFiles.flatMap(([script, file]) => scriptLines(script, file)),
    ...commandLines(),
  ];
  return [...new Set(lines.map((line) => line.replace(/ +/g, " ")))].sort();
}

/** Loads only the dependencies that shape our public types. The others would take most of the time. */
function createProgram(roots: readonly string[]): ts.Program {
  const options: ts.CompilerOptions = {
    strict: true,
    lib: ["lib.es2023.d.ts"],
    module: ts.ModuleKind.NodeNext,
    types: [],
  };
  const host = ts.createCompilerHost(options);
  const cache = ts.createModuleResolutionCache(projectRoot(), (name) => name, options);
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  host.resolveModuleNameLiterals = (literals, importer) =>
    literals.map(({ text }) =>
      /^(\.|zod$|@pulumi\/pulumi$)/.test(text)
        ? ts.resolveModuleName(text, importer, options, host, cache)
        : { resolvedModule: undefined },
    );
  return ts.createProgram(roots, options, host);
}

function descendants(root: ts.Node): readonly ts.Node[] {
  const nodes: ts.Node[] = [];
  const visit = (node: ts.Node): void => {
    nodes.push(node);
    ts.forEachChild(node, visit);
  };
  visit(root);
  return nodes;
}

function parse(path: string): readonly ts.Node[] {
  return descendants(ts.createSourceFile(path, readText(path), ts.ScriptTarget.Latest, true));
}

function nameOf({ name }: ts.NamedDeclaration): string {
  return name !== undefined && "text" in name ? name.text : "";
}

function resolveAlias(checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}

function declarationOf(checker: ts.TypeChecker, node: ts.Node): ts.Declaration | undefined {
  const symbol = ts.isShorthandPropertyAssignment(node)
    ? checker.getShorthandAssignmentValueSymbol(node)
    : checker.getSymbolAtLocation(node);
  return symbol && resolveAlias(checker, symbol).valueDeclaration;
}

function exportLines(checker: ts.TypeChecker, entry: string, symbol: ts.Symbol): readonly string[] {
  const path = `export ${entry} ${symbol.name}`;
  const declaration = symbol.declarations?.[0];
  const statement = ts.findAncestor(declaration, (node) => ts.isSourceFile(node.parent));
  // The compiler strips these from the published declarations.
  if (statement?.getFullText().includes("@internal") === true) return [];
  // Stored state calls only the versioned lifecycles. The runtime's other exports expose private wiring.
  if (entry === "./runtime" && !/^v\d+$/.test(symbol.name)) return [path];
  const target = resolveAlias(checker, symbol);
  const isValue = target.flags & ts.SymbolFlags.Value;
  const type = isValue ? checker.getTypeOfSymbol(target) : checker.getDeclaredTypeOfSymbol(target);
  return [path, ...expandType(checker, path, type)];
}

/** The types of the expressions that are serialized, since a declared return type may be just `object`. */
function dataTypes(checker: ts.TypeChecker, type: ts.Type): readonly ts.Type[] {
  const declaration = type.getSymbol()?.valueDeclaration;
  if (!declaration || !(ts.isSourceFile(declaration) || ts.isFunctionDeclaration(declaration)))
    return [type];
  const nodes = descendants(declaration);
  const serialized = nodes
    .filter(ts.isCallExpression)
    .filter((call) => call.expression.getText() === "JSON.stringify")
    .flatMap((call) => call.arguments.slice(0, 1));
  if (serialized.length > 0)
    return serialized
      .map((value) => checker.getTypeAtLocation(value))
      .filter((each) => !(each.flags & ts.TypeFlags.StringLike));
  const declared = type.getCallSignatures().map((signature) => signature.getReturnType());
  if (!declared.some(({ flags }) => flags & ts.TypeFlags.NonPrimitive)) return declared;
  return nodes
    .filter(ts.isReturnStatement)
    .flatMap(({ expression }) => (expression ? [checker.getTypeAtLocation(expression)] : []));
}

function webhookLines(checker: ts.TypeChecker, hooks: ts.Type): readonly string[] {
  return (hooks.symbol.declarations ?? [])
    .flatMap(descendants)
    .filter(ts.isObjectLiteralExpression)
    .flatMap(({ properties }) => properties.filter((property) => nameOf(property) === "body"))
    .flatMap((body) => expandType(checker, "json webhook ", checker.getTypeAtLocation(body)));
}

/** The strings that an expression can evaluate to, with `*` for an unknown part of a template. */
function stringsOf(checker: ts.TypeChecker, node: ts.Node | undefined): readonly string[] {
  if (node === undefined) return [];
  const of = (inner: ts.Node | undefined): readonly string[] => stringsOf(checker, inner);
  if (ts.isStringLiteralLike(node)) return [node.text];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(of);
  if (ts.isPropertyAssignment(node)) return of(node.initializer);
  if (ts.isObjectLiteralExpression(node)) return node.properties.flatMap(of);
  if (
    ts.isElementAccessExpression(node) ||
    ts.isAsExpression(node) ||
    ts.isSatisfiesExpression(node)
  )
    return of(node.expression);
  if (ts.isTemplateExpression(node))
    return node.templateSpans.reduce(
      (heads, { expression, literal }) => {
        const values = of(expression);
        const parts = values.length > 0 ? values : ["*"];
        return heads.flatMap((head) => parts.map((part) => head + part + literal.text));
      },
      [node.head.text],
    );
  const declaration = declarationOf(checker, node);
  if (declaration && ts.isVariableDeclaration(declaration) && declaration.initializer)
    return of(declaration.initializer);
  const type = checker.getTypeAtLocation(node);
  return (type.isUnion() ? type.types : [type]).flatMap((each) =>
    each.isStringLiteral() ? [each.value] : [],
  );
}

/** Finding codes are kebab-case values of a property or parameter named `code`. `custom` is zod's. */
function codesIn(checker: ts.TypeChecker, node: ts.Node): readonly string[] {
  let values: readonly ts.Node[] = [];
  if (ts.isObjectLiteralExpression(node))
    values = node.properties.filter((property) => nameOf(property) === "code");
  else if (ts.isCallExpression(node) && ts.isIdentifier(node.expression)) {
    const declared = declarationOf(checker, node.expression);
    const callee = declared && ts.isVariableDeclaration(declared) ? declared.initializer : declared;
    const parameters = callee && ts.isFunctionLike(callee) ? callee.parameters.map(nameOf) : [];
    values = node.arguments.filter((_, index) => parameters[index] === "code");
  }
  return values
    .flatMap((value) => stringsOf(checker, value))
    .filter((code) => /^[a-z][a-z0-9*-]+$/.test(code) && code !== "custom");
}

function checkNamesIn(checker: ts.TypeChecker, node: ts.Node, check: ts.Type): readonly string[] {
  if (!ts.isObjectLiteralExpression(node)) return [];
  const name = node.properties.find((property) => nameOf(property) === "name");
  const hasShape = check
    .getProperties()
    .filter(({ flags }) => !(flags & ts.SymbolFlags.Optional))
    .every((required) => node.properties.some((property) => nameOf(property) === required.name));
  return hasShape ? stringsOf(checker, name) : [];
}

/** Names that their spelling identifies: annotations and labels, file names and environment variables. */
function literalLines(node: ts.Node): readonly string[] {
  if (ts.isTemplateExpression(node))
    return fileLines(
      [node.head, ...node.templateSpans.map(({ literal }) => literal)]
        .map(({ text }) => text)
        .join("*"),
    );
  if (!ts.isStringLiteralLike(node) || ts.isImportDeclaration(node.parent)) return [];
  const { text, parent } = node;
  if (/^(?!registry\.)[a-z0-9.-]+\.(com|io|sh|dev|org)\/(?!v\d)[\w.-]+$/.test(text))
    return [`annotation-or-label ${text}`];
  const isListed =
    ts.isArrayLiteralExpression(parent) &&
    ts.isVariableDeclaration(parent.parent) &&
    /variables$/i.test(nameOf(parent.parent));
  const isVariable =
    isListed || ts.isElementAccessExpression(parent)
      ? /^[A-Z][A-Z0-9_]+$/.test(text)
      : /^((PULUMI|AWS|XDG)_[A-Z_]+|[A-Z]+_PROXY|TALOSCONFIG|KUBECONFIG)$/.test(text);
  return isVariable && !(text in catalogue) ? [`variable ${text}`] : fileLines(text);
}

function fileLines(text: string): readonly string[] {
  const isFileName = /^[\w.*-]*\.(json|yaml|html|log|snapshot|age|bad|untried|unproven|part)$/.test(
    text,
  );
  return isFileName ? [`file ${text}`] : [];
}

/** Options as `parseArgs` takes them, and the keys of the table that `bench --only` selects from. */
function scriptLines(script: string, file: string): readonly string[] {
  return parse(file).flatMap((node) => {
    if (
      script === "bench" &&
      ts.isSatisfiesExpression(node) &&
      ts.isObjectLiteralExpression(node.expression)
    )
      return node.expression.properties.map((each) => `npm run bench --only ${nameOf(each)}`);
    const isFlag =
      ts.isPropertyAssignment(node) &&
      /^\{\s*type: "(string|boolean)"/.test(node.initializer.getText());
    return isFlag ? [`npm run ${script} --${nameOf(node)}`] : [];
  });
}

function commandLines(): readonly string[] {
  return allCommands.flatMap(({ name, positional, flags }) => [
    `command ${name}`,
    ...(positional?.choices ?? []).map((choice) => `command ${name} ${choice}`),
    ...Object.entries(flags).flatMap(([flag, { choices = [] }]) => [
      `command ${name} --${flag}`,
      ...choices.map((choice) => `command ${name} --${flag} ${choice}`),
    ]),
  ]);
}
