/**
 * A Vivaldi network coordinate as in Consul and Serf, in seconds. `vec` has {@link dimensions} elements. `height` is
 * the access-link latency that every round trip incurs. `adjustment` corrects for what the model cannot express.
 * `error` (unitless, at most 1.5) is the uncertainty.
 */
export interface Coordinate {
  readonly vec: readonly number[]
  readonly error: number
  readonly adjustment: number
  readonly height: number
}

export const dimensions = 8

/** The maximum error, which is also the error of an unmeasured coordinate. */
export const maxCoordinateError = 1.5

/** Minimum height in seconds, so that no distance is zero. */
export const minCoordinateHeight = 10e-6

export const startCoordinate: Coordinate = {
  vec: Array.from({ length: dimensions }, () => 0),
  error: maxCoordinateError,
  adjustment: 0,
  height: minCoordinateHeight,
}

/** Validates a received coordinate. Returns Consul's error message, or undefined if it is valid. */
export function invalidCoordinateReason({ vec, error, adjustment, height }: Coordinate): string | undefined {
  if (![...vec, error, adjustment, height].every(Number.isFinite)) return 'invalid coordinate'
  return vec.length === dimensions ? undefined : 'incompatible coordinate'
}

/** Parses a received coordinate. Returns undefined if it is invalid. */
export function readCoordinate(value: unknown): Coordinate | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  const { vec, error, adjustment, height } = value as Readonly<Record<string, unknown>>
  if (
    !Array.isArray(vec)
    || vec.length !== dimensions
    || !vec.every(isNumber)
    || !isNumber(error)
    || !isNumber(adjustment)
    || !isNumber(height)
  )
    return undefined
  return { vec: vec.slice(), error, adjustment, height }
}

const isNumber = (value: unknown): value is number => typeof value === 'number' && Number.isFinite(value)

export const sameCoordinate = (a: Coordinate, b: Coordinate): boolean =>
  a.error === b.error
  && a.adjustment === b.adjustment
  && a.height === b.height
  && a.vec.length === b.vec.length
  && a.vec.every((one, i) => one === b.vec[i])

/** Returns the distance between two coordinates in seconds, without adjustments. */
export const rawRoundTrip = (a: Coordinate, b: Coordinate): number =>
  Math.hypot(...a.vec.map((one, i) => one - (b.vec[i] ?? 0))) + a.height + b.height

/** Returns the estimated round-trip time in seconds. Adjustments are ignored if they would make it negative. */
export function roundTrip(a: Coordinate, b: Coordinate): number {
  const raw = rawRoundTrip(a, b)
  const adjusted = raw + a.adjustment + b.adjustment
  return adjusted > 0 ? adjusted : raw
}
