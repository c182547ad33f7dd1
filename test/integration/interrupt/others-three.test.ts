import { rowsOf } from "../../simulation/interrupts/rows";
import { interruptedAtEveryEvent } from "./interrupted-at-every-event";

interruptedAtEveryEvent(rowsOf("3+2"), 4_200);
