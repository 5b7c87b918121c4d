import os from 'node:os'
import type { InterfaceAddress } from './interface-address.js'
import { networks } from '../../lib/net/networks.js'
import { platform } from '../../lib/platform/index.js'
import { unlessThrows } from '../../lib/errors.js'

/**
 * Addresses of Linux interfaces without carrier, such as docker0 while no container runs. `os.networkInterfaces` omits
 * them. An IPv4 address is matched to its interface by the route to its subnet, so one without a subnet is not found.
 * @param read returns the content of a file in /proc/net
 */
export function idleInterfaces(
  running: readonly InterfaceAddress[],
  read: (file: 'route' | 'fib_trie' | 'if_inet6') => string,
): readonly InterfaceAddress[] {
  const isIdle = ({ name }: { readonly name: string }): boolean => !running.some(one => one.name === name)
  const subnets = directRoutes(read('route')).filter(isIdle)
  const ipv4 = (subnets.length === 0 ? [] : localAddresses(read('fib_trie')))
    .filter(address => !running.some(one => one.address === address))
    .flatMap((address): readonly InterfaceAddress[] => {
      const subnet = subnets.find(({ network, prefix }) => networks([`${network}/${prefix}`])?.has(address) === true)
      return subnet === undefined ? [] : [{ name: subnet.name, address, family: 4, prefix: subnet.prefix }]
    })
  return [...ipv4, ...ipv6Addresses(read('if_inet6')).filter(isIdle)].map(one => ({ ...one, isIdle: true }))
}

interface Route {
  readonly name: string
  readonly network: string
  readonly prefix: number
}

/** Routes without a gateway, the most specific first. The kernel prints addresses as little-endian numbers. */
const directRoutes = (table: string): readonly Route[] =>
  table
    .split('\n')
    .map(line => line.split('\t'))
    .flatMap(([name = '', destination = '', gateway, , , , , mask = '']) => {
      const prefix = Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length
      const network = Buffer.from(destination, 'hex').reverse().join('.')
      return gateway === '00000000' && prefix > 0 ? [{ name, network, prefix }] : []
    })
    .sort((a, b) => b.prefix - a.prefix)

const localAddresses = (trie: string): readonly string[] => [
  ...new Set(
    trie
      .split('|-- ')
      .filter(leaf => leaf.includes('/32 host LOCAL'))
      .map(leaf => leaf.slice(0, leaf.indexOf('\n'))),
  ),
]

const ipv6Addresses = (table: string): readonly InterfaceAddress[] =>
  [...table.matchAll(/^([0-9a-f]{32}) \w+ (\w+) \w+ \w+ +(\S+)$/gm)].map(([, digits = '', prefix = '', name = '']) => ({
    name,
    address: new URL(`http://[${digits.replace(/.{4}(?=.)/g, '$&:')}]`).hostname.slice(1, -1),
    family: 6,
    prefix: Number.parseInt(prefix, 16),
  }))

/** Returns the addresses of this machine's interfaces, including loopback. On Linux, adds the interface flags. */
export function machineInterfaces(): readonly InterfaceAddress[] {
  const read = (file: string): string => platform.files.readKernelFile(file)?.toString() ?? ''
  const running = Object.entries(os.networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map(({ address, family, cidr }): InterfaceAddress => ({
      name,
      address,
      family: family === 'IPv4' ? 4 : 6,
      ...(cidr === null ? {} : { prefix: Number(cidr.split('/')[1]) }),
    })),
  )
  const route = platform.defaultRoute()
  const defaultName = running.find(({ address }) => address === route)?.name ?? route
  return [...running, ...idleInterfaces(running, file => read(`/proc/net/${file}`))].map(one => {
    const flags = Number(read(`/sys/class/net/${one.name}/flags`))
    return { ...one, isDefault: one.name === defaultName, ...(flags > 0 ? { flags } : {}) }
  })
}

export interface AssignedAddress {
  /** A link-local IPv6 address includes its zone. */
  readonly address: string
  /** Set for a link-local IPv6 address. */
  readonly interfaceIndex?: number
}

/** The kernel takes quadratic time to print its routes, of which a router has a million. This holds a few thousand. */
const maxTableBytes = 256 * 1024

/**
 * Returns every address on which this machine can receive packets, some of them twice. Those of running interfaces
 * come first, then those of interfaces that are down or lack a carrier, and last the link-local ones.
 */
export function assignedAddresses(): readonly AssignedAddress[] {
  const read = (file: string): string =>
    platform.files.readKernelFile(`/proc/net/${file}`, maxTableBytes)?.toString() ?? ''
  const running = Object.entries(os.networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map(one => ({ ...one, name })),
  )
  const all = [
    ...running,
    ...localAddresses(read('fib_trie')).map(address => ({ address })),
    ...ipv6Addresses(read('if_inet6')),
  ]
  return [
    ...all.filter(one => !isLinkLocal(one)).map(({ address }) => ({ address })),
    ...running.filter(isLinkLocal).map(({ address, name, scopeid = 0 }) => ({
      address: `${address}%${platform.ipv6Zone(name, scopeid)}`,
      interfaceIndex: scopeid,
    })),
  ]
}

const isLinkLocal = ({ address }: { readonly address: string }): boolean => /^fe[89ab].:/.test(address)

/** Whether any interface has an IPv6 address, loopback included. True if that cannot be determined. */
export function hasIpv6(): boolean {
  return (
    unlessThrows(() =>
      Object.values(os.networkInterfaces()).some(addresses => addresses?.some(({ family }) => family === 'IPv6')),
    ) ?? true
  )
}
