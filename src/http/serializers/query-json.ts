import type { Check, Instance, AddressTranslation, PreparedQuery } from '../../catalog/index.js'
import type { InstanceJson } from '../../model/api/catalog.js'
import type { PreparedQueryJson } from '../../model/api/data.js'
import { checkJson, nodeJson, nodeServiceJson, nullIfEmpty } from './catalog-json.js'

/** Replaces a token that the caller may not see. */
export const hiddenToken = '<hidden>'

/** A prepared query in `/v1/query`. */
export const preparedQueryJson = (
  { id, name, session, token, template, service, ttl, created, modified }: PreparedQuery,
  showsToken: boolean,
): PreparedQueryJson => ({
  ID: id,
  Name: name,
  Session: session,
  Token: token === '' || showsToken ? token : hiddenToken,
  Template: { Type: template.type, Regexp: template.regexp, RemoveEmptyTags: template.removeEmptyTags },
  Service: {
    Service: service.service,
    Failover: failoverJson(service.failover),
    OnlyPassing: service.onlyPassing,
    IgnoreCheckIDs: service.ignoreCheckIds,
    Near: service.near,
    Tags: service.tags,
    NodeMeta: service.nodeMeta,
    ServiceMeta: service.serviceMeta,
    Connect: service.connect,
  },
  DNS: { TTL: ttl },
  CreateIndex: created,
  ModifyIndex: modified,
})

const failoverJson = ({ nearestN, datacenters, asTargets }: PreparedQuery['service']['failover']) =>
  asTargets === true
    ? { NearestN: nearestN, Datacenters: null, Targets: datacenters?.map(Datacenter => ({ Peer: '', Datacenter })) }
    : { NearestN: nearestN, Datacenters: datacenters }

/**
 * Caches the JSON of query result instances for their lifetime, since each execution returns the same ones in a
 * different order.
 */
export class QueryNodes {
  readonly #cache = new WeakMap<
    Instance,
    { readonly datacenter: string; readonly translation: AddressTranslation; readonly json: string }
  >()

  /** Same format as `/v1/health/service/:name`, except that an empty tag list is null, as in Consul. */
  json(instance: Instance, datacenter: string, translation: AddressTranslation): string {
    const cached = this.#cache.get(instance)
    if (cached?.datacenter === datacenter && cached.translation === translation) return cached.json
    const { node, service, checks } = instance
    const json = JSON.stringify({
      Node: nodeJson(translation.node(node), datacenter),
      Service: { ...nodeServiceJson(translation.service(service)), Tags: nullIfEmpty(service.tags) },
      Checks: checks.map(queryCheckJson),
    } satisfies InstanceJson)
    this.#cache.set(instance, { datacenter, translation, json })
    return json
  }
}

const queryCheckJson = (check: Check) => ({ ...checkJson(check), ServiceTags: nullIfEmpty(check.serviceTags) })
