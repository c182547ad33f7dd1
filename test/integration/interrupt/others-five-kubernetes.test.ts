import { rowNamed } from "../../simulation/interrupts/rows";
import { interruptedAtEveryEvent } from "./interrupted-at-every-event";

interruptedAtEveryEvent([rowNamed("5+3 lifecycle k8s two hops")], 1_300);
