import type {
  ContainerProgram,
  ContainerStart,
} from "../../../simulator/cluster/kubernetes/container-programs";
import { type ApplicationStack, crash, everywhere, minuteMs } from "./applications";

export type Pick = <T>(items: readonly T[]) => T;

export const workloadKinds = {
  "one replica": (stack, app) => stack.add("Deployment", app, 1),
  "three replicas": (stack, app) => stack.add("Deployment", app, 3),
  StatefulSet: (stack, app) => stack.add("StatefulSet", app, 1),
  "local volume": (stack, app, pick) =>
    stack.add("Deployment", app, 1, stack.volumeOn(stack.host(pick([0, 1, 2])), app)),
  DaemonSet: (stack, app) => stack.add("DaemonSet", app, 0, everywhere),
} satisfies Record<string, (stack: ApplicationStack, app: string, pick: Pick) => unknown>;

/** Whether this start is on a faulty Talos. If so, the symptom shows after this many seconds. */
type Strikes = (start: ContainerStart, seconds: number) => boolean;

export const guiltySymptoms = {
  "is killed": (strikes, exitsAfter) => ({
    behave: (start) => (strikes(start, exitsAfter) ? { exitsAfter } : {}),
  }),
  "turns unready": (strikes, unreadyAfter) => ({
    behave: (start) => (strikes(start, unreadyAfter) ? { unreadyAfter } : {}),
  }),
  "exits before it is ready": (strikes, exitsAfter) => ({
    behave: (start) => (strikes(start, 0) ? { ...crash, exitsAfter } : {}),
  }),
  "is never ready": (strikes) => ({
    behave: (start) => (strikes(start, 0) ? { readyAfter: Infinity } : {}),
  }),
  "is never created": (strikes) => ({
    creatingSeconds: (start) => (strikes(start, 0) ? Infinity : 0),
  }),
} satisfies Record<string, (strikes: Strikes, seconds: number) => Partial<ContainerProgram>>;

interface InnocentCause {
  readonly stack: ApplicationStack;
  readonly app: string;
  readonly seconds: number;
  readonly pick: Pick;
}

/** Pods crash for a while, from a drawn moment of the upgrade on. */
function outage({ stack, app, pick }: InnocentCause, killsRunning: boolean): void {
  let until = 0;
  const minutes = pick([1, 4, 45]);
  const kill = stack.program(app, { behave: () => (stack.clock.now() < until ? crash : {}) });
  stack.afterHosts(pick(["down", "uncordon"]), pick([1, 2]), () => {
    until = stack.clock.now() + minutes * minuteMs;
    if (killsRunning) kill();
  });
}

export const innocentSymptoms = {
  "starts slowly": ({ stack, app, seconds }) =>
    stack.program(app, { behave: () => ({ readyAfter: seconds }) }),
  "sometimes waits for its volume": ({ stack, app, seconds, pick }) =>
    stack.program(app, { creatingSeconds: () => pick([5, seconds]) }),
  "crashes after any start": ({ stack, app, seconds, pick }) => {
    const times = pick([1, 2, 3]);
    stack.program(app, {
      behave: ({ crashes }) => (crashes < times ? { exitsAfter: seconds } : {}),
    });
  },
  "crashes while its database is down": ({ stack, app, seconds }) => {
    const database = `${app}-db`;
    stack.add("StatefulSet", database);
    stack.program(database, { behave: () => ({ readyAfter: seconds }) });
    stack.program(app, { behave: () => (stack.ready(database) > 0 ? {} : crash) });
  },
  "loses an external service": (cause) => outage(cause, true),
  "gets a bad ConfigMap": (cause) => outage(cause, false),
} satisfies Record<string, (cause: InnocentCause) => unknown>;
