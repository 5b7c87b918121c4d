import { isObject, isZeroValue } from '../data/plain-data.js'
import { Mismatch } from './decode-error.js'
import { decodeMember, type Decoder } from './decoders.js'

export interface GoField {
  /** The key in the result; '' if the field is accepted and ignored. */
  readonly to: string
  readonly decoder: Decoder<unknown>
  /** The key in the path of an error. By default, it is spelled as in the document. */
  readonly label?: string
  /** The value for an explicit null. By default, null counts as a missing key. */
  readonly ofNull?: unknown
}

/**
 * Decodes an object as Go does: keys are case-insensitive, and if a key appears in two spellings, the last wins.
 * @param fields by key in lowercase
 * @param unknownKey returns the error for an unknown key. Unlike in Go, an unknown key with an empty value is ignored,
 * since newer clients send their unset fields.
 */
export const goObject =
  (fields: ReadonlyMap<string, GoField>, unknownKey?: (key: string) => Error): Decoder<Record<string, unknown>> =>
  value => {
    if (!isObject(value)) throw new Mismatch('an object', value)
    const decoded: Record<string, unknown> = {}
    for (const key in value) {
      const member = value[key] ?? null
      const field = fields.get(key.toLowerCase())
      if (field === undefined && unknownKey !== undefined && !isZeroValue(member)) throw unknownKey(key)
      if (field === undefined || field.to === '') continue
      if (member !== null) decoded[field.to] = decodeMember(field.decoder, member, field.label ?? key)
      else if (field.ofNull !== undefined) decoded[field.to] = field.ofNull
    }
    return decoded
  }
