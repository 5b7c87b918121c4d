import { isNonEmpty } from '../../lib/data/non-empty.js'
import { wanTranslation, noTranslation, type Instance, type Node, type Service } from '../../catalog/index.js'
import { parseAddress } from '../../lib/net/address-bytes.js'
import { addressToHex } from './addresses.js'
import { recordType } from '../wire/protocol.js'
import type { NamedPort } from '../../model/catalog/ports.js'

/** An IP address, or a host name that resolves to one. */
export type DnsTarget = IpTarget | { readonly host: string }

interface IpTarget {
  readonly ip: Uint8Array
  readonly text: string
  readonly hex: string
}

/** The default address and the per-family addresses. */
type Choices = Readonly<Record<'any' | 'ipv4' | 'ipv6', DnsTarget | undefined>>

/** Parsed addresses by catalog row. Rows are immutable, and a check change replaces neither nodes nor services. */
const parsed = { lan: new WeakMap<Node | Service, Choices>(), wan: new WeakMap<Node | Service, Choices>() }

/**
 * Returns a service's own address for a question type. A and AAAA use `lan_ipv4` and `lan_ipv6` if set, otherwise the
 * address if it is of that family or a host name. With `wan` (across datacenters with `translate_wan_addrs`), WAN
 * addresses take precedence.
 */
export const serviceDnsAddress = ({ service }: Instance, type: number, wan: boolean): DnsTarget | undefined =>
  selectTarget(choicesOf(service, wan), type)

/** Like {@link serviceDnsAddress}, for a node. */
export const nodeDnsAddress = (node: Node, type: number, wan: boolean): DnsTarget | undefined =>
  selectTarget(choicesOf(node, wan), type)

/** Returns the port with the lowercase `name`, or the default port if the service has none of that name. */
export function servicePort(instance: Instance, wan: boolean, name: string): number {
  const service = (wan ? wanTranslation : noTranslation).service(instance.service)
  return portNamed(service, name)?.port ?? service.port
}

export const portNamed = ({ ports }: Service, name: string): NamedPort | undefined =>
  ports?.find(one => one.name.toLowerCase() === name)

function choicesOf(row: Node | Service, wan: boolean): Choices {
  const cache = wan ? parsed.wan : parsed.lan
  let choices = cache.get(row)
  if (choices === undefined) cache.set(row, (choices = parseChoices(row, wan)))
  return choices
}

function parseChoices({ address, taggedAddresses }: Node | Service, wan: boolean): Choices {
  const tagged = (name: string): string | undefined => {
    const value = taggedAddresses?.[name]
    return typeof value === 'object' ? value.address : value
  }
  const first = (...names: string[]): DnsTarget | undefined => parseTarget(names.map(tagged).find(isNonEmpty) ?? '')
  if (!wan) return { any: parseTarget(address), ipv4: first('lan_ipv4'), ipv6: first('lan_ipv6') }
  return {
    any: first('wan') ?? parseTarget(address),
    ipv4: first('wan_ipv4', 'lan_ipv4'),
    ipv6: first('wan_ipv6', 'lan_ipv6'),
  }
}

function selectTarget({ any: found, ipv4, ipv6 }: Choices, type: number): DnsTarget | undefined {
  if (type === recordType.A && ipv4 !== undefined) return ipv4
  if (type === recordType.AAAA && ipv6 !== undefined) return ipv6
  if (found === undefined || 'host' in found) return found
  if (type === recordType.A && found.ip.length !== 4) return undefined
  return type === recordType.AAAA && found.ip.length !== 16 ? undefined : found
}

function parseTarget(text: string): DnsTarget | undefined {
  if (text === '') return undefined
  const ip = parseAddress(text)
  return ip === undefined ? { host: text.replace(/\.$/, '') } : { ip, text, hex: addressToHex(ip) }
}
