import { mapValues } from '../../src/lib/data/map-values.js'
import type { Shape } from '../../src/model/catalog/shape.js'

/** Returns a value of the shape that is not the default of any field. */
export function sampleOf(shape: Shape): unknown {
  if (typeof shape === 'string')
    return { string: 'x', number: 7, boolean: true, strings: ['b', 'a'], object: { Key: 'x' } }[shape]
  if ('map' in shape) return { key: sampleOf(shape.map) }
  return 'struct' in shape ? mapValues(shape.struct, sampleOf) : [sampleOf({ struct: shape.structs })]
}
