import type { WrittenService } from '../../../config/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { Locate } from './checks.js'
import { networkOwnerOf } from './container.js'
import { resolveEndpoint, publishedPorts, unknownIpv6, type ContainerNetwork } from './endpoint.js'
import { portIndex } from './port-index.js'
import type { InnerPort } from './registrator.js'

/** The container's own ports that can be a service without being named. The owner of its network publishes them. */
export function candidatePorts({ container, owner, internal }: ContainerNetwork): readonly InnerPort[] {
  const keyOf = ({ port, protocol }: InnerPort): string => `${port}/${protocol}`
  const onHost = new Set(publishedPorts(owner).map(keyOf))
  const published = container.ports.filter(one => onHost.has(keyOf(one)))
  return internal || owner.networkMode === 'host' || published.length === 0 ? container.ports : published
}

/** Returns the address and ports of a service as clients reach it, and where its checks reach the container. */
export function locateService(
  written: WrittenService,
  protocol: string | undefined,
  containerNetwork: ContainerNetwork,
): { location: Partial<WrittenService>; locate: Locate } {
  const { address = '', socket_path: socket = '' } = written
  const isContainerAddress = containerNetwork.owner.attachments.some(
    ({ ipv4, ipv6 }) => address !== '' && [ipv4, ipv6].includes(address),
  )
  const network = { ...containerNetwork, declared: address, internal: containerNetwork.internal || isContainerAddress }
  const named = (written.ports ?? []).map(one => ({ ...one, port: innerPort(one.port, network) }))
  const declared = written.port ?? (named.find(one => one.default === true) ?? named[0])?.port
  const port = socket === '' ? innerPort(declared ?? onlyPort(network), network) : 0
  const endpoint = resolveEndpoint(
    network,
    [port, ...named.map(one => one.port)].filter(one => one !== 0),
    protocol,
  )
  const locate: Locate = (inner, kind) => {
    const target = inner === undefined ? endpoint : resolveEndpoint(network, [inner], kind)
    return { host: target.checkAddress, port: target.portOf(inner ?? port) }
  }
  if (socket !== '') return { location: {}, locate }
  if (address === '' && endpoint.address === unknownIpv6)
    throw new MusterError('no-address', `port ${port} is published only on IPv6, and the node has no IPv6 address`, {
      hint: "set the agent's advertise_addr_ipv6 or the label muster.address, or publish the port on IPv4 too",
    })
  const ipv6 = address === '' ? endpoint.ipv6 : undefined
  return {
    location: {
      address: address || endpoint.address,
      ...(named.length === 0
        ? { port: endpoint.portOf(port) }
        : { ports: named.map(one => ({ ...one, port: endpoint.portOf(one.port) })) }),
      ...(ipv6 !== undefined && {
        tagged_addresses: { lan_ipv6: { address: ipv6, port }, ...written.tagged_addresses },
      }),
    },
    locate,
  }
}

/** Maps a declared host port to the inner port that is published there, if that port belongs to this container. */
function innerPort(port: number, { container, owner }: ContainerNetwork): number {
  const containerPorts = portIndex(container).byInner
  const { byInner, byHost } = portIndex(owner)
  if (containerPorts.has(port) || byInner.has(port)) return port
  return byHost.get(port)?.find(({ inner }) => containerPorts.has(inner.port))?.inner.port ?? port
}

function onlyPort(network: ContainerNetwork): number {
  const [only = 0, ...others] = new Set(candidatePorts(network).map(one => one.port))
  // The owner is unknown if it is not running.
  const absent = networkOwnerOf(network.owner)
  const name = absent?.slice(0, 12) ?? network.owner.name
  if (only === 0 && (absent !== undefined || network.owner.ports.length > 0))
    throw new MusterError('missing-port', `the container uses the network of ${name}, and exposes no port of its own`, {
      hint: 'set muster.port to the port that it listens on, or to 0 for none',
    })
  if (others.length === 0) return only
  throw new MusterError(
    'missing-port',
    `the container has several ports: ${[only, ...others].slice(0, 10).join(', ')}`,
    {
      hint: 'choose one with muster.port',
    },
  )
}
