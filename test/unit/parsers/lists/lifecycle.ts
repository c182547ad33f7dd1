import { memoryFiles } from "../../../../simulator/in-process/memory-files";
import { memoryLeases } from "../../provider/lifecycle/support/memory-leases";
import { readDurations } from "../../../../provider/lifecycle/connect/durations-file";
import { outputsFor } from "../../../../provider/lifecycle/engine/outputs";
import { differsFromState } from "../../../../provider/lifecycle/engine/state-differences";
import { readStoredState } from "../../../../provider/lifecycle/engine/stored-state";
import { readMirrors, readPace } from "../../../../provider/adapters/system/environment";
import { unusedRetryWarnings } from "../../../../provider/plan/fallbacks";
import { unresolvedFallbacks } from "../../../../provider/state/fallbacks";
import { readRecords } from "../../../../provider/state/read-state";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { type Parser, readsJson, readsText } from "../parser";
import { inputs } from "./inputs";

const snapshot = buildSnapshot();

/** All outputs, as the current version stores them. */
const outputs = outputsFor(inputs, {
  snapshot,
  plan: ["Talos 1.12.0 to 1.13.0 on w-1"],
  lastUpgrade: {
    from: { talosVersion: "1.11.0", kubernetesVersion: "1.33.1" },
    to: { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
    started: "2026-11-22T10:00:00.000Z",
    finished: "2026-11-22T11:00:00.000Z",
    backup: { path: "/srv/a", size: 10, sha256: "ab", etcdRevision: 7 },
    durations: { workerMs: 100_000 },
  },
  talosctl: { path: "/bin/talosctl", version: "1.13.0", advice: "" },
  fallbacks: [
    {
      node: "demo-worker-1",
      kind: "old-slot",
      image: "a/b:v1.13.0",
      bootId: "b",
      extensions: ["c"],
    },
  ],
});

/** Uses a stored state in every call of the engine that reads it. */
function useState(properties: Readonly<Record<string, unknown>>): unknown {
  const state = readStoredState(properties);
  const request = buildRequest();
  const differs = differsFromState(request, state);
  const { lastUpgrade, talosctl, fallbacks } = state;
  const standing = unresolvedFallbacks(snapshot, { stored: fallbacks });
  const idle = unusedRetryWarnings(snapshot, standing, request);
  const written = outputsFor(inputs, { snapshot, plan: [], lastUpgrade, talosctl, fallbacks });
  // The state that we write must be readable again.
  return [differs, idle, readStoredState(written)];
}

/** The engine always passes an object, whatever is in the state file. */
function propertiesIn(text: string): Readonly<Record<string, unknown>> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // Text that is not JSON never reaches the provider.
  }
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}

const fileWith = (text: string) => ({
  readText: () => Promise.resolve(text),
  list: () => Promise.resolve([]),
});

export const lifecycleParsers = (): readonly Parser[] => [
  readsJson("readStoredState", [outputs], (text) => useState(propertiesIn(text))),
  readsJson(
    "readDurations",
    [{ kubernetesMs: 1_000, controlPlaneNodeMs: 2_000.5, workerMs: 3 }],
    (text) => readDurations({ directory: "/srv", clusterUid: "a" }, fileWith(text)),
  ),
  readsText(
    "readMirrors",
    ["factory.talos.dev=http://127.0.0.1:8080,ghcr.io=mirror.local"],
    readMirrors,
  ),
  readsText("readPace", ["0.5", "1", "0.05"], readPace),
  readsText(
    "readRecords",
    ['{"version":1,"clusterUid":"a","startedAt":"2026-11-23T09:00:00.000Z","nodes":[]}'],
    (text) => {
      const journals = { read: () => Promise.resolve(text), remove: () => Promise.resolve() };
      const cluster = { leases: memoryLeases(), journals };
      return readRecords({ request: buildRequest(), cluster, files: memoryFiles() }).runsOn("a");
    },
  ),
];
