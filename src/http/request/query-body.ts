import type { QueryData } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import { boolean, decodeBody, integer, list, map, object, string } from './decode.js'

const failoverBody = object({
  NearestN: integer,
  Datacenters: list(string),
  Targets: list(object({ Datacenter: string })),
})

const body = object({
  ID: string,
  Name: string,
  Session: string,
  Token: string,
  Template: object({ Type: string, Regexp: string, RemoveEmptyTags: boolean }),
  Service: object({
    Service: string,
    Failover: failoverBody,
    OnlyPassing: boolean,
    IgnoreCheckIDs: list(string),
    Near: string,
    Tags: list(string),
    NodeMeta: map(string),
    ServiceMeta: map(string),
    Connect: boolean,
  }),
  DNS: object({ TTL: string }),
  CreateIndex: integer,
  ModifyIndex: integer,
})

/**
 * Parses a prepared query; `id` is '' if absent.
 * @throws MusterError 400; 500 if it has both forms of failover
 */
export function readQuery(bytes: Buffer): QueryData {
  const input = decodeBody(bytes, body)
  const { Template: template = {}, Service: service = {}, DNS: dns = {} } = input
  return {
    id: input.ID ?? '',
    name: input.Name ?? '',
    session: input.Session ?? '',
    token: input.Token ?? '',
    template: {
      type: template.Type ?? '',
      regexp: template.Regexp ?? '',
      removeEmptyTags: template.RemoveEmptyTags ?? false,
    },
    service: {
      service: service.Service ?? '',
      failover: failoverOf(service.Failover ?? {}),
      onlyPassing: service.OnlyPassing ?? false,
      ignoreCheckIds: service.IgnoreCheckIDs ?? null,
      near: service.Near ?? '',
      tags: service.Tags ?? null,
      nodeMeta: service.NodeMeta ?? null,
      serviceMeta: service.ServiceMeta ?? null,
      connect: service.Connect ?? false,
    },
    ttl: dns.TTL ?? '',
  }
}

function failoverOf(input: ReturnType<typeof failoverBody>): QueryData['service']['failover'] {
  const { NearestN: nearestN = 0, Datacenters: datacenters = null, Targets: targets = [] } = input
  if (targets.length === 0) return { nearestN, datacenters }
  if (nearestN !== 0 || (datacenters ?? []).length > 0)
    throw new MusterError(
      'QUERY_INVALID',
      'Invalid prepared query: Targets cannot be populated with NearestN or Datacenters',
    )
  return { nearestN, datacenters: targets.map(({ Datacenter = '' }) => Datacenter), asTargets: true }
}
