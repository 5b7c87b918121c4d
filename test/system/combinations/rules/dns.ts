import type { StringAnswer } from 'dns-packet'
import type { Clients } from '../machine/clients.js'
import { drawable, served, weightOf } from '../model/dns.js'
import { names, servedAddress, type Instance, type State } from '../model/state.js'
import { requireSame, Violation } from './violation.js'

interface SrvRecord {
  /** Identifies the instance. */
  readonly port: number
  readonly weight: number | undefined
}

export async function srvRecords(clients: Clients, name: string): Promise<SrvRecord[]> {
  const { answers = [] } = await clients.lookUp(name, 'SRV')
  return answers.filter(record => record.type === 'SRV').map(({ data }) => ({ port: data.port, weight: data.weight }))
}

async function requireAddresses(clients: Clients, state: State, name: string): Promise<void> {
  const { answers = [] } = await clients.lookUp(name, 'A')
  const found = answers.filter((record): record is StringAnswer => record.type === 'A').map(({ data }) => data)
  const instances = served(state, name).a
  if (state.dns.weighted[name] === undefined || instances.length === 0) {
    requireSame('dns', `A records of ${name}`, found, instances.map(servedAddress))
    return
  }
  const allowed = drawable(state, instances).map(servedAddress)
  if (found.length !== 1 || !found.every(address => allowed.includes(address)))
    throw new Violation(
      'dns',
      `A records of ${name}: expected one of [${allowed.join(', ')}], found [${found.join(', ')}]`,
    )
}

export async function requireDns(clients: Clients, state: State): Promise<void> {
  for (const name of names) {
    requireSame(
      'dns',
      `SRV records of ${name}`,
      (await srvRecords(clients, name)).map(({ port, weight }) => `port ${port} weight ${String(weight)}`),
      served(state, name).srv.map(instance => `port ${instance.port} weight ${weightOf(state, instance)}`),
    )
    await requireAddresses(clients, state, name)
  }
}

/** A harmless change costs no lookup: each answer has these instances, in their previous or their new version. */
export async function requireFound(clients: Clients, pairs: readonly (readonly [Instance, Instance])[]): Promise<void> {
  for (const name of new Set(pairs.map(([instance]) => instance.name))) {
    const found = (await srvRecords(clients, name)).map(({ port }) => port)
    for (const [before, after] of pairs) {
      if (before.name !== name || found.includes(before.port) || found.includes(after.port)) continue
      throw new Violation('lookups', `a lookup has lacked ${before.id}, which is healthy before and after the step`)
    }
  }
}
