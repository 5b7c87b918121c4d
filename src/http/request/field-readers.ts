import type { FieldTable } from '../../model/catalog/field-table.js'
import { mapMembers, type Shape } from '../../model/catalog/shape.js'
import { struct } from './decode.js'
import { anything, boolean, integer, list, map, string, type Decoder } from '../../lib/json/decoders.js'

export function readerOf(shape: Shape): Decoder<unknown> {
  if (typeof shape === 'string')
    return { string, number: integer, boolean, strings: list(string), object: map(anything) }[shape]
  if ('map' in shape) return map(readerOf(shape.map))
  return 'struct' in shape ? struct(mapMembers(shape.struct, readerOf)) : list(readerOf({ struct: shape.structs }))
}

/** Returns a reader for each field of the table, under its name in the HTTP API. */
export const readersOf = <Data extends object>({ apiFields }: FieldTable<Data>): Record<string, Decoder<unknown>> =>
  Object.fromEntries(apiFields.map(({ api, shape }) => [api, readerOf(shape)]))
