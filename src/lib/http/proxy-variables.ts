// Chooses a web proxy by the rules of Go's net/http.
import { isIP } from 'node:net'
import { unescape } from 'node:querystring'
import { domainToASCII } from 'node:url'
import type { HostPort } from '../net/host-port.js'
import { networks, type Networks } from '../net/networks.js'
import type { SecretValues } from '../text/secret-values.js'
import { portOf, readHttpUrl, type HttpUrl } from './http-url.js'

type Environment = Readonly<Record<string, string | undefined>>

export interface WebProxy extends HostPort {
  readonly usesTls: boolean
  /** The credentials, if any. */
  readonly headers: Readonly<Record<string, string>>
}

type Matcher = (host: string, port: number) => boolean

const inNetworks =
  (list: Networks | undefined): Matcher =>
  host =>
    isIP(host) !== 0 && list?.has(host) === true

/** A proxy would reach its own machine, link or cloud metadata there. */
const neverProxied: readonly Matcher[] = [
  host => /(?:^|\.)localhost\.?$|^metadata(?:\.google\.internal)?\.?$/.test(host),
  inNetworks(networks(['127.0.0.0/8', '::1', '0.0.0.0', '::', '169.254.0.0/16', 'fe80::/10'])),
  inNetworks(networks(['fd00:ec2::254', 'fd20:ce::254'])),
]

/** Returns the spelling of a variable that is set and not empty. */
const spelling = (env: Environment, name: string): string | undefined =>
  [name, name.toLowerCase()].find(one => (env[one] ?? '') !== '')

/** Returns the names of the variables that specify a proxy. */
export const proxyVariables = (env: Environment): readonly string[] =>
  ['HTTP_PROXY', 'HTTPS_PROXY'].flatMap(name => spelling(env, name) ?? [])

export class WebProxies {
  /** By URL protocol. An error is that of an unusable variable, and does not quote it. */
  readonly #proxies = new Map<string, WebProxy | Error>()
  readonly #direct: readonly Matcher[]

  /** @param secrets receives the credentials, which an error page of the proxy may echo */
  constructor(env: Environment, secrets: Pick<SecretValues, 'add'>) {
    for (const name of proxyVariables(env))
      this.#proxies.set(name.toLowerCase().replace('_proxy', ':'), parseProxy(name, env[name] ?? '', secrets))
    const exceptions = (env[spelling(env, 'NO_PROXY') ?? ''] ?? '').toLowerCase().split(',')
    this.#direct = [...neverProxied, ...exceptions.map(entry => parseException(entry.trim()))]
  }

  get errors(): readonly Error[] {
    return [...this.#proxies.values()].filter(proxy => proxy instanceof Error)
  }

  /**
   * Returns undefined for a URL that is requested directly.
   * @throws Error if the variable for this URL is unusable
   */
  proxyFor(url: HttpUrl): WebProxy | undefined {
    const proxy = this.#proxies.get(url.url.protocol)
    if (proxy === undefined || this.#direct.some(matches => matches(url.host, portOf(url)))) return undefined
    if (proxy instanceof Error) throw proxy
    return proxy
  }
}

function parseProxy(name: string, value: string, secrets: Pick<SecretValues, 'add'>): WebProxy | Error {
  const parsed = readHttpUrl(value.includes('://') ? value.trim() : `http://${value.trim()}`)
  // After a "/" in the password, its start would be read as the host and port.
  if (parsed === undefined || `${parsed.url.pathname}${parsed.url.search}${parsed.url.hash}`.includes('@'))
    return new Error(`${name} is not an http or https URL: write http://USER:PASSWORD@HOST:PORT, with "/" as %2F`)
  const user = unescape(parsed.url.username)
  const password = unescape(parsed.url.password)
  const proxy = { host: parsed.host, port: portOf(parsed), usesTls: parsed.url.protocol === 'https:' }
  if (user + password === '') return { ...proxy, headers: {} }
  const credentials = Buffer.from(`${user}:${password}`).toString('base64')
  for (const secret of [password || user, credentials]) secrets.add(secret)
  return { ...proxy, headers: { 'proxy-authorization': `Basic ${credentials}` } }
}

/** Parses an entry of NO_PROXY: `*`, a CIDR, or an address or domain with an optional port. Others match nothing. */
function parseException(entry: string): Matcher {
  if (entry === '*') return () => true
  const [, network = '', bits] = /^([^/]+)\/(\d+)$/.exec(entry) ?? []
  if (isIP(network) !== 0 && Number(bits) <= (isIP(network) === 4 ? 32 : 128)) return inNetworks(networks([entry]))
  const [, name = entry, port] = /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? []
  const matchesHost = isIP(name) === 0 ? inDomain(name) : inNetworks(networks([name]))
  return (host, to) => (port === undefined || Number(port) === to) && matchesHost(host, to)
}

/** `a.test` matches that name and those below it; `.a.test` and `*.a.test` match only those below it. */
function inDomain(pattern: string): Matcher {
  const written = pattern.replace(/^\*?\./, '')
  const domain = /[^ -~]/.test(written) ? domainToASCII(written) : written
  return host => domain !== '' && (host.endsWith(`.${domain}`) || (host === domain && written === pattern))
}
