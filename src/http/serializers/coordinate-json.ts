import type { NodeCoordinate } from '../../catalog/index.js'
import type { NodeCoordinateJson } from '../../model/api/catalog.js'
import type { Coordinate } from '../../model/catalog/coordinate.js'

export const coordinateJson = ({ vec, error, adjustment, height }: Coordinate) => ({
  Vec: vec,
  Error: error,
  Adjustment: adjustment,
  Height: height,
})

export const nodeCoordinateJson = ({
  node,
  coordinate,
}: Pick<NodeCoordinate, 'node' | 'coordinate'>): NodeCoordinateJson => ({
  Node: node,
  Segment: '',
  Coord: coordinateJson(coordinate),
})
