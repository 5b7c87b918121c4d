import { rawRoundTrip, type Coordinate } from '../../catalog/model/coordinate.js'

/** A distance in seconds that is too small to affect sorting by proximity. */
const noiseFloor = 50e-6

/**
 * Whether a coordinate differs from the last reported one by more than measurement noise: 2% of its magnitude, and at
 * least 50 µs.
 */
export function movedEnough(told: Coordinate, now: Coordinate): boolean {
  const way =
    rawRoundTrip(told, now)
    - told.height
    - now.height
    + Math.abs(told.height - now.height)
    + Math.abs(told.adjustment - now.adjustment)
  const size = Math.hypot(...told.vec) + told.height
  return way > Math.max(noiseFloor, size / 50) || Math.abs(told.error - now.error) > 0.05
}
