import assert from "node:assert/strict";
import fc from "fast-check";
import { RunError } from "@pulumi/pulumi";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { PortError } from "../../../provider/ports";
import { EncryptionError, StoreError } from "../../../provider/backup/ports";
import { purposeVariable } from "../../../scripts/find-tools";
import { testEnvironment } from "../provider/adapters/talosctl/real-talosctl";
import { backupParsers, scheduleParsers } from "./lists/backup";
import { cliParsers, inputsParsers } from "./lists/inputs";
import { imageFactoryParsers } from "./lists/image-factory";
import { kubernetesParsers } from "./lists/kubernetes";
import { lifecycleParsers } from "./lists/lifecycle";
import { modelParsers } from "./lists/model";
import { runParsers } from "./lists/run";
import { talosParsers } from "./lists/talos";
import { talosctlParsers } from "./lists/talosctl";
import { createSamples, type Parser, type Samples } from "./parser";

const lists: Readonly<Record<string, (samples: Samples) => readonly Parser[]>> = {
  "versions, images and labels": modelParsers,
  "output of talosctl": talosctlParsers,
  "the Talos API": talosParsers,
  Kubernetes: kubernetesParsers,
  "arguments and profiles": inputsParsers,
  "annotations, Leases and journals": runParsers,
  "stored state": lifecycleParsers,
  "image factories and registries": imageFactoryParsers,
  backups: backupParsers,
  "the command line and stack files": cliParsers,
  "backup schedules": scheduleParsers,
};

/** Maximum length of an error message: it must fit a terminal and the engine's events. */
const maxMessageLength = 20_000;
/** Processor time for one input, in milliseconds: a hundred times what any input needs. */
const maxCpuMs = 5_000;

/** Mutated inputs per parser. `npm run test:all` tries more. */
const draws = testEnvironment[purposeVariable] === "all" ? 300 : 30;

describe(`parsers, fuzzed with ${draws} inputs each`, () => {
  let samples: Samples;
  before(async () => {
    samples = await createSamples();
  });

  for (const [what, parsersWith] of Object.entries(lists)) {
    it(`${what}: return a value or throw a known error, in bounded time`, async () => {
      for (const parser of parsersWith(samples)) {
        for (const sample of parser.samples)
          assert.ok(await givesValue(parser, sample), `${parser.name} refuses a good sample`);
        const property = fc.asyncProperty(parser.wrong, async (input) => {
          await givesValue(parser, input);
        });
        await fc.assert(property, { seed: 1, numRuns: draws });
      }
    });
  }
});

/** False if the input is rejected properly. Throws on any other behaviour. */
async function givesValue({ name, parse }: Parser, input: unknown): Promise<boolean> {
  const before = process.cpuUsage();
  let isValue = true;
  try {
    await parse(input);
  } catch (error) {
    if (!isOurs(error)) throw new Error(`${name} threw another error`, { cause: error });
    isValue = false;
    const { length } = error.message;
    assert.ok(length <= maxMessageLength, `${name} refused in ${length} characters`);
  }
  const { user } = process.cpuUsage(before);
  assert.ok(user <= maxCpuMs * 1_000, `${name} took ${Math.round(user / 1_000)} ms`);
  return isValue;
}

function isOurs(error: unknown): error is Error {
  return [UpgradeError, PortError, EncryptionError, StoreError, RunError].some(
    (kind) => error instanceof kind,
  );
}
