import fc from "fast-check";
import { parseAllDocuments } from "yaml";
import { openCipher } from "../../../provider/backup/encryption/age";
import { createCertificateAuthority } from "../../../simulator/pki/certificate-authority";
import { encryptBytes } from "../provider/backup/encryption/scenarios";

/** A function that parses untrusted text or data. */
export interface Parser {
  readonly name: string;
  /** Valid inputs. */
  readonly samples: readonly unknown[];
  /** Mutated inputs. */
  readonly wrong: fc.Arbitrary<unknown>;
  /** Returns a value or a promise, or throws one of this package's errors. */
  readonly parse: (input: unknown) => unknown;
}

/** A parser of free text. */
export function readsText(
  name: string,
  samples: readonly string[],
  parse: (text: string) => unknown,
): Parser {
  return { name, samples, wrong: wrongText(samples), parse: (input) => parse(input as string) };
}

/** A parser of JSON. */
export function readsJson(
  name: string,
  values: readonly unknown[],
  parse: (text: string) => unknown,
): Parser {
  const samples = values.map((value) => JSON.stringify(value));
  return { ...readsText(name, samples, parse), wrong: wrongJson(samples, values) };
}

/** A parser of YAML. */
export function readsYaml(
  name: string,
  samples: readonly string[],
  parse: (text: string) => unknown,
): Parser {
  const values = samples.flatMap((text) =>
    parseAllDocuments(text).map((document) => document.toJS() as unknown),
  );
  return { ...readsText(name, samples, parse), wrong: wrongJson(samples, values) };
}

/** A parser of values that a program or the engine passes as they are. */
export function readsValue(
  name: string,
  samples: readonly unknown[],
  parse: (value: never) => unknown,
): Parser {
  const replacement = fc.anything({ withBigInt: true, withDate: true, withMap: true });
  return {
    name,
    samples,
    wrong: wrongValue(samples, replacement),
    parse: (input) => parse(input as never),
  };
}

/** A parser of bytes. */
export function readsBytes(
  name: string,
  samples: readonly Uint8Array[],
  parse: (bytes: Uint8Array) => unknown,
): Parser {
  const wrong = fc
    .tuple(fc.constantFrom(...samples), fc.nat(), fc.nat(20), fc.uint8Array({ maxLength: 20 }))
    .map(([bytes, position, removed, replacement]) => {
      const from = position % (bytes.length + 1);
      return Buffer.concat([bytes.subarray(0, from), replacement, bytes.subarray(from + removed)]);
    });
  const cut = fc
    .tuple(fc.constantFrom(...samples), fc.nat())
    .map(([bytes, position]) => bytes.subarray(0, position % (bytes.length + 1)));
  return {
    name,
    samples,
    wrong: fc.oneof({ weight: 4, arbitrary: wrong }, cut),
    parse: (input) => parse(input as Uint8Array),
  };
}

/** Length of an oversized input. */
const long = 100_000;
const deep = 10_000;

/** Inserts a fragment, truncates the text, or repeats a fragment many times. */
function wrongText(samples: readonly string[]): fc.Arbitrary<string> {
  const sample = fc.constantFrom(...samples);
  const piece = fc.oneof(
    fc.string({ unit: "binary" }),
    fc.constantFrom(..."\n\r\t :,;=/@()[]{}'\"\\#&*|-".split("")),
  );
  const changed = fc
    .tuple(sample, fc.nat(), fc.nat(20), piece)
    .map(([text, position, removed, replacement]) => {
      const from = position % (text.length + 1);
      return text.slice(0, from) + replacement + text.slice(from + removed);
    });
  const cut = fc
    .tuple(sample, fc.nat())
    .map(([text, position]) => text.slice(0, position % text.length));
  const endless = fc
    .tuple(sample, fc.nat(), fc.integer({ min: 1, max: 10 }))
    .map(([text, position, length]) => {
      const from = position % text.length;
      const repeated = text.slice(from, from + length);
      return text.slice(0, from) + repeated.repeat(long / repeated.length) + text.slice(from);
    });
  const nested = fc
    .constantFrom("[", "(", "{a: ", '{"a":', "- ", "? ")
    .map((opening) => opening.repeat(deep));
  return fc.oneof(
    { weight: 30, arbitrary: changed },
    { weight: 6, arbitrary: cut },
    { weight: 1, arbitrary: endless },
    { weight: 1, arbitrary: nested },
  );
}

/** JSON with one value replaced, or text that is not JSON. */
function wrongJson(samples: readonly string[], values: readonly unknown[]): fc.Arbitrary<string> {
  const json = wrongValue(values, fc.jsonValue()).map((value) => JSON.stringify(value ?? null));
  return fc.oneof({ weight: 2, arbitrary: json }, wrongText(samples));
}

function wrongValue(
  samples: readonly unknown[],
  replacement: fc.Arbitrary<unknown>,
): fc.Arbitrary<unknown> {
  const replacers = samples.flatMap((sample) => [...replacersFor(sample)]);
  const others = fc.oneof(
    { weight: 8, arbitrary: replacement },
    fc.constantFrom(undefined, null, -1, 1e308, Number.MAX_SAFE_INTEGER + 2, "a".repeat(long)),
  );
  return fc.tuple(fc.constantFrom(...replacers), others).map(([put, other]) => put(other));
}

/** For each position in the value, a function that replaces what is there. */
function* replacersFor(value: unknown): Generator<(replacement: unknown) => unknown> {
  yield (replacement) => replacement;
  if (typeof value !== "object" || value === null) return;
  for (const [key, inner] of Object.entries(value)) {
    for (const put of replacersFor(inner)) {
      yield (replacement) =>
        Array.isArray(value)
          ? value.with(Number(key), put(replacement))
          : { ...value, [key]: put(replacement) };
    }
  }
}

/** Samples that need a key. They are created for each run, so that no key is stored in a file. */
export interface Samples {
  /** PEM. */
  readonly certificate: string;
  /** PEM. */
  readonly key: string;
  /** An age identity file, and a file encrypted for it. */
  readonly sealed: { readonly identity: string; readonly file: Uint8Array };
}

export async function createSamples(): Promise<Samples> {
  const validity = {
    notBefore: new Date("2026-01-01T00:00:00Z"),
    notAfter: new Date("2046-01-01T00:00:00Z"),
  };
  const authority = await createCertificateAuthority("talos", validity);
  const subject = { commonName: undefined, organizations: ["os:admin"] };
  const { certificate, talosPrivateKey } = await authority.issueClient(subject, validity);
  return { certificate, key: talosPrivateKey, sealed: await encryptedFile() };
}

async function encryptedFile(): Promise<Samples["sealed"]> {
  const { generateIdentity, identityToRecipient } = await import("age-encryption");
  const identity = await generateIdentity();
  const recipients = [await identityToRecipient(identity)];
  const to = { recipients, passphrase: undefined };
  const file = await encryptBytes(await openCipher(), Buffer.from("etcd"), to);
  return { identity: `# made for this test\n${identity}\n`, file };
}
