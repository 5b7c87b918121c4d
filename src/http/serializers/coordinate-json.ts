import type { NodeCoordinate } from '../../catalog/index.js'
import type { Coordinate } from '../../model/catalog/coordinate.js'

export const coordinateJson = ({ vec, error, adjustment, height }: Coordinate) => ({
  Vec: vec,
  Error: error,
  Adjustment: adjustment,
  Height: height,
})

export const nodeCoordinateJson = ({ node, coordinate }: NodeCoordinate) => ({
  Node: node,
  Segment: '',
  Coord: coordinateJson(coordinate),
})
