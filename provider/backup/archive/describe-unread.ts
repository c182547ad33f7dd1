/** A sentence without its period: a store's message may already contain the location. */
export function describeUnread({
  place,
  reason,
}: Readonly<Record<"place" | "reason", string>>): string {
  return `${place} cannot be read: ${reason.replace(`${place}: `, "").replace(/\.$/, "")}`;
}
