import type { WrittenService } from '../../../config/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { Locate } from './checks.js'
import { place, publishedPorts, type Network } from './placement.js'
import { portIndex } from './port-index.js'
import type { InnerPort } from './registrator.js'

/** The ports that can be a service without being named. */
export function candidatePorts({ owner, internal }: Network): readonly InnerPort[] {
  const published = publishedPorts(owner)
  return internal || published.length === 0 ? owner.ports : published
}

/** Returns the address and ports of a service as others reach it, and where its checks reach the container. */
export function placeService(
  written: WrittenService,
  protocol: string | undefined,
  given: Network,
): { placed: Partial<WrittenService>; locate: Locate } {
  const { address = '', socket_path: socket = '' } = written
  const isOwnAddress = given.owner.attachments.some(
    ({ ipv4, ipv6 }) => address !== '' && [ipv4, ipv6].includes(address),
  )
  const network = { ...given, internal: given.internal || isOwnAddress }
  const named = (written.ports ?? []).map(one => ({ ...one, port: innerPort(one.port, network) }))
  const declared = written.port ?? (named.find(one => one.default === true) ?? named[0])?.port
  const port = socket === '' ? innerPort(declared ?? onlyPort(network), network) : 0
  const placement = place(
    network,
    [port, ...named.map(one => one.port)].filter(one => one !== 0),
    protocol,
  )
  const locate: Locate = (inner, kind) => {
    const where = inner === undefined ? placement : place(network, [inner], kind)
    return { host: where.checkAddress, port: where.portOf(inner ?? port) }
  }
  if (socket !== '') return { placed: {}, locate }
  const ipv6 = address === '' ? placement.ipv6 : undefined
  return {
    placed: {
      address: address || placement.address,
      ...(named.length === 0
        ? { port: placement.portOf(port) }
        : { ports: named.map(one => ({ ...one, port: placement.portOf(one.port) })) }),
      ...(ipv6 !== undefined && {
        tagged_addresses: { lan_ipv6: { address: ipv6, port }, ...written.tagged_addresses },
      }),
    },
    locate,
  }
}

/** A declared port of the host stands for the inner port that is published there. */
function innerPort(port: number, { owner }: Network): number {
  const { byInner, byHost } = portIndex(owner)
  return byInner.has(port) ? port : (byHost.get(port)?.[0]?.inner.port ?? port)
}

function onlyPort(network: Network): number {
  const [only = 0, ...others] = new Set(candidatePorts(network).map(one => one.port))
  if (others.length === 0) return only
  throw new MusterError(
    'missing-port',
    `the container has several ports: ${[only, ...others].slice(0, 10).join(', ')}`,
    {
      hint: 'choose one with muster.port',
    },
  )
}
