import { DecodeError, Mismatch } from '../../lib/json/decode-error.js'
import { list, type Decoded, type Decoder } from '../../lib/json/decoders.js'
import { goObject } from '../../lib/json/go-object.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { BodyError, decodeFailed, parseJson } from './json-body.js'

/** With `ofNull`, an explicit null has that value. Otherwise, null is treated as a missing key or an empty body. */
type BodyDecoder<Value> = ((value: unknown) => Value) & { readonly ofNull?: Value }

type BodyFields = Readonly<Record<string, BodyDecoder<unknown>>>

/** The result of {@link struct}, in which every field is optional. */
export type DecodedFields<Fields> = { readonly [Key in keyof Fields]?: Decoded<Fields[Key]> }

/** A list that reads null as empty: for a whole body, and for keys whose absence has a different meaning. */
export const listOrNull = <Item>(item: Decoder<Item>): BodyDecoder<readonly Item[]> =>
  Object.assign(list(item), { ofNull: [] })

/** A {@link goObject} that rejects unknown keys. */
export const struct = <Fields extends BodyFields>(fields: Fields): Decoder<DecodedFields<Fields>> =>
  openStruct(fields, key => unknownField(key, Object.keys(fields)))

/** A {@link goObject} that ignores unknown keys, unless it has an error for them. */
export function openStruct<Fields extends BodyFields>(fields: Fields, unknownKey?: (key: string) => Error) {
  const rows = Object.entries(fields).map(
    ([key, decoder]) => [key.toLowerCase(), { to: key, label: key, decoder, ofNull: decoder.ofNull }] as const,
  )
  return goObject(new Map(rows), unknownKey) as Decoder<DecodedFields<Fields>>
}

/**
 * Decodes a JSON body.
 * @param prefix replaces `Request decode failed: ` in errors
 * @throws MusterError 400
 */
export function decodeBody<Value>(
  body: Buffer,
  decoder: BodyDecoder<Value>,
  prefix?: string,
  parse = parseJson,
): Value {
  try {
    // As in Go, a null body is empty; clients send it when they have no fields to set.
    return decoder(parse(body) ?? decoder.ofNull ?? {})
  } catch (error) {
    if (error instanceof DecodeError) throw new BodyError(describe(error), error.hint, prefix)
    throw error instanceof BodyError ? new BodyError(error.detail, error.hint, prefix) : error
  }
}

const describe = (error: DecodeError): string =>
  error instanceof Mismatch
    ? `${error.where || 'the body'}: expected ${error.expected}, got ${nameOf(error.value)}`
    : error.where + error.message

const nameOf = (value: unknown): string =>
  value === null
    ? 'null'
    : Array.isArray(value)
      ? 'a list'
      : typeof value === 'object'
        ? 'an object'
        : `a ${typeof value}`

/** Maximum length of an unknown key echoed in an error. */
const maxEchoedLength = 1024

function unknownField(rawKey: string, known: readonly string[]): Error {
  const near = nearest(rawKey, known)
  return decodeFailed(
    `json: unknown field ${JSON.stringify(rawKey.slice(0, maxEchoedLength))}`,
    near === undefined ? undefined : didYouMean(near),
  )
}
