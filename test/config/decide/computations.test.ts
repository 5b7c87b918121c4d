import assert from 'node:assert/strict'
import t from 'tap'
import { cached, uncached } from '../../../src/config/decide/computations.js'
import { decide, type Decision } from '../../../src/config/decide/decide.js'
import { noMemory } from '../../../src/config/decide/memory.js'
import type { Cause } from '../../../src/config/decide/occasion.js'
import { decodeMemory } from '../../../src/config/decode-memory.js'
import { OverlayMap } from '../../../src/lib/data/overlay-map.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'
import { edited, emptyDisk, occasion, store, type Edit } from './fake-disk.js'
import { runAtOnce } from '../../../src/lib/async/in-slices.js'

const id = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'm7')
const check = fc.constantFrom(
  { ttl: '1m' },
  { id: 'c1', ttl: '1m' },
  { alias_service: 'a' },
  { args: ['x'], interval: '5s' },
)
const service = fc.record({ name: id, port: fc.nat(2), checks: fc.array(check, { maxLength: 1 }) })
const services = fc.record({ services: fc.array(service, { maxLength: 2 }) })
const content = fc.oneof(
  { weight: 8, arbitrary: services },
  fc.record({ check: fc.record({ name: fc.constantFrom('c1', 'c2'), service_id: id, ttl: fc.constant('1m') }) }),
  fc.record({ check_output_max_size: fc.constantFrom(100, 200), enable_local_script_checks: fc.boolean() }),
  fc.constantFrom(
    { log_level: 'LOUD' },
    { watches: [{ type: 'nodes', args: ['x'] }] },
    { kv: [{ key: 'k', value: '' }] },
  ),
  { weight: 2, arbitrary: fc.constantFrom('', '{', undefined) },
)
const file = fc.constantFrom('0.json', '1.json', '2.json', '3.json', '4.hcl', 'REVISION')
/** Enough files to merge an `OverlayMap`. */
const manyFiles = fc
  .constantFrom(60, 110)
  .map(length => Object.fromEntries(Array.from({ length }, (_, i) => [`m${i}.json`, { service: { name: `m${i}` } }])))
const oneFile = fc.tuple(file, content).map(([name, value]): Edit => {
  const isHcl = name.endsWith('.hcl') && typeof value === 'object'
  return {
    [name]: isHcl
      ? JSON.stringify(value)
          .slice(1, -1)
          .replaceAll(/,?"(\w+)":/g, '\n$1 = ')
      : value,
  }
})
const step = fc.record({
  edit: fc.oneof({ weight: 40, arbitrary: oneFile }, manyFiles),
  cause: fc.oneof(
    { weight: 8, arbitrary: fc.constant<Cause>('file-event') },
    fc.constantFrom<Cause>('reload', 'start'),
  ),
  pause: fc.constantFrom(10, 10, 2500, 5000),
  known: fc.subarray(['a', 'b']),
  isDiscarded: fc.constantFrom(false, false, false, false, true),
})

/** Copies data into a form in which the order of a map's keys does not matter. */
function comparable(value: unknown): unknown {
  if (value instanceof Map || value instanceof OverlayMap)
    return new Map([...(value as Map<unknown, unknown>)].map(([key, item]) => [key, comparable(item)]))
  if (value instanceof Set) return new Set([...value].map(comparable))
  if (Array.isArray(value)) return value.map(comparable)
  if (typeof value !== 'object' || value === null) return typeof value === 'function' ? 'a function' : value
  // A claim refers back to its contribution.
  const fields = Object.entries(value).filter(([key]) => key !== 'claim' && key !== 'contribution')
  return Object.fromEntries(fields.map(([key, item]) => [key, comparable(item)]))
}

const resultOf = ({ load, writes }: Decision): unknown =>
  comparable({ load, writes: new Map(writes.map(({ key, text }) => [key, text])) })

void t.test('the caches change no decision, and a decision changes none of its inputs', async t => {
  let incremental = 0
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 30 }), steps => {
    const sides = [uncached, cached()].map(compute => ({ compute, memory: noMemory }))
    const stored = new Map<string, string>()
    let disk = emptyDisk()
    let now = 0
    for (const { edit, cause, pause, known, isDiscarded } of steps) {
      disk = edited(disk, edit)
      now += pause
      const [plain, fast] = sides.map(side => {
        const memory = cause === 'start' ? decodeMemory(stored, disk) : side.memory
        const inputs = comparable([memory, disk.files])
        const decision = runAtOnce(decide(memory, disk, occasion(cause, now, known), side.compute))
        assert.deepEqual(comparable([memory, disk.files]), inputs)
        if (!isDiscarded) side.memory = decision.memory
        return decision
      })
      assert.ok(plain && fast)
      assert.deepEqual(resultOf(fast), resultOf(plain))
      if (fast.load.declared.services instanceof OverlayMap) incremental++
      if (!isDiscarded) store(stored, plain.writes)
    }
  })
  fc.assert(property, { numRuns: propertyRuns(40) })
  t.ok(incremental > 0, 'some loads combined only the changed files')
})
