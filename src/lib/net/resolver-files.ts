import type { LookupAddress } from 'node:dns'
import { isIP } from 'node:net'

/** Addresses by lowercase host name. */
export type Hosts = ReadonlyMap<string, readonly LookupAddress[]>

/** The settings in `resolv.conf`. */
export interface NameServers {
  readonly addresses: readonly string[]
  readonly search: readonly string[]
  /** `ndots`: names with at least this many dots are first tried as absolute names. */
  readonly dots: number
}

const linesOf = (text: string): readonly (readonly string[])[] =>
  text.split('\n').map(line =>
    line
      .replace(/[#;].*/, '')
      .split(/\s+/)
      .filter(word => word !== ''),
  )

/** Parses `/etc/hosts`. */
export function parseHosts(text: string): Hosts {
  const hosts = new Map<string, LookupAddress[]>()
  for (const [address = '', ...names] of linesOf(text)) {
    const family = isIP(address)
    if (family === 0) continue
    for (const name of names) {
      const known = hosts.get(name.toLowerCase()) ?? []
      hosts.set(name.toLowerCase(), [...known, { address, family }])
    }
  }
  return hosts
}

/** Parses `/etc/resolv.conf`. The name server defaults to 127.0.0.1. */
export function parseResolvConf(text: string): NameServers {
  const lines = linesOf(text)
  const addresses = lines.flatMap(([word, address = '']) => (word === 'nameserver' ? [address] : []))
  const options = lines.flatMap(([word, ...rest]) => (word === 'options' ? rest : []))
  return {
    addresses: addresses.length === 0 ? ['127.0.0.1'] : addresses,
    search: lines.findLast(([word]) => word === 'search' || word === 'domain')?.slice(1) ?? [],
    dots: Number(options.findLast(option => /^ndots:\d+$/.test(option))?.slice('ndots:'.length) ?? 1),
  }
}

/** Returns the names to query, in order, until one resolves. */
export function candidateNames(host: string, { search, dots }: NameServers): readonly string[] {
  if (host.endsWith('.')) return [host.slice(0, -1)]
  const inDomains = search.map(domain => `${host}.${domain}`)
  return host.split('.').length > dots ? [host, ...inDomains] : [...inDomains, host]
}
