import { isIP, isIPv6 } from 'node:net'
import { MusterError } from '../../../lib/errors.js'
import { isLoopback } from '../../../lib/net/listen.js'
import type { Attachment, Container, ContainerPort } from './container.js'
import { portIndex } from './port-index.js'

/** A container's network options. `owner` provides the network: the container itself, or that of `container:ID`. */
export interface ContainerNetwork {
  readonly container: Container
  readonly owner: Container
  /** Prefer the container's address to a published port. */
  readonly internal: boolean
  /** The network whose address to use. */
  readonly name: string | undefined
  readonly nodeAddress: string
  /** The node's tagged addresses. */
  readonly nodeAddresses: Readonly<Record<string, string>>
  /** The address that the service declares, if any. */
  readonly declared?: string
}

/** The address and ports at which clients reach a service. */
export interface ServiceEndpoint {
  /** '' for the node's address, and {@link unknownIpv6} if it requires an IPv6 address that the node lacks. */
  readonly address: string
  /** The container's IPv6 address, if `address` is its IPv4 address. */
  readonly ipv6?: string
  /** The address at which the agent's checks reach it. */
  readonly checkAddress: string
  /** Translates a port inside the container to the one that goes with `address`. */
  portOf(inner: number): number
}

export const unknownIpv6 = '::'

const wildcards = new Set(['', '0.0.0.0', '::'])
const loopback = '127.0.0.1'

/** The ports that are published on the host. With host networking these are all exposed ones. */
export const publishedPorts = ({ ports, networkMode }: Container): readonly ContainerPort[] =>
  ports.filter(({ bindings }) => networkMode === 'host' || bindings.length > 0)

/**
 * Returns the endpoint of a service with these inner ports: on the host if all of them are published at one address,
 * and otherwise at the container's address. The container's address is never combined with a host port.
 * @throws MusterError if clients cannot reach the ports
 */
export function resolveEndpoint(
  network: ContainerNetwork,
  ports: readonly number[],
  protocol: string | undefined,
): ServiceEndpoint {
  const { owner, internal } = network
  const onNode = { address: '', checkAddress: loopback, portOf: (inner: number) => inner }
  if (owner.networkMode === 'host') return onNode
  const bindingOf = (inner: number) => bindingsOf(network, inner, protocol)[0]
  const first = ports[0] === undefined ? undefined : bindingOf(ports[0])
  const addressOf = (inner: number) => hostAddress(network, bindingsOf(network, inner, protocol))
  const address = ports[0] === undefined ? undefined : addressOf(ports[0])
  if (!internal && first !== undefined && address !== undefined && ports.every(port => addressOf(port) === address))
    return {
      address,
      checkAddress: wildcards.has(first.address) ? (first.address === '::' ? '::1' : loopback) : first.address,
      portOf: inner => bindingOf(inner)?.port ?? inner,
    }
  const attachment = attachmentOf(network)
  if (attachment !== undefined) {
    const { ipv4, ipv6 } = attachment
    const containerAddress = ipv4 || ipv6
    return {
      ...onNode,
      address: containerAddress,
      checkAddress: containerAddress,
      ...(ipv4 !== '' && ipv6 !== '' && { ipv6 }),
    }
  }
  if (ports.length === 0) return onNode
  throw new MusterError('no-address', `the container has no address at which port ${ports.join(', ')} is reachable`, {
    hint: internal ? 'connect it to a network' : 'publish the port, or connect the container to a network',
  })
}

/**
 * The address that goes with the first of a port's bindings. The node's address would be wrong if the binding has the
 * other IP family.
 */
function hostAddress(
  { nodeAddress, nodeAddresses }: ContainerNetwork,
  bindings: ContainerPort['bindings'],
): string | undefined {
  const address = bindings[0]?.address
  if (address === undefined || !wildcards.has(address)) return address
  const all = bindings.map(one => one.address)
  if (!all.includes('0.0.0.0') && !all.includes(''))
    return isIPv6(nodeAddress) ? nodeAddress : (nodeAddresses.lan_ipv6 ?? unknownIpv6)
  // Podman writes 0.0.0.0 for both families, so the node's IPv6 address remains the last resort.
  return !all.includes('::') && isIPv6(nodeAddress) ? (nodeAddresses.lan_ipv4 ?? '') : ''
}

/**
 * The engine binds a port once for each address or family, at times to different numbers. The declared address comes
 * first, and then its family or the node's.
 */
function bindingsOf(
  { owner, nodeAddress, declared = '' }: ContainerNetwork,
  inner: number,
  protocol: string | undefined,
) {
  const { bindings = [] } =
    portIndex(owner)
      .byInner.get(inner)
      ?.find(one => one.bindings.length > 0 && (protocol ?? one.protocol) === one.protocol) ?? {}
  const wantsIpv6 = isIPv6(isIP(declared) === 0 ? nodeAddress : declared)
  const rank = (address: string): number =>
    declared !== '' && address === declared
      ? -1
      : 2 * Number(isLoopback(address)) + Number(isIPv6(address) !== wantsIpv6)
  return bindings.toSorted((a, b) => rank(a.address) - rank(b.address))
}

function attachmentOf({ owner: { attachments, networkMode }, name }: ContainerNetwork): Attachment | undefined {
  const named = (networkName: string) => attachments.find(({ network }) => network === networkName)
  if (name === undefined) return named(networkMode === 'default' ? 'bridge' : networkMode) ?? attachments[0]
  // Compose puts the project's name in front.
  const suffixed = attachments.filter(({ network }) => network.endsWith(`_${name}`))
  const found = named(name) ?? (suffixed.length === 1 ? suffixed[0] : undefined)
  if (found !== undefined) return found
  const names = attachments.map(({ network }) => network).join(', ')
  throw new MusterError('no-address', `the container has no address in the network ${JSON.stringify(name)}`, {
    hint: names === '' ? 'connect it to that network' : `its networks are ${names}`,
  })
}

/** Whether an address and port lead to this container, so that a check of them gives it no extra access. */
export function isContainerTarget({ owner, nodeAddress }: ContainerNetwork, host: string, port: number): boolean {
  const isThisNode = [loopback, '::1', 'localhost', nodeAddress].includes(host)
  // With host networking, the container can send such a request itself.
  if (owner.networkMode === 'host') return isThisNode
  const isBound = (portIndex(owner).byHost.get(port) ?? []).some(
    ({ inner, address }) =>
      inner.protocol === 'tcp'
      && (wildcards.has(address) ? isThisNode : address === host.replace('localhost', loopback)),
  )
  return owner.attachments.some(({ ipv4, ipv6 }) => host === ipv4 || host === ipv6) || isBound
}
