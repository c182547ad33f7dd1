import { rowsOf } from "../../simulation/interrupts/rows";
import { interruptedAtEveryEvent } from "./interrupted-at-every-event";

interruptedAtEveryEvent(rowsOf("1+0", "1+1"), 4_500);
