// Targets without a host, such as `/health` and `true`. They mean the container in a label, and else the service.
import type { WrittenCheck } from '../../generated/types.js'
import { hostPort, type HostPort } from '../../lib/net/host-port.js'
import { mainAddress } from '../../model/catalog/served-addresses.js'
import type { CheckDefinition, ServiceEndpoint } from './definition.js'

/** Returns the host and port for a target. `port` is undefined unless the target names one. */
export type Locate = (port: number | undefined, protocol: 'tcp' | 'udp') => HostPort

const targetKeys = ['http', 'tcp', 'udp', 'grpc', 'h2ping', 'tls'] as const
type TargetKey = (typeof targetKeys)[number]

const hostless = {
  url: /^(?=.)(?<scheme>https?:\/\/)?(?::(?<port>\d+))?(?<path>\/.*)?$/,
  address: /^(?=.)(?:true|:(?<port>\d+))?(?<path>\/.*)?$/,
}

/** Returns a target with a host and a port. One that has a host is unchanged. */
function locateTarget(key: TargetKey, target: string, locate: Locate): string {
  const parts = hostless[key === 'http' ? 'url' : 'address'].exec(target)?.groups
  if (parts === undefined) return target
  const { scheme = 'http://', port, path } = parts
  const found = locate(port === undefined ? undefined : Number(port), key === 'udp' ? 'udp' : 'tcp')
  const address = hostPort(found.host, found.port)
  return key === 'http' ? `${scheme}${address}${path ?? '/'}` : `${address}${path ?? ''}`
}

/** Completes every target that has no host. */
export function locateTargets(check: WrittenCheck, locate: Locate): WrittenCheck {
  const result = { ...check }
  for (const key of targetKeys)
    if (check[key] !== undefined && check[key] !== false) result[key] = locateTarget(key, String(check[key]), locate)
  return result
}

/** Outside of labels, `:9090` and `http://:9090/` are no relative targets: as in Consul, they mean localhost. */
const isRelative = (key: TargetKey, target: string): boolean =>
  key === 'http'
    ? /^(?::\d+(?:\/|$)|(?:https?:\/\/)?\/(?!\/))/.test(target)
    : target === 'true' || (key === 'grpc' && /^(?:true)?\//.test(target))

/** Returns the key whose target means the service of the check, if there is one. */
export const relativeKeyOf = (check: WrittenCheck): TargetKey | undefined =>
  targetKeys.find(key => check[key] !== undefined && isRelative(key, String(check[key])))

/** Locates a target at the address and port of a service. */
export const atService =
  ({ host, port: servicePort }: HostPort): Locate =>
  port => ({ host, port: port ?? servicePort })

/** Returns a check whose relative target is that of its service. Any other check is returned as it is. */
export function followService(check: CheckDefinition, service: ServiceEndpoint, nodeAddress: string): CheckDefinition {
  const endpoint = check.previousEndpoint ?? service
  const kind = locateKind(check.kind, port => ({
    host: mainAddress(endpoint, nodeAddress),
    port: port ?? endpoint.port,
  }))
  if (kind === undefined) return check
  const { previousEndpoint: _previous, ...located } = check
  return { ...located, kind, followsService: true }
}

/** Returns a removed check that stays with this version of its service. It was never meant for a later address. */
export function stayAt(check: CheckDefinition, { address, port, taggedAddresses }: ServiceEndpoint): CheckDefinition {
  const isRelativeCheck = locateKind(check.kind, atService({ host: address, port })) !== undefined
  return isRelativeCheck ? { ...check, previousEndpoint: { address, port, taggedAddresses } } : check
}

function locateKind(kind: CheckDefinition['kind'], locate: Locate): CheckDefinition['kind'] | undefined {
  if (kind.type === 'http')
    return isRelative('http', kind.url) ? { ...kind, url: locateTarget('http', kind.url, locate) } : undefined
  if (!('address' in kind)) return undefined
  // The address of a gRPC check is what precedes the name of its service.
  const isOwn = kind.address === 'true' || (kind.type === 'grpc' && kind.address === '')
  return isOwn ? { ...kind, address: locateTarget(kind.type, 'true', locate) } : undefined
}
