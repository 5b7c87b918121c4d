import { ProtobufReader, ProtobufWriter, wire } from './protobuf.js'

/*
 * Describes a protobuf message once. Its encoder, its decoder and its TypeScript type follow from the description.
 */

export interface FieldType<Value> {
  readonly wireType: number
  /** The value of a field that is absent. */
  readonly zero: Value
  /** @param previous what was read for this field so far */
  read(reader: ProtobufReader, previous: Value): Value
  write(writer: ProtobufWriter, field: number, value: Value): void
}

export interface MessageType<Value> extends FieldType<Value> {
  readonly encode: (value: Value) => Buffer
  /**
   * Skips unknown fields. The bytes in the result are views into `bytes`.
   * @throws MalformedMessage
   */
  readonly decode: (bytes: Buffer) => Value
}

export type ValueOf<Type> = Type extends { readonly zero: infer Value } ? Value : never

const scalar = <Value>(
  wireType: number,
  zero: Value,
  read: (reader: ProtobufReader) => Value,
  write: FieldType<Value>['write'],
): FieldType<Value> => ({ wireType, zero, read, write })

const writeInteger = (writer: ProtobufWriter, field: number, value: number | boolean): void => {
  writer.integer(field, Number(value))
}
const writeDecimal = (writer: ProtobufWriter, field: number, value: string): void => {
  writer.unsigned(field, BigInt.asUintN(64, BigInt(value)))
}
const writeString = (writer: ProtobufWriter, field: number, value: string): void => {
  writer.bytes(field, Buffer.from(value))
}
/** Omits empty bytes, because programs in Go distinguish them from absent ones. */
const writeBytes = (writer: ProtobufWriter, field: number, value: Uint8Array): void => {
  if (value.length > 0) writer.bytes(field, value)
}

export const bool = scalar<boolean>(wire.varint, false, reader => reader.integer() !== 0, writeInteger)
/** A safe integer. Only one that is not negative can be written. */
export const integer = scalar<number>(wire.varint, 0, reader => reader.integer(), writeInteger)
/** As a decimal string. */
export const uint64 = scalar(wire.varint, '0', reader => String(reader.unsigned()), writeDecimal)
/** As a decimal string. */
export const int64 = scalar(wire.varint, '0', reader => String(BigInt.asIntN(64, reader.unsigned())), writeDecimal)
export const string = scalar<string>(wire.bytes, '', reader => reader.bytes().toString(), writeString)
export const bytes = scalar<Buffer>(wire.bytes, Buffer.alloc(0), reader => reader.bytes(), writeBytes)

/** A field that is written whenever it is set, even to its type's zero, as a member of a `oneof` must be. */
export const optional = <Value>(type: FieldType<Value>): FieldType<Value | undefined> => ({
  wireType: type.wireType,
  zero: undefined,
  read: reader => type.read(reader, type.zero),
  write: (writer, field, value) => {
    if (value !== undefined) type.write(writer, field, value)
  },
})

/** Only for strings and messages, since lists of numbers are packed. */
export function repeated<Item>(type: FieldType<Item>): FieldType<readonly Item[]> {
  const zero: Item[] = []
  return {
    wireType: type.wireType,
    zero,
    read: (reader, previous: Item[]) => {
      const items = previous === zero ? [] : previous
      items.push(type.read(reader, type.zero))
      return items
    },
    write: (writer, field, items) => {
      for (const item of items.toReversed()) type.write(writer, field, item)
    },
  }
}

/** An optional field whose message contains the message that is being described. */
export const recursive = <Value>(type: () => MessageType<Value>): FieldType<Value | undefined> => ({
  wireType: wire.bytes,
  zero: undefined,
  read: reader => type().read(reader, type().zero),
  write: (writer, field, value) => {
    if (value !== undefined) type().write(writer, field, value)
  },
})

type Fields = Readonly<Record<string, readonly [number: number, type: FieldType<unknown>]>>

type OptionalName<Some extends Fields> = {
  [Name in keyof Some]: undefined extends ValueOf<Some[Name][1]> ? Name : never
}[keyof Some]

type Message<Some extends Fields> = {
  readonly [Name in Exclude<keyof Some, OptionalName<Some>>]: ValueOf<Some[Name][1]>
} & { readonly [Name in OptionalName<Some>]?: ValueOf<Some[Name][1]> }

export function message<Some extends Fields>(fields: Some): MessageType<Message<Some>> {
  const members = Object.entries(fields).map(([name, [number, type]]) => ({ name, number, type }))
  const byTag = new Map(members.map(member => [member.number * 8 + member.type.wireType, member]))
  const required = members.filter(({ type }) => type.zero !== undefined)
  const zero = Object.fromEntries(required.map(({ name, type }) => [name, type.zero]))
  const lastFirst = members.toReversed()
  const readFields = (reader: ProtobufReader): Message<Some> => {
    const values = { ...zero }
    while (reader.more) {
      const tag = reader.tag()
      const member = byTag.get(tag)
      if (member === undefined) reader.skip(tag)
      else values[member.name] = member.type.read(reader, values[member.name])
    }
    return values as Message<Some>
  }
  const writeFields = (writer: ProtobufWriter, values: Readonly<Record<string, unknown>>): void => {
    for (const { name, number, type } of lastFirst) {
      const value = values[name]
      if (value !== type.zero) type.write(writer, number, value)
    }
  }
  return {
    wireType: wire.bytes,
    zero: zero as Message<Some>,
    read: reader => reader.message(readFields),
    write: (writer, field, value) => {
      writer.message(field, value, writeFields)
    },
    encode: value => {
      const writer = new ProtobufWriter()
      writeFields(writer, value)
      return writer.finish()
    },
    decode: encoded => readFields(new ProtobufReader(encoded)),
  }
}
