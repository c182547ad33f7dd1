import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { unlessThrown } from "../errors/unless-thrown";
import { type PluginProgram, readPluginProgram } from "./plugin-program";

/** What to change in a program that reads only some settings. */
export const passAllSettingsAdvice =
  "To pass on all settings, give the resource stackSettings() from pulumi-talos-upgrade as its arguments, or settingsNamespace in other languages.";

/** Which settings a Pulumi program reads, judging by its source. */
export interface ProgramSources {
  /** Whether it reads every setting of the stack. */
  readonly takesAll: boolean;
  /** The namespace from which it takes all arguments, if it names exactly one. */
  readonly namespace?: string | undefined;
  /** Whether it contains the name in quotes, as code that reads a setting does. */
  readonly names: (setting: string) => boolean;
  /** Whether it may set `backup.encryption`. */
  readonly mayEncrypt: boolean;
  /** Whether it may read the setting in its namespace. */
  readonly reads: (setting: NamespacedSetting) => boolean;
  /** Whether it lists the setting in the `own` option of `stackSettings`. */
  readonly owns: (setting: string) => boolean;
  /** Whether it replaces the setting, as in `{ ...stackSettings(), talosVersion: "1.13.0" }`. */
  readonly replaces: (setting: "talosVersion" | "kubernetesVersion") => boolean;
}

interface NamespacedSetting {
  readonly namespace: string;
  readonly name: string;
  /** Whether the namespace is the project's name. */
  readonly isProject: boolean;
  /** Whether the namespace sets a Talos or Kubernetes version. */
  readonly hasVersions: boolean;
}

const encryptionField = /\bencryption["']?\s*[:=,}]/i;

/** Reads the program in a directory. Undefined if it does not import this package directly. */
export function readProgramSources(directory: string): ProgramSources | undefined {
  const text = sourcesOf(directory).join("\n");
  // A project in another language may have scripts that name the package only to run its commands.
  const isImported = /(?:from|import|require)[\s(]*["']pulumi-talos-upgrade/.test(text);
  const program = isImported ? undefined : readPluginProgram(directory);
  if (program !== undefined) return pluginSources(program);
  if (!/["']pulumi-talos-upgrade(?:\/components)?["']/.test(text)) return undefined;
  return {
    namespace: onlyOne(stackSettingsCalls(text).map(literalNamespace)),
    takesAll: /\b(?:stackSettings|allConfig)\b/.test(text),
    names: (setting) => isQuotedIn(text, setting),
    mayEncrypt: encryptionField.test(text),
    reads: (setting) => isTakenByStackSettings(text, setting) || isReadByName(text, setting),
    owns: (setting) => isQuotedIn((text.match(/\bown:\s*\[[^\]]*/g) ?? []).join(), setting),
    replaces: (setting) =>
      new RegExp(String.raw`${afterSpread}[,\n] *${setting}\s*[:,}]`).test(text),
  };
}

function pluginSources({ text, namespaces }: PluginProgram): ProgramSources {
  // YAML refers to a setting as ${name} or ${namespace:name}.
  const names = (setting: string): boolean =>
    isQuotedIn(text.replace(/\$\{([\w:-]+)/g, '"$1"'), setting);
  return {
    takesAll: namespaces.length > 0,
    namespace: onlyOne(namespaces),
    names,
    mayEncrypt: encryptionField.test(text),
    reads: ({ namespace, name, isProject, hasVersions }) => {
      const isLikely = isProject || hasVersions;
      if (namespaces.some((each) => (each === undefined ? isLikely : each === namespace)))
        return true;
      // Unlike in TypeScript, how a program opens a namespace is not recognized.
      return names(`${namespace}:${name}`) || ((isLikely || names(namespace)) && names(name));
    },
    owns: () => false,
    replaces: () => false,
  };
}

function onlyOne(namespaces: readonly (string | undefined)[]): string | undefined {
  return new Set(namespaces).size === 1 ? namespaces[0] : undefined;
}

/** The text of the options of each call. */
function stackSettingsCalls(text: string): readonly string[] {
  return Array.from(text.matchAll(/\bstackSettings\(([^)]*)/g), ([, options = ""]) => options);
}

function literalNamespace(options: string): string | undefined {
  return /\bnamespace:\s*["'`]([\w.-]+)["'`]/.exec(options)?.[1];
}

/** The rest of the object literal, across objects nested one level deep. */
const afterSpread = String.raw`\.\.\.stackSettings\([^)]*\)(?:[^{}]|\{[^{}]*\})*?`;

function isTakenByStackSettings(
  text: string,
  { namespace, isProject, hasVersions }: NamespacedSetting,
): boolean {
  const calls = stackSettingsCalls(text);
  const isLikely = isProject || hasVersions;
  if (calls.length === 0) return /\b(?:stackSettings|allConfig)\b/.test(text) && isLikely;
  return calls.some((options) => {
    const literal = literalNamespace(options);
    if (literal !== undefined) return literal === namespace;
    const isComputed = /namespace|\.\.\.|^\s*[^\s{]/.test(options);
    return isComputed ? isLikely : isProject;
  });
}

function isReadByName(text: string, setting: NamespacedSetting): boolean {
  const { namespace, name, isProject, hasVersions } = setting;
  if (isQuotedIn(text, `${namespace}:${name}`)) return true;
  const opened = Array.from(
    text.matchAll(/\bnew [\w.]*Config\(\s*([^\s)][^)]*)/g),
    ([, each = ""]) => /^["'`]([\w.-]+)["'`]\s*$/.exec(each)?.[1],
  );
  // The program has a use of its own for that namespace.
  if (opened.includes(namespace) && !hasVersions) return true;
  const isOpen = isProject || opened.includes(namespace) || opened.includes(undefined);
  return isOpen && isQuotedIn(text, name);
}

/** Also matches after a namespace: `"cluster:nodes"`. */
function isQuotedIn(text: string, name: string): boolean {
  return /^[\w.:-]+$/.test(name) && new RegExp(`["'\`:]${name}["'\`]`).test(text);
}

/** The program's sources, including those that it imports from outside its directory. */
function sourcesOf(directory: string): readonly string[] {
  const directories = [directory];
  const texts: string[] = [];
  for (const current of directories) {
    for (const path of sourceFiles(current)) {
      const text = unlessThrown(() => readFileSync(path, "utf8")) ?? "";
      texts.push(text);
      for (const [, imported = ""] of text.matchAll(
        /(?:from|import|require)[\s(]*["'](\.\.\/[^"']+)["']/g,
      )) {
        const importedDirectory = dirname(resolve(dirname(path), imported));
        const isKnown = directories.some(
          (known) => !relative(known, importedDirectory).startsWith(".."),
        );
        if (!isKnown && !imported.endsWith(".json")) directories.push(importedDirectory);
      }
    }
  }
  return texts;
}

function sourceFiles(directory: string): readonly string[] {
  const entries = unlessThrown(() => readdirSync(directory, { withFileTypes: true })) ?? [];
  return entries.flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isFile()) return /\.[cm]?[jt]s$/.test(entry.name) ? [path] : [];
    const isOwn = entry.isDirectory() && !/^(?:node_modules$|\.)/.test(entry.name);
    return isOwn ? sourceFiles(path) : [];
  });
}

/** Parses a setting. Pulumi provides strings, with JSON for lists and objects. */
export function readSetting(name: string, text: string): unknown {
  if (givenAsText.includes(name) || !/^\s*[[{]/.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** These stay strings even if they are JSON. */
const givenAsText = ["talosconfig", "kubeconfig"];
