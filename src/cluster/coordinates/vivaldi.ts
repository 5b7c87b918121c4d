import {
  invalidCoordinateReason,
  dimensions,
  maxCoordinateError,
  minCoordinateHeight,
  rawRoundTrip,
  startCoordinate,
  type Coordinate,
} from '../../model/catalog/coordinate.js'

/*
 * The Vivaldi algorithm as Serf implements it: distances between network coordinates estimate round-trip times. A
 * coordinate's `error` is its uncertainty, and its `adjustment` an offset for what the geometry cannot express.
 */

/**
 * A node's coordinate and its recent estimation errors in seconds, oldest first, from which the adjustment is computed.
 */
export interface VivaldiState {
  readonly coordinate: Coordinate
  readonly residuals: readonly number[]
}

export const initialVivaldiState: VivaldiState = { coordinate: startCoordinate, residuals: [] }

/**
 * How quickly the error and the coordinate adapt to measurements: c_e and c_c in the Vivaldi paper, with Serf's values.
 */
const errorGain = 0.25
const forceGain = 0.25
/** Number of residuals used to compute the adjustment. */
const window = 20
/** Slowly pulls all coordinates toward the origin to prevent drift. In seconds; a larger value pulls less. */
const gravity = 150
/** Longer round trips do not reflect network distance. */
const maxRoundTripSeconds = 10
/** Differences below this many seconds are ignored. */
const zeroThreshold = 1e-6

export const isRoundTrip = (seconds: number): boolean =>
  Number.isFinite(seconds) && seconds >= 0 && seconds <= maxRoundTripSeconds

/**
 * Applies one round-trip measurement (in seconds) to a node at `other`. The coordinate moves along the line between the
 * two in proportion to the estimation error and to its own uncertainty. Returns undefined for invalid input: NaN,
 * negative, above 10 s, or a bad coordinate.
 * @param random returns a value in [0, 1); chooses the direction if both coordinates coincide
 */
export function applyMeasurement(
  state: VivaldiState,
  other: Coordinate,
  roundTrip: number,
  random: () => number,
): VivaldiState | undefined {
  if (!isRoundTrip(roundTrip) || invalidCoordinateReason(other) !== undefined) return undefined
  const measured = Math.max(roundTrip, zeroThreshold)
  const pulled = updateVivaldi(state.coordinate, other, measured, random)
  const residuals = [...state.residuals, measured - rawRoundTrip(pulled, other)].slice(-window)
  const adjustment = residuals.reduce((sum, one) => sum + one, 0) / (2 * window)
  const coordinate = applyGravity({ ...pulled, adjustment }, random)
  // Malicious peers can cause invalid values. Reset to the origin instead of keeping them.
  return invalidCoordinateReason(coordinate) === undefined ? { coordinate, residuals } : initialVivaldiState
}

function updateVivaldi(local: Coordinate, other: Coordinate, measured: number, random: () => number): Coordinate {
  const estimate = rawRoundTrip(local, other)
  const weight = local.error / Math.max(local.error + other.error, zeroThreshold)
  const relativeError = Math.abs(estimate - measured) / measured
  const error = Math.min(
    errorGain * weight * relativeError + local.error * (1 - errorGain * weight),
    maxCoordinateError,
  )
  return applyForce({ ...local, error }, other, forceGain * weight * (measured - estimate), random)
}

function applyGravity(local: Coordinate, random: () => number): Coordinate {
  const distance = rawRoundTrip(local, startCoordinate)
  return applyForce(local, startCoordinate, -((distance / gravity) ** 2), random)
}

/**
 * Moves a coordinate `force` seconds away from `from` (toward it if negative) and adjusts its height proportionally.
 */
function applyForce(local: Coordinate, from: Coordinate, force: number, random: () => number): Coordinate {
  const { direction, distance } = unitVector(local.vec, from.vec, random)
  const vec = local.vec.map((one, i) => one + (direction[i] ?? 0) * force)
  const height =
    distance > zeroThreshold
      ? Math.max(((local.height + from.height) * force) / distance + local.height, minCoordinateHeight)
      : local.height
  return { ...local, vec, height }
}

/** Returns the unit vector from `b` to `a` (random if they coincide) and their distance. */
function unitVector(
  a: readonly number[],
  b: readonly number[],
  random: () => number,
): { readonly direction: readonly number[]; readonly distance: number } {
  const difference = a.map((one, i) => one - (b[i] ?? 0))
  const distance = Math.hypot(...difference)
  if (distance > zeroThreshold) return { direction: difference.map(one => one / distance), distance }
  const randomVector = Array.from({ length: dimensions }, () => random() - 0.5)
  const length = Math.hypot(...randomVector)
  return {
    direction:
      length > zeroThreshold ? randomVector.map(one => one / length) : randomVector.map((_, i) => (i === 0 ? 1 : 0)),
    distance: 0,
  }
}
