import type { Test } from 'tap'
import { decide } from '../../../src/config/decide/decide.js'
import { noMemory } from '../../../src/config/decide/memory.js'
import type { Cause } from '../../../src/config/decide/occasion.js'
import { decodeMemory } from '../../../src/config/decode-memory.js'
import type { ConfigLoad } from '../../../src/config/index.js'
import { edited, emptyDisk, occasion, store, type Edit } from './fake-disk.js'
import { runAtOnce } from '../../../src/lib/async/in-slices.js'

/** Returns a function that applies an edit to one agent, and returns the load. */
export function agent() {
  const stored = new Map<string, string>()
  let disk = emptyDisk()
  let memory = noMemory
  return (cause: Cause, now: number, edit: Edit) => {
    disk = edited(disk, edit)
    const decision = runAtOnce(
      decide(cause === 'start' ? decodeMemory(stored, disk) : memory, disk, occasion(cause, now)),
    )
    memory = decision.memory
    store(stored, decision.writes)
    return decision.load
  }
}

/**
 * A load: its cause, its time in ms, the edit before it, and the IDs of the entries that then run. If `diagnostics` is
 * given, it lists all of them as `FILE CODE`.
 */
export type Step = readonly [cause: Cause, now: number, edit: Edit, running: string, diagnostics?: readonly string[]]

export const services = (...names: readonly string[]) => ({ services: names.map(name => ({ name })) })
export const hcl = (...names: readonly string[]): string =>
  names.map(name => `services { name = "${name}" }\n`).join('')
export const checkOf = (serviceId: string, name = 'c') => ({ check: { name, service_id: serviceId, ttl: '1m' } })

/** Returns the text of a file with a syntax error. */
export const typo = (content: object): string => JSON.stringify(content).replace(':', ' ')

/** Omits templates and the checks inside services. A watch is listed by its program. */
function runningIds({ declared }: ConfigLoad): string {
  const ids = [...declared.services.keys(), ...declared.checks.keys(), ...declared.objects.keys()]
  const watches = declared.watches.map(({ written }) => String(written.args))
  return [...ids, ...watches].sort().join(' ')
}

export const codes = ({ diagnostics }: ConfigLoad): readonly string[] =>
  diagnostics.map(({ at, code }) => `${at?.file ?? ''} ${code}`).sort()

/** Runs the steps on a new agent. */
export function runSteps(t: Test, steps: readonly Step[]): void {
  const load = agent()
  for (const [cause, now, edit, running, diagnostics] of steps) {
    const result = load(cause, now, edit)
    t.equal(runningIds(result), running, `${cause} at ${now}`)
    if (diagnostics !== undefined) t.strictSame(codes(result), diagnostics, `the diagnostics of ${cause} at ${now}`)
  }
}
