import { invalidCoordinateReason, sameCoordinate, type Coordinate } from '../../../model/catalog/coordinate.js'
import { MusterError } from '../../../lib/errors.js'
import type { CatalogCommand } from '../../api.js'
import { coordinateKey } from '../../keys.js'
import { encodeCoordinate } from '../../tables/coordinates.js'
import { drafted } from '../draft.js'

export interface CoordinateUpdate {
  readonly node: string
  readonly coordinate: Coordinate
}

/**
 * Writes the coordinates that changed and returns how many. Skips unknown nodes, and the last update for a node wins.
 * Rejects with COORDINATE_INVALID if any coordinate is invalid.
 */
export const updateCoordinates = (updates: readonly CoordinateUpdate[]): CatalogCommand<number> =>
  drafted((draft, state) => {
    for (const { node, coordinate } of new Map(updates.map(update => [update.node.toLowerCase(), update])).values()) {
      const problem = invalidCoordinateReason(coordinate)
      if (problem !== undefined) throw new MusterError('COORDINATE_INVALID', problem)
      const found = draft.nodeNamed(node)
      if (found === undefined) continue
      const existing = state.coordinates.get(found.node)
      if (existing !== undefined && sameCoordinate(existing.coordinate, coordinate)) continue
      draft.requireNode(found.node)
      draft.put(coordinateKey(found.node), encodeCoordinate(found.node, coordinate))
    }
    return draft.size
  })
