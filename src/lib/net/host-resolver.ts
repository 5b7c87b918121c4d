import type { LookupAddress } from 'node:dns'
import fs from 'node:fs'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { dirname, join } from 'node:path'
import { LightSignal, type AbortSignalLike } from '../async/light-signal.js'
import { errorCode } from '../errors.js'
import { platform } from '../platform/index.js'
import { searchAddresses, searchSrv, type Family, type Found } from './dns-search.js'
import type { HostPort } from './host-port.js'
import { NameServers, type QueryLimits } from './name-servers.js'
import { hostKey, parseHosts, parseNsswitch, parseResolvConf, type HostSource, type Hosts } from './resolver-files.js'

export interface ResolverFiles {
  readonly hosts: string
  /** resolv.conf, with nsswitch.conf beside it. Without it, the system resolves every name that is not in `hosts`. */
  readonly nameServers?: string
}

interface ResolveOptions {
  readonly family?: Family
  /** Ends the DNS queries. */
  readonly signal?: AbortSignalLike
  /** How long the caller waits. After half of that, a later name server's answer does not wait for an earlier one's. */
  readonly timeoutMs?: number | undefined
}

/** Resolves with at least one address. Rejects with the code ENOTFOUND if there is none, and EAI_AGAIN if DNS fails. */
export type ResolveHost = (host: string, options?: ResolveOptions) => Promise<readonly LookupAddress[]>

interface ResolverConfig {
  readonly sources: readonly HostSource[]
  readonly hosts: Hosts
  readonly servers: () => NameServers
}

/** How long the files are cached, in milliseconds. */
const filesMs = 1000
const loopback: readonly LookupAddress[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
]
/** Left to the system: international names, and short forms of addresses such as `127.1`. */
const unusualName = /[^\w.-]|^[\d.]+$|^0x[\da-f]+$/i

/** Loaded on first use, because most commands connect to an address. */
const systemDns = () => process.getBuiltinModule('node:dns/promises')

const systemLookup: ResolveHost = (host, { family = 0 } = {}) => systemDns().lookup(host, { all: true, family })

/**
 * Resolves host names like the system resolver, but without blocking the thread pool. Each getaddrinfo call occupies
 * one of a few threads, so an unresponsive name server would stall all other lookups, even `localhost`, and healthy
 * services would appear to be down. See docs/decisions/0037-own-resolver.md.
 */
export class HostResolver {
  readonly #read: () => Promise<ResolverConfig>
  readonly #system: ResolveHost
  readonly #systemLookups = new Map<string, Promise<readonly LookupAddress[]>>()
  #slowLookups: Promise<unknown> = Promise.resolve()
  #cached: { readonly at: number; readonly config: Promise<ResolverConfig> } | undefined

  constructor(files: ResolverFiles, system = systemLookup) {
    this.#read = configReader(files)
    this.#system = system
  }

  readonly resolveHost: ResolveHost = async (host, { family = 0, signal = new LightSignal(), timeoutMs } = {}) => {
    if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }]
    const limits = limitsOf(signal, timeoutMs)
    const { sources, hosts, servers } = await this.#config()
    const ofFamily = (all: readonly LookupAddress[] = []) => all.filter(one => family === 0 || one.family === family)
    const inFile = ofFamily(hosts.get(hostKey(host)))
    if (/(?:^|\.)localhost\.?$/i.test(host)) return inFile.length > 0 ? inFile : ofFamily(loopback)
    if (unusualName.test(host)) return this.#querySystem(host, family, false)
    let failure: string | undefined
    for (const source of sources) {
      let found: Found<LookupAddress> = inFile
      if (source === 'dns') found = await searchAddresses(servers(), host, family, limits)
      else if (source === 'other' && !signal.aborted) return this.#querySystem(host, family, failure !== undefined)
      if (typeof found === 'string') failure = found
      else if (found.length > 0) return found
    }
    throw lookupError(host, failure)
  }

  /** Returns the targets of a name's SRV records. Rejects like {@link resolveHost}. */
  readonly resolveSrv = async (name: string, signal: AbortSignalLike): Promise<readonly HostPort[]> => {
    const found = await searchSrv((await this.#config()).servers(), name, limitsOf(signal))
    if (typeof found === 'string') throw lookupError(name, found)
    if (found.length === 0) throw lookupError(name)
    return found
  }

  /**
   * A call cannot be cancelled, so callers share it. After a DNS failure it may wait for the same servers, and all such
   * calls use one thread.
   */
  #querySystem(host: string, family: Family, isSlow: boolean): Promise<readonly LookupAddress[]> {
    const key = `${family} ${host}`
    const running = this.#systemLookups.get(key)
    if (running !== undefined) return running
    const started = (isSlow ? this.#slowLookups : Promise.resolve())
      .then(() => this.#system(host, { family }))
      .finally(() => this.#systemLookups.delete(key))
    this.#systemLookups.set(key, started)
    if (isSlow) this.#slowLookups = started.catch(() => undefined)
    return started
  }

  #config(): Promise<ResolverConfig> {
    const now = performance.now()
    if (this.#cached === undefined || now - this.#cached.at > filesMs) this.#cached = { at: now, config: this.#read() }
    return this.#cached.config
  }
}

const limitsOf = (signal: AbortSignalLike, timeoutMs = Infinity): QueryLimits => ({
  signal,
  urgentAt: performance.now() + timeoutMs / 2,
})

const lookupError = (host: string, failure?: string): Error =>
  Object.assign(new Error(`lookup ${host}: ${failure ?? 'no such host'}`), {
    code: failure === undefined ? 'ENOTFOUND' : 'EAI_AGAIN',
    syscall: 'getaddrinfo',
  })

function configReader({ hosts: hostsFile, nameServers }: ResolverFiles): () => Promise<ResolverConfig> {
  const serversIn = (text: string) => new NameServers(parseResolvConf(text, { hostName: hostname(), env: process.env }))
  const readHosts = fileReader(hostsFile, parseHosts)
  if (nameServers === undefined) {
    // These serve only SRV queries, which getaddrinfo cannot send.
    const servers = () => serversIn(`nameserver ${new (systemDns().Resolver)().getServers().join('\nnameserver ')}`)
    return async () => ({ sources: ['files', 'other'], hosts: await readHosts(), servers })
  }
  const readSources = fileReader(join(dirname(nameServers), 'nsswitch.conf'), parseNsswitch)
  const readServers = fileReader(nameServers, serversIn)
  return async () => {
    const [sources, hosts, servers] = await Promise.all([readSources(), readHosts(), readServers()])
    return { sources, hosts, servers: () => servers }
  }
}

/** Parses a file when it has changed. A missing one is empty. Other errors, such as EMFILE, retain the last content. */
function fileReader<Parsed>(file: string, parse: (text: string) => Parsed): () => Promise<Parsed> {
  let last: { readonly text: string; readonly parsed: Parsed } | undefined
  return async () => {
    const text = await fs.promises
      .readFile(file, 'utf8')
      .catch((error: unknown) => (errorCode(error) === 'ENOENT' ? '' : (last?.text ?? '')))
    if (last?.text !== text) last = { text, parsed: parse(text) }
    return last.parsed
  }
}

/** Resolves names using this machine's resolver files. See {@link HostResolver}. */
export const { resolveHost, resolveSrv } = new HostResolver(platform.locations)

/** Resolves a host to its first address. */
export function lookupFirst(
  host: string,
  options: ResolveOptions,
  found: (error: Error | null, address: string) => void,
): void {
  resolveHost(host, options).then(
    ([first]) => {
      found(null, first?.address ?? '')
    },
    (error: unknown) => {
      found(error as Error, '')
    },
  )
}
