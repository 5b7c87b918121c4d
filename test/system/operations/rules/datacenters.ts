import type { Fleet } from '../fleet.js'
import {
  expectedKeys,
  healthyInstances,
  remoteHosts,
  remoteInstance,
  running,
  visibleInstances,
  type Instance,
  type Model,
} from '../model.js'
import { withHosts } from '../observer.js'
import { differences, observerOf, type Problem } from './state.js'

const labelsOf = (list: readonly Instance[]): string[] => list.map(({ label }) => label)

/** Each datacenter finds the instances of the other, and a query fails over to what a direct lookup finds. */
export async function datacenterDifferences(fleet: Fleet, model: Model): Promise<string[]> {
  if (model.secondary === undefined) return []
  const found: string[] = []
  const compare = (source: string, words: readonly string[], expected: readonly string[]) =>
    found.push(...differences(source, withHosts(words, fleet.addresses), expected))
  const primary = labelsOf(healthyInstances(model))
  for (const host of remoteHosts) {
    const observer = observerOf(fleet, host)
    compare(`the watcher of dc1 on ${host}`, observer.watched, [...primary, ...expectedKeys(model)])
    compare(`DNS for dc1 on ${host}`, await observer.readDns('service.dc1'), primary)
    compare(`the query on ${host}`, await observer.readDns(), labelsOf(visibleInstances(model, host)))
    for (const { Code, Severity, Cause } of await observer.get<Problem[]>('/v1/agent/problems'))
      if (Severity === 'error') found.push(`${host} has the problem ${Code}: ${Cause}`)
  }
  const secondary = model.secondary.isServing ? [remoteInstance.label] : []
  for (const { host } of running(model, 'server'))
    compare(`DNS for dc2 on ${host}`, await observerOf(fleet, host).readDns('service.dc2'), secondary)
  return found
}
