import { isIP, isIPv6 } from "node:net";
import { Scalar } from "yaml";
import { shellQuote } from "../../errors/shell-quote";
import { type Fields, fieldsOf, isFields } from "../../model/fields";
import { fromYaml, maxFileLength, yamlDocument, yamlValue } from "../../model/parse-yaml";
import { decodeCredentials, type TalosCredentials } from "./credentials";

/** The endpoints and credentials of one talosconfig context. Secret. */
export interface TalosAccess extends TalosCredentials {
  readonly context: string;
  /** At least one. */
  readonly endpoints: readonly Endpoint[];
  /**
   * A proxy URL that overrides the environment, or `direct` (Talos v1.14
   * pkg/machinery/client/dialer/proxy.go). May contain a password.
   */
  readonly proxy?: string;
}

type ParsedTalosconfig =
  | { readonly kind: "access"; readonly access: TalosAccess }
  | {
      readonly kind: "problems";
      /** Clauses without a final period. Never secret. */
      readonly problems: readonly string[];
      readonly advice: TalosconfigAdvice;
    };

/** What the advice for an unusable talosconfig depends on. Never secret. */
interface TalosconfigAdvice {
  readonly cause: "syntax" | "other-file" | "context" | "endpoints" | "clock" | "credentials";
  /** A context that could be selected. */
  readonly context?: string;
  /** The valid endpoints, quoted for a shell. */
  readonly endpoints?: string;
}

interface TalosconfigOptions {
  /** Defaults to the talosconfig's current context. */
  readonly context?: string | undefined;
  /** Unix time in milliseconds, for checking certificate validity. Undefined accepts any validity period. */
  readonly now: number | undefined;
}

/** Parses a talosconfig (Talos v1.14 pkg/machinery/client/config/config.go) and reports all its problems. */
export function parseTalosconfig(text: string, options: TalosconfigOptions): ParsedTalosconfig {
  const read = fromYaml(text, maxFileLength, (yaml) => yamlValue(yaml, { schema: "failsafe" }));
  if (read.kind === "problem") return problem(`it ${read.problem}`, { cause: "syntax" });
  if (!isFields(read.value))
    return problem("it is not a YAML document with the key contexts", { cause: "other-file" });
  const file = read.value;
  const contexts = fieldsOf(file.contexts);
  const names = Object.keys(contexts).sort();
  if (names.length === 0) return problem("it has no contexts", { cause: "credentials" });
  const [first = ""] = names;
  const chosen =
    options.context ?? (trimmedText(file.context) || (names.length === 1 ? first : ""));
  const select = { cause: "context", context: first } as const;
  if (chosen === "") {
    return problem(`it has no current context; choose one of ${names.join(", ")}`, select);
  }
  const context = Object.hasOwn(contexts, chosen) ? contexts[chosen] : undefined;
  if (!isFields(context)) {
    return problem(`it has no context ${JSON.stringify(chosen)}, only ${names.join(", ")}`, select);
  }
  return parseContext(chosen, context, options.now);
}

/** The names of the contexts of a valid talosconfig. */
export function contextNames(text: string): readonly string[] {
  return Object.keys(fieldsOf(fieldsOf(yamlValue(text, { schema: "failsafe" })).contexts)).sort();
}

function parseContext(name: string, context: Fields, now: number | undefined): ParsedTalosconfig {
  if (trimmedText(context.endpoints) !== "") {
    const text = `in context ${JSON.stringify(name)}: endpoints is not a list: put it in brackets`;
    return problem(text, { cause: "syntax" });
  }
  const texts = endpointTexts(context);
  const endpoints = texts.map(parseEndpoint);
  const endpointProblems = [
    ...(texts.length === 0 ? ["endpoints is empty"] : []),
    ...texts
      .filter((_, index) => endpoints[index] === undefined)
      // The host may be preceded by a password.
      .map((text) => JSON.stringify(text.replace(/^.*@/s, "…@")))
      .map((text) => `endpoint ${text} is not a host, host:port or https address`),
  ];
  const encoded = {
    ca: trimmedText(context.ca),
    crt: trimmedText(context.crt),
    key: trimmedText(context.key),
  };
  const missing = missingCredentials(context, encoded);
  const decoded =
    missing.length > 0
      ? { kind: "problems" as const, problems: missing, isOnlyEarly: false }
      : decodeCredentials(encoded, now);
  if (decoded.kind === "problems" || endpointProblems.length > 0) {
    const problems = [
      ...endpointProblems,
      ...(decoded.kind === "problems" ? decoded.problems : []),
    ];
    return {
      kind: "problems",
      problems: problems.map((each) => `in context ${JSON.stringify(name)}: ${each}`),
      advice:
        decoded.kind === "problems"
          ? credentialsAdvice(
              decoded.isOnlyEarly === true,
              endpointProblems.length === 0 ? texts : [],
            )
          : { cause: "endpoints" },
    };
  }
  const proxy = trimmedText(context["proxy-url"]);
  const access = {
    context: name,
    endpoints: endpoints.filter((endpoint) => endpoint !== undefined),
    ...(proxy === "" ? {} : { proxy }),
    ...decoded.credentials,
  };
  return { kind: "access", access };
}

function credentialsAdvice(isOnlyEarly: boolean, endpoints: readonly string[]): TalosconfigAdvice {
  if (isOnlyEarly) return { cause: "clock" };
  if (endpoints.length === 0) return { cause: "credentials" };
  return { cause: "credentials", endpoints: endpoints.map(shellQuote).join(" ") };
}

/** The talosconfig with this context selected if it selects none, which talosctl would reject. Secret. */
export function withCurrentContext(text: string, context: string): string {
  const document = yamlDocument(text, { schema: "failsafe" });
  if (trimmedText(document.get("context")) !== "") return text;
  const name = new Scalar(context);
  name.type = Scalar.QUOTE_DOUBLE;
  document.set("context", name);
  return document.toString({ lineWidth: 0 });
}

function missingCredentials(context: Fields, encoded: Readonly<Record<string, string>>): string[] {
  const auth = fieldsOf(context.auth);
  if (auth.siderov1 !== undefined || auth.basic !== undefined) {
    return [
      "it authenticates through Omni or with a password; a client certificate (crt and key) is needed",
    ];
  }
  return Object.entries(encoded)
    .filter(([, value]) => value === "")
    .map(([name]) => `${name} is missing`);
}

/** The older key `target` counts as an endpoint, as Talos reads it. */
function endpointTexts(context: Fields): string[] {
  const listed: unknown[] = Array.isArray(context.endpoints) ? context.endpoints : [];
  return [...listed, context.target].map(trimmedText).filter((text) => text !== "");
}

function trimmedText(value: unknown): string {
  return typeof value === "string" ? value.trim() : "";
}

function problem(text: string, advice: TalosconfigAdvice): ParsedTalosconfig {
  return { kind: "problems", problems: [text], advice };
}

/** apid's port (Talos: pkg/machinery/constants/constants.go, ApidPort). */
const apidPort = 50000;

/** A Talos API endpoint of a talosconfig. */
export interface Endpoint {
  /** As written in the talosconfig. */
  readonly text: string;
  /** Host name or IP address. An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
}

/**
 * Reads `host`, `host:port`, `[v6]:port`, a bare IPv6 address or `https://host[:port]`, where https without a port
 * means 443 (Talos v1.14 pkg/machinery/client/connection.go, reduceURLsToAddresses). Anything else gives undefined.
 */
export function parseEndpoint(text: string): Endpoint | undefined {
  const trimmed = text.trim();
  if (isIPv6(trimmed)) return { text, host: trimmed, port: apidPort };
  const match = /^(?:(?<scheme>[a-z]+):\/\/)?(?<rest>[^/]+)\/?$/i.exec(trimmed);
  if (match?.groups === undefined) return undefined;
  const defaultPort = match.groups.scheme?.toLowerCase() === "https" ? 443 : apidPort;
  return parseHostAndPort(text, match.groups.rest ?? "", defaultPort);
}

function parseHostAndPort(text: string, rest: string, defaultPort: number): Endpoint | undefined {
  const match = /^(?:\[(?<v6>[0-9a-f:.]+)\]|(?<host>[^\s:[\]@?#]+))(?::(?<port>\d{1,5}))?$/i.exec(
    rest,
  );
  const host = match?.groups?.v6 ?? match?.groups?.host;
  const port = Number(match?.groups?.port ?? defaultPort);
  if (host === undefined || port < 1 || port > 65535) return undefined;
  if (match?.groups?.v6 !== undefined && !isIPv6(host)) return undefined;
  return { text, host, port };
}

/** Advice for endpoints that all use the port of another server: Kubernetes, or HTTPS by default. */
export function wrongPortRemedy(endpoints: readonly Endpoint[]): string | undefined {
  if (!endpoints.every(({ port }) => port === 443 || port === 6443)) return undefined;
  const hosts = endpoints.map(({ host }) => shellQuote(host)).join(" ");
  return `The Talos API listens on port ${apidPort}, but the endpoints of the talosconfig use 6443 (the Kubernetes API) or 443 (the default of https://). Unless a proxy forwards that port, run: talosctl --talosconfig <file> config endpoint ${hosts}`;
}

/** `host:port`, an IPv6 address in brackets. */
export function addressOf({ host, port }: Endpoint): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${String(port)}`;
}

/** Whether the host is an IP address. */
export function isAddress({ host }: Endpoint): boolean {
  return isIP(host) !== 0;
}

interface EndpointNames {
  readonly endpoints: readonly Endpoint[];
  /** The endpoint's node name, or undefined if it does not respond. */
  readonly nameOf: (endpoint: Endpoint) => Promise<string | undefined>;
  /** The name of the node at an address, or undefined if it is unknown. */
  readonly nameOfNode: (node: string) => Promise<string | undefined>;
}

/**
 * The endpoints that belong to other nodes, because the node's own endpoint goes down when it reboots. Returns all
 * endpoints if none is known to belong to another node.
 */
export async function otherEndpoints(node: string, names: EndpointNames): Promise<string[]> {
  const [nodeName, ...endpointNames] = await Promise.all([
    names.nameOfNode(node),
    ...names.endpoints.map(names.nameOf),
  ]);
  const others = names.endpoints.filter((endpoint, index) => {
    const name = endpointNames[index];
    const isKnown = name !== undefined && nodeName !== undefined;
    return isKnown && name !== nodeName && endpoint.host !== node;
  });
  return (others.length > 0 ? others : names.endpoints).map(({ text }) => text);
}
