import { fieldsOf, objectsOf, type Fields } from '../../lib/data/plain-data.js'
import { FieldTable, required } from '../../model/catalog/field-table.js'
import type { StoreEntry } from '../../store/index.js'
import { entryCodec, list, number, text } from '../fields.js'
import type { PreparedQuery, QueryData, ServiceQuery } from './types.js'

/** The functions below read `failover`. */
export const serviceQueryFields = new FieldTable<ServiceQuery>({
  service: required('string', 'Service'),
  failover: required('object'),
  onlyPassing: required('boolean', 'OnlyPassing'),
  ignoreCheckIds: { api: 'IgnoreCheckIDs', shape: 'strings', default: null },
  near: required('string', 'Near'),
  tags: { api: 'Tags', shape: 'strings', default: null },
  nodeMeta: { api: 'NodeMeta', shape: { map: 'string' }, default: null },
  serviceMeta: { api: 'ServiceMeta', shape: { map: 'string' }, default: null },
  connect: required('boolean', 'Connect'),
})

/** The functions below read `service`. */
export const queryFields = new FieldTable<QueryData>({
  id: required('string', 'ID'),
  name: required('string', 'Name'),
  session: required('string', 'Session'),
  token: required('string', 'Token'),
  template: required({ struct: { type: 'string', regexp: 'string', removeEmptyTags: 'boolean' } }, 'Template'),
  service: required('object'),
  ttl: required('string'),
})

const codec = entryCodec(queryFields)

export const encodeQuery = codec.encode

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeQuery(entry: StoreEntry): PreparedQuery {
  const query = codec.decode(entry)
  return { ...query, service: readServiceQuery(query.service) }
}

/** Decodes a service query from the store or from another datacenter. */
export function readServiceQuery(value: unknown): ServiceQuery {
  const service = fieldsOf(value)
  const { nearestN, datacenters, asTargets } = fieldsOf(service.failover)
  return { ...serviceQueryFields.read(service), failover: failoverOf(nearestN, datacenters, asTargets === true) }
}

/**
 * Converts a prepared query of the HTTP API or of a Consul snapshot. Failover datacenters come from either `Targets` or
 * `Datacenters`.
 */
export function queryFromApi(fields: Fields): QueryData {
  const service = fieldsOf(fields.Service)
  const { NearestN, Datacenters, Targets } = fieldsOf(service.Failover)
  const targets = objectsOf(Targets).map(({ Datacenter }) => Datacenter)
  const failover = failoverOf(NearestN, targets.length > 0 ? targets : Datacenters, targets.length > 0)
  return {
    ...queryFields.fromApi(fields),
    service: { ...serviceQueryFields.fromApi(service), failover },
    ttl: text(fieldsOf(fields.DNS).TTL),
  }
}

const failoverOf = (nearestN: unknown, datacenters: unknown, asTargets: boolean): ServiceQuery['failover'] => ({
  nearestN: number(nearestN, 0),
  datacenters: Array.isArray(datacenters) ? list(datacenters) : null,
  ...(asTargets && { asTargets }),
})
