import { rowNamed } from "../../simulation/interrupts/rows";
import { interruptedAtEveryEvent } from "./interrupted-at-every-event";

interruptedAtEveryEvent([rowNamed("5+3 legacy os one hop")], 2_400);
