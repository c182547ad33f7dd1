import { z } from "zod";
import { parseVersion } from "../version";

type Immutable<Value> = Value extends object
  ? { readonly [Key in keyof Value]: Immutable<Value[Key]> }
  : Value;

/** The type of what a schema reads. */
export type Parsed<Schema extends z.ZodType> = Immutable<z.output<Schema>>;

/** For a type that is also used outside the record. A schema drops unlisted fields, so a missing one must not compile. */
export type ShapeOf<Stored> = { readonly [Key in keyof NonNullable<Stored>]-?: z.ZodType };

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

export const version = z.string().transform(parseVersion).pipe(z.string());
/** Stored only if it is true. */
export const optionalFlag = orAbsent(z.literal(true));
export const flag = z.boolean().catch(false);
/** For text that becomes part of a printed command. */
export const word = z.string().regex(/^[\w.-]{1,253}$/);
export const template = z.string().max(1_024);
export const names = z.array(z.string().max(1_024)).max(16);
