/** The values interpolated into a message. Formatted where the error is thrown. */
export type ErrorValues = Readonly<Record<string, string | number>>;

/** One kind of failure. */
export interface ErrorEntry {
  /** A short sentence with a full stop: what happened. */
  readonly title: string;
  /** Why it happened. */
  readonly why: (values: ErrorValues) => string;
  /** What the user should do next. */
  readonly next: (values: ErrorValues) => string;
}
