import { wanTranslation, noTranslation, type Instance, type Node, type Service } from '../../catalog/index.js'
import { parseAddress } from '../../lib/net/address-bytes.js'
import { addressToHex } from './addresses.js'
import { recordType } from '../wire/protocol.js'
import type { NamedPort } from '../../model/catalog/ports.js'
import { addressInFamily, defaultAddress, type Family } from '../../model/catalog/served-addresses.js'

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

/** Returns a service's own address for a question type. `wan` is for another datacenter with `translate_wan_addrs`. */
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

export const portNamed = ({ ports }: Pick<Service, 'ports'>, name: string): NamedPort | undefined =>
  ports?.find(one => one.name.toLowerCase() === name)

function choicesOf(row: Node | Service, wan: boolean): Choices {
  const cache = wan ? parsed.wan : parsed.lan
  let choices = cache.get(row)
  if (choices === undefined) cache.set(row, (choices = parseChoices(row, wan)))
  return choices
}

function parseChoices(row: Node | Service, wan: boolean): Choices {
  const address = defaultAddress(row, wan)
  const any = parseTarget(address)
  const inFamily = (family: Family): DnsTarget | undefined => {
    const text = addressInFamily(row, family, wan)
    return text === address ? any : parseTarget(text)
  }
  return { any, ipv4: inFamily(4), ipv6: inFamily(6) }
}

function selectTarget(choices: Choices, type: number): DnsTarget | undefined {
  if (type === recordType.A) return choices.ipv4
  return type === recordType.AAAA ? choices.ipv6 : choices.any
}

function parseTarget(text: string): DnsTarget | undefined {
  if (text === '') return undefined
  const ip = parseAddress(text)
  return ip === undefined ? { host: text.replace(/\.$/, '') } : { ip, text, hex: addressToHex(ip) }
}
