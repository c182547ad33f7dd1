import type { OptionalMessage } from "../error-entry";
import { type Message, joinMessages } from "../message";
import { explainAllow } from "../commands";

/** The last advice of an error whose cause an entry in `allow` may accept. `accept` is that command, if there is one. */
export function acceptAdvice({ accept }: { accept?: OptionalMessage }): Message {
  return accept ? explainAllow(accept) : "";
}

/** The same, after the advice on making the upgrade a repair. */
export function repairOrAcceptAdvice(values: {
  repair?: OptionalMessage;
  accept?: OptionalMessage;
}): Message {
  const advice = [values.repair ?? "", acceptAdvice(values)].filter((each) => each !== "");
  return joinMessages(advice, "\n");
}
