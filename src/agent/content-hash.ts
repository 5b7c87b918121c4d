import { createHash } from 'node:crypto'
import type { ServiceDefinition } from '../config/index.js'
import { optionFields } from '../model/catalog/service-fields.js'

/**
 * Hashes the fields that `/v1/agent/service/:id` returns, which exclude checks. The result is 16 hex digits and
 * independent of map key order. Clients compare hashes across upgrades, so the order of the values is fixed.
 */
export function contentHash(service: ServiceDefinition): string {
  const fields = [
    service.kind,
    service.id,
    service.name,
    service.tags,
    sorted(service.meta),
    service.port,
    service.address,
    service.socketPath,
    service.taggedAddresses === null
      ? null
      : sorted(service.taggedAddresses).map(([network, at]) => [network, at.address, at.port]),
    service.weights.passing,
    service.weights.warning,
    service.enableTagOverride,
    ...(service.mesh === undefined ? [] : [service.mesh]),
    ...Object.entries(optionFields.read(service)),
  ]
  return createHash('sha256').update(JSON.stringify(fields)).digest('hex').slice(0, 16)
}

const sorted = <Value>(map: Readonly<Record<string, Value>>): readonly (readonly [string, Value])[] =>
  Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1))
