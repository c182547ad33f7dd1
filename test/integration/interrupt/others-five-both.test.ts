import { rowNamed } from "../../simulation/interrupts/rows";
import { interruptedAtEveryEvent } from "./interrupted-at-every-event";

interruptedAtEveryEvent([rowNamed("5+3 lifecycle both one hop")], 3_000);
