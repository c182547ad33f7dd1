import type { ApplicationStack } from "../applications";
import type { Culprit } from "./culprits";
import type { Row } from "./row";

export interface Scene {
  readonly stack: ApplicationStack;
  readonly row: Row;
  readonly culprit: Culprit;
}

/** Whether the fault is still there, and has shown in something that a client of the cluster can read. */
export type IsShowing = () => boolean;
