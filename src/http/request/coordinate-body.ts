import type { CoordinateUpdate } from '../../catalog/index.js'
import { decodeBody, struct, openStruct } from './decode.js'
import { MusterError } from '../../lib/errors.js'
import { list, string, type Decoder } from '../../lib/json/decoders.js'
import { DecodeError } from '../../lib/json/decode-error.js'

const number: Decoder<number> = value => {
  if (typeof value !== 'number') throw new DecodeError(': expected a number')
  return value
}

const coordinate = struct({ Vec: list(number), Error: number, Adjustment: number, Height: number })

const update = openStruct({ Node: string, Segment: string, Coord: coordinate })

/**
 * Parses the body of `PUT /v1/coordinate/update`.
 * @throws MusterError 400
 */
export function readCoordinateUpdate(body: Buffer): CoordinateUpdate {
  const { Node: node = '', Segment: segment = '', Coord: coord } = decodeBody(body, update)
  if (node === '') throw new MusterError('COORDINATE_INVALID', 'Must provide a node name', { status: 400 })
  if (segment !== '')
    throw new MusterError('COORDINATE_INVALID', `segment "${segment}" not found: there are no network segments`, {
      status: 400,
    })
  if (coord === undefined) throw new MusterError('COORDINATE_INVALID', 'Must provide a coordinate', { status: 400 })
  return {
    node,
    coordinate: {
      vec: coord.Vec ?? [],
      error: coord.Error ?? 0,
      adjustment: coord.Adjustment ?? 0,
      height: coord.Height ?? 0,
    },
  }
}
