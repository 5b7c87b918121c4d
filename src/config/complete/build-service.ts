import { isIPv4, isIPv6 } from 'node:net'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import type { WrittenService } from '../../generated/types.js'
import type { CheckDefinition, ServiceDefinition, TagCheck } from '../types.js'
import { defaultPort } from '../../model/catalog/ports.js'
import { validLocality } from '../read/locality.js'
import { definitionFields } from '../../model/catalog/service-fields.js'

type TaggedAddresses = NonNullable<ServiceDefinition['taggedAddresses']>

const noMeta: Readonly<Record<string, never>> = Object.freeze({})

export function buildService(
  written: WrittenService,
  checks: readonly CheckDefinition[],
  tagChecks: readonly TagCheck[],
): ServiceDefinition {
  const { weights, locality } = written
  const service = definitionFields.fromConfig(
    locality === undefined ? written : { ...written, locality: validLocality(locality) },
  )
  const port = defaultPort(service.ports) ?? service.port
  // Not a spread, for the reason given in FieldTable: this runs for every registration.
  return Object.assign(service, {
    id: serviceId(written),
    taggedAddresses: taggedAddresses(written, port),
    meta: service.meta ?? noMeta,
    port,
    weights: weights === undefined ? service.weights : { passing: weights.passing ?? 1, warning: weights.warning ?? 1 },
    token: written.token ?? '',
    checks,
    ...(tagChecks.length > 0 && { tagChecks }),
  })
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
  const defaultAddress = family === undefined ? undefined : { address, port }
  if (tagged === undefined)
    return defaultAddress === undefined
      ? null
      : { [`lan_${family ?? ''}`]: defaultAddress, [`wan_${family ?? ''}`]: defaultAddress }
  const result = Object.fromEntries(
    Object.entries(tagged).map(([name, one]) => [name, { address: one.address, port: one.port ?? 0 }]),
  )
  if (defaultAddress !== undefined) {
    result[`lan_${family ?? ''}`] ??= defaultAddress
    result[`wan_${family ?? ''}`] ??= defaultAddress
  }
  return Object.keys(result).length === 0 ? null : result
}

/** An IPv4-mapped IPv6 address counts as IPv4. */
function familyOf(address: string): 'ipv4' | 'ipv6' | undefined {
  if (isIPv4(address)) return 'ipv4'
  if (!address.includes(':') || !isIPv6(address)) return undefined
  return /^::ffff:\d+\.\d+\.\d+\.\d+$/i.test(address) ? 'ipv4' : 'ipv6'
}
