import { instances, isRemote, members, remoteHosts, running, visibleInstances, type Model } from '../model.js'
import type { Lookup } from '../observer.js'
import type { Step } from '../steps.js'

/**
 * Checks the lookups that one agent answered during some steps. An instance that was healthy all the time must be in
 * every answer, unless a step interrupted its machine. An instance that was never healthy must be in none.
 * An agent that was interrupted may fail to answer, but the same rules apply to every answer that it gives.
 * @param lookups with hosts in place of addresses
 * @param recent the states so shortly before the steps that a client agent may have persisted nothing newer
 */
export function lookupViolations(
  steps: readonly Step[],
  host: string,
  lookups: readonly Lookup[],
  recent: readonly Model[] = [],
): string[] {
  const isInterrupted = (name: string): boolean => steps.some(({ after }) => after.interrupted.has(name))
  const models = steps.flatMap(({ before, after }) => [before, after])
  // A query that fails over also depends on the servers of both datacenters.
  const servers = [remoteHosts[0], ...models.flatMap(model => members(model, 'server').map(one => one.host))]
  const mayFail = [host, ...(isRemote(host) ? servers : [])].some(
    name => isInterrupted(name) || steps.some(({ after }) => after.restarted.has(name)),
  )
  // A snapshot has only the primary datacenter.
  const snapshots = steps.flatMap(({ operation, before: { snapshot, secondary } }) =>
    operation.servesSnapshot && snapshot ? { ...snapshot, secondary } : [],
  )
  const servesPersisted = steps.some(
    ({ args, after }) =>
      args.includes('power-cut')
      && after.machines.get(host)?.role === 'client'
      && running(after).every(one => after.interrupted.has(one.host)),
  )
  const healthy = [...models, ...snapshots, ...(servesPersisted ? recent : [])].map(model =>
    visibleInstances(model, host),
  )
  const required = (healthy[0] ?? []).filter(
    ({ label, host: owner }) => !isInterrupted(owner) && healthy.every(list => list.some(one => one.label === label)),
  )
  // If steps overlap, an edit can arrive before the failure that preceded it has been noticed.
  const edited = (steps.length > 1 ? models.flatMap(instances) : []).filter(one =>
    healthy.flat().some(other => other.host === one.host && other.id === one.id),
  )
  const allowed = new Set([...healthy.flat(), ...edited].map(one => one.label))

  const mayBeUnknown = isRemote(host) && steps.some(({ operation }) => operation.leavesFederation)

  const times = new Map<string, number[]>()
  for (const { name, time, result } of lookups) {
    const add = (text: string) => times.set(text, [...(times.get(text) ?? []), time])
    if (result instanceof Error) {
      if (!mayFail) add(`failed with "${result.message}"`)
      continue
    }
    if (mayBeUnknown && result.length === 0) continue
    for (const one of required)
      if (one.name === name && !result.includes(one.label)) add(`lost the healthy ${one.label}`)
    for (const label of result) if (!allowed.has(label)) add(`returned the unhealthy or removed ${label}`)
  }
  return [...times].map(
    ([text, [first = 0, ...more]]) =>
      `lookups on ${host} ${text} (${more.length + 1} since ${new Date(first).toISOString()})`,
  )
}
