// What the agents of the drill declare, and what the observers expect of it under every fault.
import { clients } from './expectations.js'

export const declaredPrefix = 'declared/'
export const declaredFiles = { a: '1', b: '2' }
/** In key order. */
export const declaredKeys = { 'declared/files/a': '1', 'declared/files/b': '2', 'declared/inline': 'on' }

const externalAddress = '172.17.1.1'

/** A config file of each server. `directory` holds {@link declaredFiles}, and `url` is always healthy. */
export const declaredConfig = (directory: string, url: string): object => ({
  kv: [
    { key: 'declared/inline', value: 'on' },
    { prefix: 'declared/files/', directory },
  ],
  prepared_queries: [{ name: 'declared', service: { service: 'near' } }],
  nodes: [
    { name: 'rds', address: externalAddress, service: { name: 'external', check: { http: url, interval: '2s' } } },
  ],
})

/** Of each client agent. */
export const dnsConfig = { dns_config: { prefer: { near: 'node' }, serve_critical: { broken: true } } }

const addressOf = (agent: string): string => `172.17.0.${clients.findIndex(name => name === agent) + 1}`

/** Their checks never run, so they cost nothing. */
export const servicesOf = (agent: string): readonly object[] => [
  { name: 'near', address: addressOf(agent) },
  { name: 'broken', address: addressOf(agent), check: { ttl: '24h', status: 'critical' } },
]

/** The names that each client agent looks up, and whether an answer is the expected one. */
export const declaredNames: Readonly<Record<string, (addresses: readonly string[], agent: string) => boolean>> = {
  'near.service': (addresses, agent) => addresses.join() === addressOf(agent),
  'broken.service': (addresses, agent) => addresses.includes(addressOf(agent)),
  'external.service': addresses => addresses.join() === externalAddress,
  'declared.query': (addresses, agent) => addresses.includes(addressOf(agent)),
}
