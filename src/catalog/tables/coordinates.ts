import { invalidCoordinateReason, type Coordinate } from '../../model/catalog/coordinate.js'
import type { StoreEntry, Revision } from '../../store/index.js'
import { bytes, number, parse, text, unreadable } from '../fields.js'

export interface NodeCoordinate {
  readonly node: string
  readonly coordinate: Coordinate
  readonly created: Revision
  readonly modified: Revision
}

export const encodeCoordinate = (node: string, { vec, error, adjustment, height }: Coordinate): Uint8Array =>
  bytes({ node, vec, error, adjustment, height })

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeCoordinate(entry: StoreEntry): NodeCoordinate {
  const fields = parse(entry)
  const coordinate = {
    vec: Array.isArray(fields.vec) ? fields.vec.map(one => number(one, Number.NaN)) : [],
    error: number(fields.error, Number.NaN),
    adjustment: number(fields.adjustment, Number.NaN),
    height: number(fields.height, Number.NaN),
  }
  const error = invalidCoordinateReason(coordinate)
  if (error !== undefined) throw unreadable(entry.key, `is not a valid coordinate: ${error}`, undefined)
  return { node: text(fields.node), coordinate, created: entry.created, modified: entry.modified }
}
