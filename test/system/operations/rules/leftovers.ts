// Compares the fleet at the end of a run with the fleet after the setup.
import fs from 'node:fs'
import type { Fleet } from '../fleet.js'
import { running, type Model } from '../model.js'
import { observerOf, type Problem } from './state.js'

interface Amount {
  readonly value: number
  /** How much the value may grow. */
  readonly slack: number
  /** What was counted, for the failure message. */
  readonly items: readonly string[]
}

/** By description, the largest amount on any machine. */
export type Amounts = ReadonlyMap<string, Amount>

export async function measure(fleet: Fleet, model: Model): Promise<Amounts> {
  const amounts = new Map<string, Amount>()
  const add = (name: string, value: number, slack: number, items: readonly string[] = []) => {
    if (value >= (amounts.get(name)?.value ?? 0)) amounts.set(name, { value, slack, items })
  }
  for (const list of ['acl/tokens', 'acl/policies', 'catalog/nodes'])
    add(`entries of /v1/${list}`, (await fleet.get<unknown[]>(`/v1/${list}`)).length, 0)
  for (const { host, role } of running(model)) {
    const machine = fleet.machine(host)
    const files = fs.readdirSync(machine.path('data'), { recursive: true, encoding: 'utf8' })
    // The change log and etcd limit their own files. Each copy of etcd's data is still counted.
    const counted = files.filter(file => !/^(changes|etcd\/[^/]+\/member)\//.test(file))
    add(`files in the data directory of a ${role}`, counted.length, 12, counted)
    const directory = `/proc/${machine.agent.pid}/fd`
    const open = fs
      .readdirSync(directory)
      .flatMap(fd => fs.statSync(`${directory}/${fd}`, { throwIfNoEntry: false }) ?? [])
    const sockets = open.filter(one => one.isSocket()).length
    add(`open files of a ${role}`, open.length - sockets, 10)
    // A server with a new address proxies the connections of its etcd, and those of lost peers take time to expire.
    add(`sockets of a ${role}`, sockets, 60)
    add(`MB of live heap of a ${role}`, Math.round((await machine.liveHeap()) / 1e6), 12)
  }
  return amounts
}

export async function leftovers(fleet: Fleet, model: Model, first: Amounts): Promise<string[]> {
  const found: string[] = []
  for (const { host } of running(model))
    for (const { Code, Cause } of await observerOf(fleet, host).get<Problem[]>('/v1/agent/problems'))
      found.push(`${host} still has the problem ${Code}: ${Cause}`)
  for (const [name, { value, slack, items }] of await measure(fleet, model)) {
    const initial = first.get(name)?.value ?? 0
    if (value <= initial + slack) continue
    const added = items.filter(item => !first.get(name)?.items.includes(item))
    const details = added.length === 0 ? '' : `; the new ones are ${added.join(', ')}`
    found.push(`there are ${value} ${name}, and there were ${initial} after the setup${details}`)
  }
  return found
}
