import { healthyInstances, instances, running } from '../model.js'
import type { Lookup } from '../observer.js'
import type { Step } from '../steps.js'

/**
 * Checks the lookups that one agent answered during some steps. An instance that was healthy all the time must be in
 * every answer, unless a step interrupted its machine. An instance that was never healthy must be in none.
 * @param lookups with hosts in place of addresses
 */
export function lookupViolations(steps: readonly Step[], host: string, lookups: readonly Lookup[]): string[] {
  const isInterrupted = (name: string): boolean => steps.some(({ after }) => after.interrupted.has(name))
  const models = steps.flatMap(({ before, after }) => [before, after])
  if (isInterrupted(host) || !models.every(model => running(model).some(one => one.host === host))) return []
  const isRestarted = steps.some(({ after }) => after.restarted.has(host))
  const snapshots = steps.flatMap(({ operation, before }) => (operation.servesSnapshot && before.snapshot) ?? [])
  const healthy = [...models, ...snapshots].map(healthyInstances)
  const required = (healthy[0] ?? []).filter(
    ({ label, host: owner }) => !isInterrupted(owner) && healthy.every(list => list.some(one => one.label === label)),
  )
  // If steps overlap, an edit can arrive before the failure that preceded it has been noticed.
  const allowed = new Set([...healthy, ...(steps.length > 1 ? models.map(instances) : [])].flat().map(one => one.label))

  const times = new Map<string, number[]>()
  for (const { name, time, result } of lookups) {
    const add = (text: string) => times.set(text, [...(times.get(text) ?? []), time])
    if (result instanceof Error) {
      if (!isRestarted) add(`failed with "${result.message}"`)
      continue
    }
    for (const one of required)
      if (one.name === name && !result.includes(one.label)) add(`lost the healthy ${one.label}`)
    for (const label of result) if (!allowed.has(label)) add(`returned the unhealthy or removed ${label}`)
  }
  return [...times].map(
    ([text, [first = 0, ...more]]) =>
      `lookups on ${host} ${text} (${more.length + 1} since ${new Date(first).toISOString()})`,
  )
}
