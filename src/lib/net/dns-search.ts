// Resolves a name through DNS: each search domain, and both address families.
import type { LookupAddress } from 'node:dns'
import { networkInterfaces } from 'node:os'
import { LightSignal, type AbortSignalLike } from '../async/light-signal.js'
import { unlessThrows } from '../errors.js'
import type { HostPort } from './host-port.js'
import type { NameServers, QueryLimits, QueryOutcome } from './name-servers.js'
import { candidateNames } from './resolver-files.js'

/** What was found, which is nothing if the name does not exist; or why there is no answer. */
export type Found<Item> = readonly Item[] | string

/** 0 means both. */
export type Family = 0 | 4 | 6

/**
 * How long the addresses of one family wait for those of the other, in milliseconds. Some servers and firewalls drop
 * AAAA queries, while IPv6 addresses alone are of no use to most machines.
 */
const waitMsAfter = { A: 500, AAAA: 3000 }

export const searchAddresses = (
  servers: NameServers,
  host: string,
  family: Family,
  limits: QueryLimits,
): Promise<Found<LookupAddress>> =>
  search(servers, host, limits.signal, async name => {
    const outcomes = await queryFamilies(servers, name, family, limits)
    const addresses = outcomes
      .flatMap(outcome => (typeof outcome === 'string' ? [] : outcome))
      .flatMap(one => (one.type === 'A' || one.type === 'AAAA' ? [one] : []))
      .map(({ type, data }) => ({ address: data, family: type === 'A' ? 4 : 6 }))
    return addresses.length > 0 ? addresses : (outcomes.find(outcome => typeof outcome === 'string') ?? [])
  })

export const searchSrv = (servers: NameServers, service: string, limits: QueryLimits): Promise<Found<HostPort>> =>
  search(servers, service, limits.signal, async name => {
    const outcome = await servers.query({ name, type: 'SRV' }, limits)
    if (typeof outcome === 'string') return outcome
    return outcome.flatMap(one => (one.type === 'SRV' ? [{ host: one.data.target, port: one.data.port }] : []))
  })

/** As in Go, no failure ends the search. The first one is the result if no name is found. */
async function search<Item>(
  { conf }: NameServers,
  host: string,
  signal: AbortSignalLike,
  query: (name: string) => Promise<Found<Item>>,
): Promise<Found<Item>> {
  let failure: string | undefined
  for (const name of candidateNames(host, conf)) {
    if (signal.aborted) return 'cancelled'
    const found = await query(name)
    if (typeof found === 'string') failure ??= found
    else if (found.length > 0) return found
  }
  return failure ?? []
}

async function queryFamilies(
  servers: NameServers,
  name: string,
  family: Family,
  { signal, urgentAt }: QueryLimits,
): Promise<readonly QueryOutcome[]> {
  const { options } = servers.conf
  const order = servers.nextOrder()
  if (family !== 0 || options.has('no-aaaa'))
    return [await servers.query({ name, type: family === 6 ? 'AAAA' : 'A' }, { signal, urgentAt }, order)]
  const ended = new LightSignal()
  const end = (): void => {
    ended.abort()
  }
  let timer: NodeJS.Timeout | undefined
  const query = async (type: 'A' | 'AAAA'): Promise<QueryOutcome> => {
    const outcome = await servers.query({ name, type }, { signal: ended, urgentAt }, order)
    if (typeof outcome !== 'string' && outcome.length > 0)
      timer ??= setTimeout(() => {
        if (type === 'AAAA' || !hasOnlyIpv6()) end()
      }, waitMsAfter[type])
    return outcome
  }
  signal.addEventListener('abort', end)
  const outcomes = options.has('single-request')
    ? [await query('A'), await query('AAAA')]
    : await Promise.all([query('A'), query('AAAA')])
  clearTimeout(timer)
  signal.removeEventListener('abort', end)
  return outcomes
}

function hasOnlyIpv6(): boolean {
  // A sandbox may deny listing the interfaces.
  const interfaces = unlessThrows(networkInterfaces) ?? {}
  const addresses = Object.values(interfaces).flatMap((all = []) => all.filter(one => !one.internal))
  return addresses.length > 0 && addresses.every(one => one.family === 'IPv6')
}
