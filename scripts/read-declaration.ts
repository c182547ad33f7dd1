import * as ts from "typescript";

/** A property of an interface, or an output of a resource class. */
export interface Member {
  readonly name: string;
  /** As a user writes it, without Pulumi's wrappers. */
  readonly type: string;
  readonly isRequired: boolean;
  /** In one line. */
  readonly documentation: string;
}

/** An exported interface or class with its documentation. */
export interface Declaration {
  readonly documentation: string;
  /** Its own members in order, without inherited ones. */
  readonly members: readonly Member[];
}

/** Reads the interface or class with this name from source text. Throws if there is none. */
export function readDeclaration(text: string, name: string): Declaration {
  const source = ts.createSourceFile("source.ts", text, ts.ScriptTarget.Latest, true);
  const found = source.statements.find(
    (statement): statement is ts.InterfaceDeclaration | ts.ClassDeclaration =>
      (ts.isInterfaceDeclaration(statement) || ts.isClassDeclaration(statement)) &&
      statement.name?.text === name,
  );
  if (found === undefined) throw new Error(`no interface or class is named ${name}`);
  return { documentation: documentationOf(found), members: found.members.flatMap(memberOf) };
}

/**
 * The string values that a type allows, as written in the code: a union of literals, or the entries of a constant array.
 * Throws if there is no such type.
 */
export function readChoices(text: string, name: string): readonly string[] {
  const source = ts.createSourceFile("source.ts", text, ts.ScriptTarget.Latest, true);
  const found = source.statements.find(
    (statement): statement is ts.TypeAliasDeclaration =>
      ts.isTypeAliasDeclaration(statement) && statement.name.text === name,
  );
  if (found === undefined) throw new Error(`no type is named ${name}`);
  if (ts.isUnionTypeNode(found.type)) return found.type.types.map((type) => type.getText());
  const list = /^\(typeof (\w+)\)\[number\]$/.exec(found.type.getText())?.[1];
  return entriesOf(source, list ?? name);
}

function entriesOf(source: ts.SourceFile, name: string): readonly string[] {
  for (const statement of source.statements.filter(ts.isVariableStatement)) {
    for (const { name: declared, initializer } of statement.declarationList.declarations) {
      const list =
        initializer && ts.isAsExpression(initializer) ? initializer.expression : initializer;
      if (declared.getText() === name && list && ts.isArrayLiteralExpression(list))
        return list.elements.map((element) => element.getText());
    }
  }
  throw new Error(`${name} is not an array of strings`);
}

function memberOf(member: ts.TypeElement | ts.ClassElement): readonly Member[] {
  if (!ts.isPropertySignature(member) && !ts.isPropertyDeclaration(member)) return [];
  const isStatic = (ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Static) !== 0;
  if (member.type === undefined || isStatic) return [];
  return [
    {
      name: member.name.getText(),
      type: typeOf(member.type),
      isRequired: member.questionToken === undefined,
      documentation: documentationOf(member),
    },
  ];
}

const wrappers = ["pulumi.Input", "pulumi.Output"];

function typeOf(type: ts.TypeNode): string {
  if (ts.isParenthesizedTypeNode(type)) return typeOf(type.type);
  if (ts.isTypeOperatorNode(type)) return typeOf(type.type);
  if (ts.isArrayTypeNode(type)) return `list of ${typeOf(type.elementType)}`;
  if (ts.isUnionTypeNode(type)) {
    const parts = type.types.map(typeOf).filter((part) => part !== "undefined");
    return parts.join(" or ");
  }
  const [wrapped] = ts.isTypeReferenceNode(type) ? (type.typeArguments ?? []) : [];
  const isWrapper = wrapped !== undefined && wrappers.some((name) => startsWith(type, name));
  return isWrapper ? typeOf(wrapped) : type.getText().replace(/\s+/g, " ");
}

function startsWith(type: ts.TypeNode, name: string): boolean {
  return type.getText().startsWith(`${name}<`);
}

function documentationOf(node: ts.Node): string {
  const comment = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc).at(-1)?.comment;
  return (ts.getTextOfJSDocComment(comment) ?? "").replace(/\s+/g, " ").trim();
}
