import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

/** A protobuf field to decode. */
export interface Field<Value> {
  readonly number: number;
  readonly type: WireType;
  /** The value if the field is not in the message. */
  readonly absent: Value;
  /** Reads the next occurrence of the field. `before` is the value so far. */
  read(reader: BinaryReader, before: Value): Value;
}

/** The fields to decode, by name. All others are skipped. */
export type Fields = Readonly<Record<string, Field<unknown>>>;

export type Message<Shape extends Fields> = {
  readonly [Name in keyof Shape]: Shape[Name] extends Field<infer Value> ? Value : never;
};

export function text(number: number): Field<string> {
  const read = (reader: BinaryReader): string => reader.string();
  return { number, type: WireType.LengthDelimited, absent: "", read };
}

export function bytes(number: number): Field<Uint8Array> {
  const read = (reader: BinaryReader): Uint8Array => reader.bytes();
  return { number, type: WireType.LengthDelimited, absent: new Uint8Array(), read };
}

export function flag(number: number): Field<boolean> {
  return { number, type: WireType.Varint, absent: false, read: (reader) => reader.bool() };
}

/** An enum field. */
export function choice(number: number): Field<number> {
  return { number, type: WireType.Varint, absent: 0, read: (reader) => reader.int32() };
}

/** An int32 field of a oneof, in which zero differs from absent. */
export function optionalInteger(number: number): Field<number | undefined> {
  return { number, type: WireType.Varint, absent: undefined, read: (reader) => reader.int32() };
}

/** A uint64 field. */
export function integer(number: number): Field<bigint> {
  const read = (reader: BinaryReader): bigint => BigInt(reader.uint64());
  return { number, type: WireType.Varint, absent: 0n, read };
}

export function message<Shape extends Fields>(
  number: number,
  fields: Shape,
): Field<Message<Shape> | undefined> {
  const read = (reader: BinaryReader): Message<Shape> => decode(fields, reader.bytes());
  return { number, type: WireType.LengthDelimited, absent: undefined, read };
}

/** A repeated field. */
export function each<Value>(field: Field<Value>): Field<readonly NonNullable<Value>[]> {
  return {
    ...field,
    absent: [],
    read: (reader, before) => [...before, field.read(reader, field.absent) as NonNullable<Value>],
  };
}

/** Throws if the bytes are not a valid message. */
export function decode<Shape extends Fields>(fields: Shape, encoded: Uint8Array): Message<Shape> {
  const known = Object.entries(fields);
  const values = Object.fromEntries(known.map(([name, { absent }]) => [name, absent]));
  const reader = new BinaryReader(encoded);
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag();
    const found = known.find(([, field]) => field.number === number && field.type === type);
    if (found === undefined) reader.skip(type, number);
    else values[found[0]] = found[1].read(reader, values[found[0]]);
  }
  return values as Message<Shape>;
}

/** The values of a message whose fields are numbered consecutively from 1. Undefined omits a field. */
export type Request = readonly (string | number | Request | undefined)[];

export function encode(values: Request): Buffer {
  const writer = new BinaryWriter();
  for (const [index, value] of values.entries()) {
    if (value === undefined) continue;
    if (typeof value === "string") writer.tag(index + 1, WireType.LengthDelimited).string(value);
    else if (typeof value === "number") writer.tag(index + 1, WireType.Varint).int32(value);
    else writer.tag(index + 1, WireType.LengthDelimited).bytes(encode(value));
  }
  return Buffer.from(writer.finish());
}
