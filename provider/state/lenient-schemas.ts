import { z } from "zod";

/** A malformed value counts as absent: any client may have written the record. */
export function orAbsent<Value>(
  schema: z.ZodType<Value>,
): z.ZodCatch<z.ZodOptional<z.ZodType<Value>>> {
  return schema.optional().catch(undefined);
}

/** A list without its malformed items. */
export function validItems<Item>(item: z.ZodType<Item>): z.ZodType<Item[]> {
  const items = z.array(z.unknown()).catch([]);
  return items.transform((all) => all.flatMap((each) => item.safeParse(each).data ?? []));
}
