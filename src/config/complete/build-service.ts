import { isIPv4, isIPv6 } from 'node:net'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import type { WrittenService } from '../../generated/types.js'
import type { CheckDefinition, ServiceDefinition, TagCheck } from '../types.js'
import { defaultPort } from '../../catalog/model/ports.js'
import { serviceOptions } from '../../catalog/model/service-options.js'
import { validLocality } from './locality-warning.js'

type TaggedAddresses = NonNullable<ServiceDefinition['taggedAddresses']>

const noTags: readonly never[] = Object.freeze([])
const noMeta: Readonly<Record<string, never>> = Object.freeze({})

export function buildService(
  written: WrittenService,
  checks: readonly CheckDefinition[],
  tagChecks: readonly TagCheck[],
): ServiceDefinition {
  const { weights, ports, priority } = written
  const options = serviceOptions({ ports, priority, locality: validLocality(written.locality) })
  const port = defaultPort(options.ports) ?? written.port ?? 0
  return {
    id: serviceId(written),
    name: written.name,
    kind: written.kind ?? '',
    tags: written.tags ?? noTags,
    address: written.address ?? '',
    taggedAddresses: taggedAddresses(written, port),
    meta: written.meta ?? noMeta,
    port,
    socketPath: written.socket_path ?? '',
    weights: { passing: weights?.passing ?? 1, warning: weights?.warning ?? 1 },
    enableTagOverride: written.enable_tag_override ?? false,
    token: written.token ?? '',
    checks,
    ...options,
    ...(tagChecks.length > 0 && { tagChecks }),
  }
}

/** Returns a service's ID, which defaults to its name. */
export const serviceId = ({ id, name }: WrittenService): string => (isNonEmpty(id) ? id : name)

/** Whether an address is a wildcard, which is not valid for a service. */
export const isWildcard = (address: string | undefined): boolean =>
  address === '0.0.0.0' || address === '::' || address === '[::]'

/** Returns the configured tagged addresses, plus `lan_` and `wan_` defaults for the service address's IP family. */
function taggedAddresses(
  { tagged_addresses: tagged, address = '' }: WrittenService,
  port: number,
): TaggedAddresses | null {
  const family = address === '' ? undefined : familyOf(address)
  const own = family === undefined ? undefined : { address, port }
  if (tagged === undefined)
    return own === undefined ? null : { [`lan_${family ?? ''}`]: own, [`wan_${family ?? ''}`]: own }
  const result = Object.fromEntries(
    Object.entries(tagged).map(([name, one]) => [name, { address: one.address, port: one.port ?? 0 }]),
  )
  if (own !== undefined) {
    result[`lan_${family ?? ''}`] ??= own
    result[`wan_${family ?? ''}`] ??= own
  }
  return Object.keys(result).length === 0 ? null : result
}

/** An IPv4-mapped IPv6 address counts as IPv4. */
function familyOf(address: string): 'ipv4' | 'ipv6' | undefined {
  if (isIPv4(address)) return 'ipv4'
  if (!address.includes(':') || !isIPv6(address)) return undefined
  return /^::ffff:\d+\.\d+\.\d+\.\d+$/i.test(address) ? 'ipv4' : 'ipv6'
}
