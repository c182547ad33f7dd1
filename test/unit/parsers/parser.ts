import fc from "fast-check";
import { parseAllDocuments } from "yaml";
import { openSealing } from "../../../provider/backup/encryption/age";
import { createCertificateAuthority } from "../../../simulator/pki/certificate-authority";
import { sealed } from "../provider/backup/encryption/scenarios";

/** A function of ours that reads text or data from outside. */
export interface Parser {
  readonly name: string;
  /** Valid inputs. */
  readonly samples: readonly unknown[];
  /** Inputs with mistakes. */
  readonly wrong: fc.Arbitrary<unknown>;
  /** Returns a value or a promise, or throws an error of ours. */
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
  const instead = fc.anything({ withBigInt: true, withDate: true, withMap: true });
  return {
    name,
    samples,
    wrong: wrongValue(samples, instead),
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
    .map(([bytes, place, gone, instead]) => {
      const from = place % (bytes.length + 1);
      return Buffer.concat([bytes.subarray(0, from), instead, bytes.subarray(from + gone)]);
    });
  const cut = fc
    .tuple(fc.constantFrom(...samples), fc.nat())
    .map(([bytes, place]) => bytes.subarray(0, place % (bytes.length + 1)));
  return {
    name,
    samples,
    wrong: fc.oneof({ weight: 4, arbitrary: wrong }, cut),
    parse: (input) => parse(input as Uint8Array),
  };
}

/** Length of a text that a program might produce by mistake. */
const long = 100_000;
const deep = 10_000;

/** Inserts a piece, cuts the text off, or adds an endless piece. */
function wrongText(samples: readonly string[]): fc.Arbitrary<string> {
  const sample = fc.constantFrom(...samples);
  const piece = fc.oneof(
    fc.string({ unit: "binary" }),
    fc.constantFrom(..."\n\r\t :,;=/@()[]{}'\"\\#&*|-".split("")),
  );
  const changed = fc
    .tuple(sample, fc.nat(), fc.nat(20), piece)
    .map(([text, place, gone, instead]) => {
      const from = place % (text.length + 1);
      return text.slice(0, from) + instead + text.slice(from + gone);
    });
  const cut = fc.tuple(sample, fc.nat()).map(([text, place]) => text.slice(0, place % text.length));
  const endless = fc
    .tuple(sample, fc.nat(), fc.integer({ min: 1, max: 10 }))
    .map(([text, place, length]) => {
      const from = place % text.length;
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
  instead: fc.Arbitrary<unknown>,
): fc.Arbitrary<unknown> {
  const places = samples.flatMap((sample) => [...placesIn(sample)]);
  const others = fc.oneof(
    { weight: 8, arbitrary: instead },
    fc.constantFrom(undefined, null, -1, 1e308, Number.MAX_SAFE_INTEGER + 2, "a".repeat(long)),
  );
  return fc.tuple(fc.constantFrom(...places), others).map(([put, other]) => put(other));
}

/** For each place in the value: a function that replaces what is there. */
function* placesIn(value: unknown): Generator<(instead: unknown) => unknown> {
  yield (instead) => instead;
  if (typeof value !== "object" || value === null) return;
  for (const [key, inner] of Object.entries(value)) {
    for (const put of placesIn(inner)) {
      yield (instead) =>
        Array.isArray(value)
          ? value.with(Number(key), put(instead))
          : { ...value, [key]: put(instead) };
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
  return { certificate, key: talosPrivateKey, sealed: await sealedFile() };
}

async function sealedFile(): Promise<Samples["sealed"]> {
  const { generateIdentity, identityToRecipient } = await import("age-encryption");
  const identity = await generateIdentity();
  const recipients = [await identityToRecipient(identity)];
  const to = { recipients, passphrase: undefined };
  const file = await sealed(await openSealing(), Buffer.from("etcd"), to);
  return { identity: `# made for this test\n${identity}\n`, file };
}
