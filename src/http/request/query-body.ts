import { queryFields, queryFromApi, serviceQueryFields, type QueryData } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import { decodeBody, struct } from './decode.js'
import { readersOf } from './field-readers.js'
import { integer, list, string } from '../../lib/json/decoders.js'

const failover = struct({
  NearestN: integer,
  Datacenters: list(string),
  Targets: list(struct({ Datacenter: string })),
})

const body = struct({
  ...readersOf(queryFields),
  Service: struct({ ...readersOf(serviceQueryFields), Failover: failover }),
  DNS: struct({ TTL: string }),
  CreateIndex: integer,
  ModifyIndex: integer,
})

/**
 * Parses a prepared query; `id` is '' if absent.
 * @throws MusterError 400; 500 if it has both forms of failover
 */
export function readQuery(bytes: Buffer): QueryData {
  const input = decodeBody(bytes, body)
  const { NearestN: nearestN = 0, Datacenters: datacenters = [], Targets: targets = [] } = input.Service?.Failover ?? {}
  if (targets.length > 0 && (nearestN !== 0 || datacenters.length > 0))
    throw new MusterError(
      'QUERY_INVALID',
      'Invalid prepared query: Targets cannot be populated with NearestN or Datacenters',
    )
  return queryFromApi(input)
}
