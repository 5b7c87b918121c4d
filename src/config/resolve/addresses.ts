import { isIP, isIPv4, isIPv6 } from 'node:net'
import { isIpv6Wildcard, isLoopback, isWildcard } from '../../lib/net/listen.js'
import { mainAddress } from '../../model/catalog/served-addresses.js'
import { alternatives, quote } from '../read/key-diagnostic.js'
import { expandTemplates, privateAddresses, publicIpv6Addresses } from './address-template.js'
import type { AddressChoice, InterfaceAddress } from './interface-address.js'
import type { SettingsReader } from './settings-reader.js'

type Interfaces = (() => readonly InterfaceAddress[]) | undefined

export type ListenerKind = 'dns' | 'http' | 'https'

const loopback = '127.0.0.1'

/** What the default addresses depend on. */
interface AddressContext {
  readonly isSingleServer: boolean
  readonly hasNoRole: boolean
  /** Whether the agent has yet to enroll. */
  readonly isPending: boolean
  readonly mayOpenClusterPorts: boolean
  readonly choice: AddressChoice | undefined
}

/**
 * Resolves listener and node addresses. Without `interfaces`, 127.0.0.1 substitutes for addresses that would have to be
 * detected.
 */
export function resolveAddresses(reader: SettingsReader, interfaces: Interfaces, context: AddressContext) {
  const clientAddrs = unique(listenerAddresses(reader, 'client_addr', interfaces, false))
  if (clientAddrs.length === 0) clientAddrs.push(loopback)
  const configured = (kind: ListenerKind): readonly string[] => {
    const own = unique(listenerAddresses(reader, `addresses.${kind}`, interfaces, kind !== 'dns'))
    return own.length > 0 ? own : clientAddrs
  }
  const written = (kind: ListenerKind) => {
    const text = reader.text(`addresses.${kind}`) || reader.text('client_addr')
    return {
      text,
      isPending: interfaces === undefined ? text.includes('{{') : expandListener(text, interfaces).isPending,
    }
  }
  const dns = configured('dns')
  const writtenAdvertise = writtenAdvertiseAddress(reader, interfaces)
  const bindAddr = resolveBind(reader, interfaces, context, writtenAdvertise)
  const servesOtherMachines = reader.number('ports.dns') >= 0 && (written('dns').isPending || !dns.every(isLoopback))
  const followsDns =
    writtenAdvertise === undefined && context.isSingleServer && isLoopback(bindAddr) && servesOtherMachines
  const advertiseAddr =
    writtenAdvertise
    ?? (followsDns ? addressOfDns(reader, dns, interfaces, context.choice) : undefined)
    ?? addressOfBind(reader, bindAddr, interfaces, context.choice)
  const advertised = {
    /** Never a wildcard. */
    advertiseAddr,
    advertiseAddrWan: singleAddress(reader, 'advertise_addr_wan', interfaces) ?? advertiseAddr,
    /** Only the user-defined ones. The agent fills in lan, wan and their _ipv4/_ipv6 forms. */
    taggedAddresses: resolveTagged(reader, interfaces),
  }
  const listener = (all: readonly string[]): readonly string[] =>
    unique(all.map(one => (one === '0.0.0.0' && all.includes('::') ? '::' : listenAddress(one, advertised))))
  return {
    bindAddr,
    ...advertised,
    clientAddrs,
    /** Bind addresses per listener. `http` and `https` entries may be `unix:///path`. */
    addresses: { dns: listener(dns), http: listener(configured('http')), https: listener(configured('https')) },
    /** The agent advertises loopback only until the machine has an address on which DNS serves other machines. */
    awaitsAddress: followsDns && isLoopback(advertiseAddr),
    /** The address settings in `addresses` as they are written, and whether a template in one found no address. */
    writtenAddresses: { dns: written('dns'), http: written('http'), https: written('https') },
  }
}

export interface AdvertisedAddresses {
  readonly advertiseAddr: string
  readonly advertiseAddrWan: string
  readonly taggedAddresses: Readonly<Record<string, string>>
}

/** The address that DNS serves for a service that has none of its own. */
export const servedNodeAddress = ({ advertiseAddr, taggedAddresses }: AdvertisedAddresses): string =>
  mainAddress({ address: advertiseAddr, taggedAddresses })

/**
 * Turns `0.0.0.0` into `::`, which means both families, if the agent advertises an IPv6 address. Consul always does,
 * but that would open ports on machines whose firewall covers only IPv4.
 */
export function listenAddress(address: string, advertised: AdvertisedAddresses): string {
  const { advertiseAddr, advertiseAddrWan, taggedAddresses: tagged } = advertised
  const all = [advertiseAddr, advertiseAddrWan, tagged.lan_ipv6 ?? '', tagged.wan_ipv6 ?? '']
  return address === '0.0.0.0' && all.some(one => isIPv6(one)) ? '::' : address
}

/** Returns the IP addresses that a listener's setting expands to now, and whether a template in it finds none. */
export function expandListener(
  text: string,
  interfaces: () => readonly InterfaceAddress[],
): { readonly addresses: readonly string[]; readonly isPending: boolean } {
  const expanded = text.includes('{{') ? expandTemplates(text, interfaces) : ({ kind: 'text', text } as const)
  if (expanded.kind !== 'text') return { addresses: [], isPending: true }
  const addresses = expanded.text
    .split(/\s+/)
    .map(stripBrackets)
    .filter(address => isIP(address) !== 0)
  return { addresses, isPending: 'warning' in expanded }
}

/**
 * A single server binds to loopback by default, so that a first start on a laptop with several networks does not fail
 * over which address to advertise.
 */
function resolveBind(
  reader: SettingsReader,
  interfaces: Interfaces,
  { isSingleServer, hasNoRole, isPending, mayOpenClusterPorts }: AddressContext,
  advertised: string | undefined,
): string {
  if (reader.written('bind_addr') === '')
    reader.report('bind_addr', {
      code: 'bad-address',
      message: 'bind_addr cannot be empty',
      hint: 'specify an IP address, or omit it',
    })
  const written = singleAddress(reader, 'bind_addr', interfaces)
  if (written !== undefined) return written
  if (!isSingleServer && !isPending) return '0.0.0.0'
  if (advertised === undefined) return loopback
  if (mayOpenClusterPorts) return '0.0.0.0'
  if (isLoopback(advertised)) return advertised
  // Other agents may depend on a configured server, so it gets an error instead of ports that they cannot reach.
  return hasNoRole ? loopback : '0.0.0.0'
}

function writtenAdvertiseAddress(reader: SettingsReader, interfaces: Interfaces): string | undefined {
  const written = singleAddress(reader, 'advertise_addr', interfaces)
  if (written === undefined || !isWildcard(written)) return written
  reader.report('advertise_addr', {
    code: 'bad-address',
    message: 'advertise_addr cannot be 0.0.0.0, :: or [::]',
    hint: 'specify an address that other agents can reach',
  })
  return loopback
}

/**
 * Returns the address at which other machines reach a DNS server, preferring IPv4. Undefined if there is none yet, or
 * if there are several, which is an error.
 */
function addressOfDns(
  reader: SettingsReader,
  listeners: readonly string[],
  interfaces: Interfaces,
  choice: AddressChoice | undefined,
): string | undefined {
  const running = (interfaces?.() ?? []).filter(({ isIdle }) => isIdle !== true)
  const onWildcard = (wildcard: string): readonly string[] =>
    running.map(({ address }) => address).filter(address => wildcard === '::' || isIPv4(address))
  const reachable = unique(listeners.flatMap(one => (isWildcard(one) ? onWildcard(one) : [one]))).filter(
    address => !isLoopback(address) && !isLinkLocal(address),
  )
  const found = reachable.some(one => isIPv4(one)) ? reachable.filter(one => isIPv4(one)) : reachable
  const [first] = found
  if (first === undefined) return undefined
  const previous = choice && listeners.some(isWildcard) ? addressAfter(choice, found, running, first) : undefined
  if (previous !== undefined || found.length === 1) return previous ?? first
  reader.report(reader.text('addresses.dns') === '' ? 'client_addr' : 'addresses.dns', {
    code: 'many-addresses',
    message: 'DNS serves other machines on several addresses, and the agent cannot tell which one to give them',
    hint: `set "advertise_addr" to ${alternatives(found)}`,
  })
  return undefined
}

const isLinkLocal = (address: string): boolean => /^(169\.254\.|fe[89ab][\da-f]:)/i.test(address)

function addressOfBind(reader: SettingsReader, bind: string, interfaces: Interfaces, choice?: AddressChoice): string {
  if (!isWildcard(bind)) return bind
  if (interfaces === undefined) return loopback
  const running = interfaces().filter(({ isIdle }) => isIdle !== true)
  const found = isIPv4(bind) ? privateAddresses(running) : publicIpv6Addresses(running)
  return (
    (choice && addressAfter(choice, found, running, bind))
    ?? requireSingleAddress(reader, found, isIPv4(bind) ? 'private IPv4' : 'public IPv6', 'advertise')
  )
}

/**
 * Chooses for an agent that has run before. If only unfamiliar interfaces have an address, it may be a container
 * bridge's. The agent then starts with the address that it has lost, until it reaches the servers from another.
 */
function addressAfter(
  { current, previous }: AddressChoice,
  found: readonly string[],
  running: readonly InterfaceAddress[],
  bind: string,
): string | undefined {
  const preferred = [
    ...running.filter(({ address }) => address === previous?.address),
    ...running.filter(({ address }) => address === current.address),
    ...running.filter(({ name }) => name === current.name),
    ...running.filter(({ isDefault }) => isDefault === true),
  ]
  const isLost = isIP(current.address) === isIP(bind) && !running.some(({ address }) => address === current.address)
  const lost = found.length > 0 && isLost && current.name !== '' ? current.address : undefined
  return preferred.find(({ address }) => found.includes(address))?.address ?? lost
}

function requireSingleAddress(reader: SettingsReader, found: readonly string[], kind: string, key: string): string {
  const [first] = found
  if (first !== undefined && found.length === 1) return first
  const hint = `set "${key}_addr" to ${alternatives(found)}`
  if (first === undefined)
    reader.report('bind_addr', {
      code: 'no-address',
      message: `No ${kind} address found`,
      hint: 'set "advertise_addr" to the address that others reach',
    })
  else
    reader.report('bind_addr', {
      code: 'many-addresses',
      message: `Multiple ${kind} addresses found. Please configure one with 'bind' and/or 'advertise'.`,
      hint,
    })
  return loopback
}

/** Tagged addresses that the agent derives from the advertise addresses. */
const derived = new Set(['lan', 'wan', 'lan_ipv4', 'lan_ipv6', 'wan_ipv4', 'wan_ipv6'])

function resolveTagged(reader: SettingsReader, interfaces: Interfaces): Record<string, string> {
  const tagged: Record<string, string> = {}
  for (const [name, address] of Object.entries(reader.map('tagged_addresses'))) {
    const key = `tagged_addresses.${name}`
    if (derived.has(name)) {
      const use = `advertise_addr_${name}`.replace('_lan', '')
      reader.report(key, {
        severity: 'warning',
        code: 'ignored-key',
        message: `${quote(key)} is ignored: it is always the advertised address`,
        hint: `use "${use}"`,
      })
    } else tagged[name] = address
  }
  for (const [name, family] of [
    ['ipv4', 4],
    ['ipv6', 6],
    ['wan_ipv4', 4],
    ['wan_ipv6', 6],
  ] as const) {
    const key = `advertise_addr_${name}`
    const address = singleAddress(reader, key, interfaces)
    if (address === undefined) continue
    if (isIP(address) !== family)
      reader.report(key, {
        code: 'bad-address',
        message: `${quote(key)} must be an IPv${family} address, found ${quote(address)}`,
      })
    tagged[name.startsWith('wan') ? name : `lan_${name}`] = address
  }
  return tagged
}

/** Returns the single IP address under a key, or undefined if it is unset or invalid. */
export function singleAddress(reader: SettingsReader, key: string, interfaces: Interfaces): string | undefined {
  const [first, second] = listenerAddresses(reader, key, interfaces, false)
  if (second !== undefined)
    reader.report(key, {
      code: 'bad-address',
      message: `${quote(key)} takes one address, found ${quote(reader.text(key))}`,
    })
  return first
}

/**
 * Returns the addresses under a key with templates expanded. Each is an IP without brackets, or a `unix://` address if
 * `sockets` is set.
 */
function listenerAddresses(reader: SettingsReader, key: string, interfaces: Interfaces, sockets: boolean): string[] {
  return expandAddress(reader, key, reader.text(key), interfaces)
    .split(/\s+/)
    .filter(text => text !== '')
    .flatMap(text => {
      if (text.startsWith('unix://')) {
        if (sockets && text.length > 'unix://'.length) return [text]
        const label = key.endsWith('.dns') ? 'DNS address' : quote(key)
        reader.report(key, {
          code: 'bad-address',
          message: sockets ? `${text} has no path` : `${label} cannot be a unix socket`,
          hint: sockets ? 'add the path, as in "unix:///run/muster/http.sock"' : 'specify an IP address',
        })
        return []
      }
      const address = stripBrackets(text)
      if (isIP(address) !== 0) return [isIpv6Wildcard(address) ? '::' : address]
      reader.report(key, {
        code: 'bad-address',
        message: `${quote(key)} must be an IP address, found ${quote(text)}`,
        hint: ipHint(key, text),
      })
      return []
    })
}

function ipHint(key: string, text: string): string {
  if (key.endsWith('_ipv6')) return 'write an IPv6 address'
  if (text === 'localhost') return 'write "127.0.0.1" in place of "localhost"'
  // A template with quotes would end the string that it is written in.
  return 'write an IP address without a port, or a template such as "{{ GetPrivateIP }}"'
}

/** Expands address templates and reports errors under `key`. Returns '' if the interfaces may not be queried. */
export function expandAddress(reader: SettingsReader, key: string, text: string, interfaces: Interfaces): string {
  if (!text.includes('{{') && !text.includes('}}')) return text
  const expanded = expandTemplates(text, interfaces)
  if (expanded.kind === 'error')
    reader.report(key, { code: 'bad-template', message: `${quote(key)}: ${expanded.message}`, hint: expanded.hint })
  if (expanded.kind !== 'text') return ''
  if (expanded.warning !== undefined) {
    const { message, hint } = expanded.warning
    // As in Consul, only bind_addr has no fallback: its default would listen on every interface.
    const severity = key === 'bind_addr' && expanded.text.trim() === '' ? 'error' : 'warning'
    reader.report(key, { severity, code: 'bad-template', message: `${quote(key)}: ${message}`, hint })
  }
  return expanded.text
}

/** Removes the brackets from an IPv6 address such as `[::1]`. */
export const stripBrackets = (text: string): string =>
  text.startsWith('[') && text.endsWith(']') && isIPv6(text.slice(1, -1)) ? text.slice(1, -1) : text

const unique = (items: readonly string[]): string[] => [...new Set(items)]
