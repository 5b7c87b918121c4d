import t from 'tap'
import { dimensions, roundTrip, startCoordinate, type Coordinate } from '../../../src/model/catalog/coordinate.js'
import { CoordinateEstimator, median } from '../../../src/cluster/coordinates/estimator.js'
import { applyMeasurement, initialVivaldiState, type VivaldiState } from '../../../src/cluster/coordinates/vivaldi.js'
import fc from '../../support/fast-check.js'

/** A seeded generator of numbers in [0, 1). */
function seeded(seed: number): () => number {
  let state = seed >>> 0
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return state / 0x1_0000_0000
  }
}

/** Runs some rounds, in each of which every machine measures one random peer. */
function settle(
  machines: number,
  rounds: number,
  measure: (a: number, b: number) => number,
  random: () => number,
): readonly VivaldiState[] {
  const states = Array.from({ length: machines }, () => initialVivaldiState)
  for (let round = 0; round < rounds; round++) {
    for (let one = 0; one < machines; one++) {
      const other = (one + 1 + Math.floor(random() * (machines - 1))) % machines
      const own = states[one]
      const theirs = states[other]
      if (own === undefined || theirs === undefined) continue
      states[one] = applyMeasurement(own, theirs.coordinate, measure(one, other), random) ?? own
    }
  }
  return states
}

/** Returns the mean relative error of the estimates. */
function relativeError(states: readonly VivaldiState[], measure: (a: number, b: number) => number): number {
  let sum = 0
  let count = 0
  for (const [a, one] of states.entries())
    for (const [b, other] of states.entries()) {
      if (a === b) continue
      sum += Math.abs(roundTrip(one.coordinate, other.coordinate) - measure(a, b)) / measure(a, b)
      count++
    }
  return sum / count
}

const matrices: readonly {
  readonly name: string
  readonly machines: number
  readonly measure: (a: number, b: number) => number
  readonly most: number
}[] = [
  { name: 'two', machines: 2, measure: () => 0.02, most: 0.1 },
  { name: 'a line', machines: 8, measure: (a, b) => 0.01 * Math.abs(a - b), most: 0.1 },
  {
    name: 'a grid',
    machines: 25,
    measure: (a, b) => 0.01 * Math.hypot((a % 5) - (b % 5), Math.floor(a / 5) - Math.floor(b / 5)),
    most: 0.1,
  },
  { name: 'two datacenters', machines: 16, measure: (a, b) => (a < 8 === b < 8 ? 0.001 : 0.1), most: 0.3 },
  {
    name: 'a circle',
    machines: 16,
    measure: (a, b) => 0.2 * Math.abs(Math.sin((Math.PI * (a - b)) / 16)) + 0.001,
    most: 0.15,
  },
  {
    name: 'an access link of different length per machine',
    machines: 12,
    measure: (a, b) => 0.002 * (a + 1) + 0.002 * (b + 1) + 0.01,
    most: 0.15,
  },
]

void t.test('Vivaldi estimates converge toward the measured round-trip times', t => {
  for (const { name, machines, measure, most } of matrices) {
    const before = relativeError(
      Array.from({ length: machines }, () => initialVivaldiState),
      measure,
    )
    const states = settle(machines, 1000, measure, seeded(7))
    const after = relativeError(states, measure)
    t.ok(after < most, `${name}: error ${after.toFixed(3)}, initially ${before.toFixed(3)}`)
    t.ok(
      states.every(({ coordinate }) => coordinate.error < 1),
      `${name}: every machine's own error estimate has fallen below 1`,
    )
  }
  t.end()
})

void t.test('Vivaldi puts machines of the same datacenter nearer than others, despite noisy measurements', t => {
  fc.assert(
    fc.property(fc.integer({ min: 0, max: 2 ** 31 }), seed => {
      const random = seeded(seed)
      const states = settle(12, 300, (a, b) => (a % 3 === b % 3 ? 0.002 : 0.05) * (0.8 + random() * 0.4), random)
      return states.every((one, a) => {
        const to = (same: boolean): readonly number[] =>
          states.flatMap((other, b) =>
            a !== b && (a % 3 === b % 3) === same ? [roundTrip(one.coordinate, other.coordinate)] : [],
          )
        return Math.max(...to(true)) < Math.min(...to(false))
      })
    }),
    { numRuns: 30 },
  )
  t.pass('for thirty seeds')
  t.end()
})

const anyNumber = fc.oneof(
  fc.double(),
  fc.constantFrom(Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, -1, 0, 1e308),
)
const anyCoordinate = fc.record({
  vec: fc.array(anyNumber, { minLength: 0, maxLength: 10 }),
  error: anyNumber,
  adjustment: anyNumber,
  height: anyNumber,
})

void t.test('no measurement or peer coordinate, however hostile, produces an invalid Vivaldi coordinate', t => {
  fc.assert(
    fc.property(fc.array(fc.tuple(anyCoordinate, anyNumber), { maxLength: 30 }), fc.integer(), (measures, seed) => {
      const random = seeded(seed)
      const estimator = new CoordinateEstimator(random)
      for (const [other, took] of measures) estimator.observe('x', took, other)
      const { vec, error, adjustment, height } = estimator.coordinate
      return (
        vec.length === dimensions
        && [...vec, error, adjustment, height].every(Number.isFinite)
        && height > 0
        && Number.isFinite(roundTrip(estimator.coordinate, startCoordinate))
      )
    }),
    { numRuns: 500 },
  )
  t.pass()
  t.end()
})

void t.test('Vivaldi ignores invalid round-trip times and invalid peer coordinates', t => {
  const far: Coordinate = { ...startCoordinate, vec: startCoordinate.vec.map(() => 0.1) }
  const random = seeded(1)
  for (const took of [Number.NaN, Number.POSITIVE_INFINITY, -0.001, 10.001, 1e9])
    t.equal(applyMeasurement(initialVivaldiState, far, took, random), undefined, String(took))
  t.equal(
    applyMeasurement(initialVivaldiState, { ...far, vec: [1, 2] }, 0.1, random),
    undefined,
    'another number of dimensions',
  )
  t.equal(applyMeasurement(initialVivaldiState, { ...far, height: Number.NaN }, 0.1, random), undefined)
  t.ok(applyMeasurement(initialVivaldiState, far, 0, random), 'a round-trip time of 0 is valid')
  t.ok(applyMeasurement(initialVivaldiState, far, 10, random))
  t.end()
})

void t.test('the network coordinate estimator ignores a single outlier among round-trip times', t => {
  const estimator = new CoordinateEstimator(seeded(3))
  for (let i = 0; i < 50; i++) estimator.observe('a', 0.01, startCoordinate)
  const before = roundTrip(estimator.coordinate, startCoordinate)
  estimator.observe('a', 5, startCoordinate)
  t.ok(Math.abs(roundTrip(estimator.coordinate, startCoordinate) - before) < 0.002)
  t.equal(estimator.roundTripTo('a'), 0.01)
  estimator.forget('a')
  t.equal(estimator.roundTripTo('a'), undefined)
  t.end()
})

void t.test('median returns the middle value, the lower one for an even count, and NaN for an empty list', t => {
  for (const [numbers, middle] of [
    [[3], 3],
    [[1, 9], 1],
    [[9, 1, 5], 5],
    [[4, 1, 3, 2], 2],
  ] as const)
    t.equal(median(numbers), middle)
  t.ok(Number.isNaN(median([])))
  t.end()
})
