import { isObject } from '../../lib/data/plain-data.js'
import { list, number, text, stringMap } from '../fields.js'
import type { ServiceQuery } from './types.js'

/** Decodes a service query from the store or from another datacenter. */
export function readServiceQuery(value: unknown): ServiceQuery {
  const service = isObject(value) ? value : {}
  const failover = isObject(service.failover) ? service.failover : {}
  return {
    service: text(service.service),
    failover: {
      nearestN: number(failover.nearestN, 0),
      datacenters: listOrNull(failover.datacenters),
      ...(failover.asTargets === true && { asTargets: true }),
    },
    onlyPassing: service.onlyPassing === true,
    ignoreCheckIds: listOrNull(service.ignoreCheckIds),
    near: text(service.near),
    tags: listOrNull(service.tags),
    nodeMeta: stringMap(service.nodeMeta),
    serviceMeta: stringMap(service.serviceMeta),
    connect: service.connect === true,
  }
}

const listOrNull = (value: unknown): readonly string[] | null => (Array.isArray(value) ? list(value) : null)
