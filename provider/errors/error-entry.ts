import type { Message } from "./message";

/** The values interpolated into a message. Formatted where the error is thrown. */
export type ErrorValues = Readonly<Record<string, Message | number>>;

/**
 * One kind of failure. `why` and `next` declare its values by destructuring them, and each default gives the value's
 * type. A value is required unless its default is `optional()`. The reference shows the title.
 */
export interface ErrorEntry<Values = ErrorValues> {
  /** A short sentence with a full stop: what happened. */
  readonly title: string;
  /** Why it happened. */
  readonly why: (values: Values) => Message;
  /** What the user should do next. */
  readonly next: (values: Values) => Message;
  /** How to continue despite the damage. It follows all other advice. */
  readonly accept?: (values: Values) => Message;
}

export type OptionalText = string & { readonly isOptional?: true };

/** The default of a value that may be omitted. */
export function optional(fallback = ""): OptionalText {
  return fallback;
}

export type OptionalMessage = Message & { readonly isOptional?: true };

/** The same for a value that can contain commands. The default of a required one is a `msg` template. */
export function optionalMessage(fallback: Message = ""): OptionalMessage {
  return fallback;
}

type RequiredNames<Read> = {
  [Name in keyof Read]-?: "isOptional" extends keyof NonNullable<Read[Name]> ? never : Name;
}[keyof Read];

type ValuesReadBy<Text> = Text extends (values: infer Read) => Message
  ? Read & Required<Pick<Read, RequiredNames<Read>>>
  : never;

/** The values that the message of an entry takes. */
export type EntryValues<Entry extends ErrorEntry<never>> = ValuesReadBy<Entry["why"]> &
  ValuesReadBy<Entry["next"]> &
  (Entry extends { accept: infer Text } ? ValuesReadBy<Text> : unknown);
