import assert from "node:assert/strict";
import fc from "fast-check";
import { RunError } from "@pulumi/pulumi";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { PortError } from "../../../provider/ports";
import { SealingError, StoreError } from "../../../provider/backup/ports";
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
  "marks, leases and journals": runParsers,
  "stored state": lifecycleParsers,
  "image factories and registries": imageFactoryParsers,
  backups: backupParsers,
  "the command line and stack files": cliParsers,
  "schedules of backups": scheduleParsers,
};

/** Longest message of an error, in characters: it must fit a terminal and the engine's events. */
const longestMessage = 20_000;
/** Processor time for one input, in milliseconds: a hundred times what any input needs. */
const longestMs = 5_000;

/** Wrong inputs for each parser. `npm run test:all` tries more. */
const draws = testEnvironment[purposeVariable] === "all" ? 300 : 30;

describe(`what others wrote, with ${draws} mistakes for each parser`, () => {
  let samples: Samples;
  before(async () => {
    samples = await createSamples();
  });

  for (const [what, parsersWith] of Object.entries(lists)) {
    it(`${what}: a value or an error of ours, soon`, async () => {
      for (const parser of parsersWith(samples)) {
        for (const sample of parser.samples)
          assert.ok(await givesValue(parser, sample), `${parser.name} refuses a good sample`);
        const property = fc.asyncProperty(parser.wrong, async (input) => {
          await givesValue(parser, input);
        });
        await fc.assert(property, { seed: 1, numRuns: draws, includeErrorInReport: true });
      }
    });
  }
});

/** False if the input is refused properly. Throws on any other behaviour. */
async function givesValue({ name, parse }: Parser, input: unknown): Promise<boolean> {
  const before = process.cpuUsage();
  let isValue = true;
  try {
    await parse(input);
  } catch (error) {
    if (!isOurs(error)) throw new Error(`${name} threw another error`, { cause: error });
    isValue = false;
    const { length } = error.message;
    assert.ok(length <= longestMessage, `${name} refused in ${length} characters`);
  }
  const { user } = process.cpuUsage(before);
  assert.ok(user <= longestMs * 1_000, `${name} took ${Math.round(user / 1_000)} ms`);
  return isValue;
}

function isOurs(error: unknown): error is Error {
  return [UpgradeError, PortError, SealingError, StoreError, RunError].some(
    (kind) => error instanceof kind,
  );
}
