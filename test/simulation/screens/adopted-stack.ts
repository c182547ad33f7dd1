import { wrapText } from "../../../provider/errors/wrap";
import { readView } from "../../../cli/plan/read-view";
import { describeBlockers, describeDetails, describeView } from "../../../cli/plan/view";
import { describeStatus, readStatus } from "../../../cli/status";
import { openScreen } from "../../../provider/errors/screen";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { createLifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import { requireRequest } from "../../../provider/lifecycle/engine/failures";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import { plainPaint } from "../../unit/cli/command-line/paint";
import { startProcess } from "../runner/engine-process";
import { talosconfig } from "../runner/fixture";
import { up } from "../runner/pulumi";
import { simulatedStack } from "../simulated-stack";

/** `preview` and `up` return what Pulumi prints under Diagnostics for the resource. */
export async function adoptedStack(options: CreateClusterOptions) {
  const { talosVersion = "1.13.4", kubernetesVersion = "1.35.1" } = options;
  const running = { talosVersion, kubernetesVersion };
  const { sim, files, state, settle, wait } = simulatedStack({ ...running, ...options });
  const start = () =>
    startProcess({ sim, files, name: `job-${sim.clock.now()}`, onLine: () => undefined })
      .dependencies;
  const inputsFor = async (request: Properties): Promise<Properties> => ({
    ...running,
    talosconfig: await talosconfig(),
    backup: { directory: "/backups" },
    __urn: "urn:pulumi:prod::clusters::pulumi-nodejs:dynamic/talos:Talos::cluster",
    ...request,
  });
  const overviews: string[] = [];
  const run = async (isPreview: boolean, request: Properties): Promise<string> => {
    const lines: string[] = [];
    const dependencies = start();
    const lifecycle = createLifecycle({
      ...dependencies,
      openProgress: (urn, screen = openScreen(undefined)) => ({
        ...dependencies.openProgress(urn),
        info: (line, kind) => {
          if (kind !== "progress") lines.push(screen(line));
        },
        warn: (line) => void lines.push(`warning: ${screen(line)}`),
        overview: (text) => void overviews.push(text),
      }),
    });
    const news = { ...(await inputsFor(request)), __provider: "simulated", __run: { isPreview } };
    if (isPreview) {
      const { failures } = await settle(lifecycle.check(state.inputs, news));
      lines.push(...failures.map(({ reason }) => `error: ${reason}`));
    } else {
      const outcome = await settle(up(lifecycle, state, news));
      if (outcome.kind !== "done")
        lines.push(...outcome.reasons.map(({ text }) => `error: ${text}`));
    }
    return `${lines.join("\n")}\n`;
  };
  const parse = async (request: Properties) =>
    requireRequest(parseRequest(await inputsFor(request), start().inputContext()));
  await run(false, {});
  return {
    sim,
    wait,
    /** The progress lines of all updates so far. */
    overviews,
    preview: (request: Properties) => run(true, request),
    up: (request: Properties) => run(false, request),
    /** What the command prints on a terminal of 100 columns, without and with `--details`. */
    plan: async (request: Properties) => {
      const reading = readView(await parse(request), { checksBackup: false }, start());
      const { view } = await settle(reading);
      const summary = describeView(view, plainPaint) + describeBlockers(view, plainPaint);
      const details = describeDetails(view, plainPaint, openScreen(undefined));
      return { view, text: wrapText(summary, 100), details };
    },
    status: async (request: Properties) =>
      describeStatus(
        await settle(readStatus(await parse(request), true, start())),
        sim.clock.now(),
      ),
  };
}

/** The rows that the text takes below Pulumi's indentation on a terminal of 100 columns, without commands and nodes. */
export function rowsOf(screen: string, indent = 4): number {
  return screen
    .trimEnd()
    .split("\n")
    .filter((line) => !/^ +(?:pulumi|kubectl|talosctl|npx) |^\[demo-/.test(line))
    .reduce((rows, { length }) => rows + Math.max(1, Math.ceil((indent + length) / 100)), 0);
}
