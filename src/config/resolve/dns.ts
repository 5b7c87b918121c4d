import { isIP, isIPv6 } from 'node:net'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { isServeCritical, serveCriticalValues, type ServeCritical } from '../../model/catalog/serve-critical.js'
import { quote } from '../read/key-diagnostic.js'
import { unusableValue } from '../read/unusable-value.js'
import type { InterfaceAddress } from './interface-address.js'
import { expandAddress, stripBrackets } from './addresses.js'
import type { SettingsReader } from './settings-reader.js'
import { reportDnsName } from './dns-service-keys.js'
import type { Locality } from '../../model/catalog/locality.js'

export function resolveDns(
  reader: SettingsReader,
  { locality, domain }: { readonly locality: Locality; readonly domain: string },
) {
  const key = (name: string): string => `dns_config.${name}`
  const serviceTtl = Object.entries(reader.map(key('service_ttl'))).map(
    ([name, text]) => [name, reader.parsed(key(`service_ttl.${name}`), text)] as const,
  )
  const perService = <Value>(name: string, read: (value: unknown, name: string) => Value): Record<string, Value> =>
    byService(reader, key(name), domain, read)
  for (const [name] of serviceTtl) {
    if (reportDnsName(reader, key('service_ttl'), name, domain) || !name.slice(0, -1).includes('*')) continue
    reader.report(key(`service_ttl.${name}`), {
      code: unusableValue,
      message: `${quote(name)} in "dns_config.service_ttl" matches no service: "*" is a wildcard only at the end`,
      hint: 'write a name or a prefix, such as "web", "web-*" or "*"',
    })
  }
  const truncate = reader.written(key('enable_truncate'))
  const minTtl = reader.written(key('soa.min_ttl'))
  const prefer = perService<'node' | 'zone' | 'off'>('prefer', value =>
    value === 'node' || value === 'zone' ? value : 'off',
  )
  if (Object.values(prefer).includes('zone') && locality.region === '')
    reader.report(key('prefer'), {
      severity: 'warning',
      code: 'bad-value',
      message: '"dns_config.prefer" has "zone", but this agent has no "locality", so it answers with all instances',
      hint: 'set "region" and "zone" inside "locality"',
    })
  return {
    allowStale: reader.flag(key('allow_stale')),
    maxStale: reader.duration(key('max_stale')),
    nodeTtl: reader.duration(key('node_ttl')),
    /** By exact name, `prefix*` or `*`. */
    serviceTtl: Object.fromEntries(serviceTtl),
    /** These four have keys like those of `serviceTtl`, in lowercase. */
    prefer,
    preferMinInstances: perService('prefer_min_instances', Number),
    serveCritical: perService('serve_critical', (value, name) => serveCriticalOf(reader, name, value)),
    weighted: perService('weighted', value => value === true),
    onlyPassing: reader.flag(key('only_passing')),
    /** If unset, the DNS server's default truncation rules apply. */
    enableTruncate: typeof truncate === 'boolean' ? truncate : undefined,
    udpAnswerLimit: reader.number(key('udp_answer_limit')),
    /** Bytes, 512 to 65535. */
    udpAnswerSize: reader.number(key('udp_answer_size')),
    aRecordLimit: reader.number(key('a_record_limit')),
    disableCompression: reader.flag(key('disable_compression')),
    recursorTimeout: reader.duration(key('recursor_timeout')),
    recursorStrategy: reader.text(key('recursor_strategy')) === 'random' ? 'random' : 'sequential',
    enableAdditionalNodeMetaTxt: reader.flag(key('enable_additional_node_meta_txt')),
    /** In seconds. If `minTtl` is unset, the DNS server chooses it based on the client. */
    soa: {
      refresh: reader.number(key('soa.refresh')),
      retry: reader.number(key('soa.retry')),
      expire: reader.number(key('soa.expire')),
      minTtl: typeof minTtl === 'number' ? minTtl : undefined,
    },
  } as const
}

function serveCriticalOf(reader: SettingsReader, name: string, value: unknown): ServeCritical {
  if (isServeCritical(value)) return value
  reader.report(`dns_config.serve_critical.${name}`, {
    code: 'bad-value',
    message: `${quote(name)} must be ${serveCriticalValues}, found ${quote(String(value))}`,
    hint: 'write "50%" to add critical instances when fewer than half are healthy, or true to add them when none is',
  })
  return false
}

/** Reads a map whose keys are service names, `prefix*` or `*`. Lowercases them, since DNS ignores case. */
function byService<Value>(
  reader: SettingsReader,
  key: string,
  domain: string,
  read: (value: unknown, name: string) => Value,
): Record<string, Value> {
  const entries = Object.entries(fieldsOf(reader.written(key)))
  for (const [name] of entries)
    if (name !== '' && !name.slice(0, -1).includes('*')) reportDnsName(reader, key, name, domain)
    else
      reader.report(`${key}.${name}`, {
        code: 'bad-value',
        message: `a key of ${quote(key)} is a service name that may end in "*", found ${quote(name)}`,
        hint: 'write "web", "web-*" or "*"',
      })
  return Object.fromEntries(entries.map(([name, value]) => [name.toLowerCase(), read(value, name)]))
}

/** Recursors as `host:port`, each once, in the order written. */
export function resolveRecursors(
  reader: SettingsReader,
  interfaces: (() => readonly InterfaceAddress[]) | undefined,
): readonly string[] {
  const recursors = reader.list('recursors').flatMap((text, i) =>
    expandAddress(reader, `recursors[${i}]`, text, interfaces)
      .split(/\s+/)
      .filter(part => part !== '')
      .flatMap(part => recursor(reader, `recursors[${i}]`, part)),
  )
  return [...new Set(recursors)]
}

function recursor(reader: SettingsReader, key: string, text: string): string[] {
  const { host, port } = hostAndPort(text)
  if (host === '0.0.0.0' || host === '::') {
    reader.report(key, {
      code: 'bad-address',
      message: 'DNS recursor address cannot be 0.0.0.0, :: or [::]',
      hint: 'specify the address of a DNS server',
    })
  } else if ((isIP(host) === 0 && !isHostName(host)) || port === undefined) {
    reader.report(key, {
      code: 'bad-address',
      message: `a recursor is an IP address or a host name, with or without a port, found ${quote(text)}`,
      hint: 'write e.g. "192.0.2.53" or "192.0.2.53:53"',
    })
  } else return [isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`]
  return []
}

/** The last label starts with a letter, so that a mistyped IP address is no host name. */
const isHostName = (text: string): boolean => /^(?:[\w-]+\.)*[a-z][\w-]*\.?$/i.test(text)

function hostAndPort(text: string): { host: string; port: number | undefined } {
  const bare = stripBrackets(text)
  if (isIP(bare) !== 0 || isHostName(text)) return { host: bare, port: 53 }
  const match = /^(.*):(\d{1,5})$/.exec(text)
  const port = Number(match?.[2])
  return { host: stripBrackets(match?.[1] ?? text), port: port > 0 && port <= 65535 ? port : undefined }
}
