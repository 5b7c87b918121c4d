import type { ServiceQuery } from './types.js'

/** Transforms one string of a service query. `path` identifies it: `.Service`, `.Tags[0]`, `.NodeMeta[rack]`. */
type Change = (text: string, path: string) => string

/** Transforms every string in a service query except map keys. Paths use Consul's field names. */
export function mapStrings(query: ServiceQuery, change: Change): ServiceQuery {
  return {
    ...query,
    service: change(query.service, '.Service'),
    failover: { ...query.failover, datacenters: mapList(query.failover.datacenters, '.Failover.Datacenters', change) },
    ignoreCheckIds: mapList(query.ignoreCheckIds, '.IgnoreCheckIDs', change),
    near: change(query.near, '.Near'),
    tags: mapList(query.tags, '.Tags', change),
    nodeMeta: mapValues(query.nodeMeta, '.NodeMeta', change),
    serviceMeta: mapValues(query.serviceMeta, '.ServiceMeta', change),
  }
}

const mapList = (list: readonly string[] | null, path: string, change: Change): readonly string[] | null =>
  list?.map((text, at) => change(text, `${path}[${at}]`)) ?? null

function mapValues(
  map: Readonly<Record<string, string>> | null,
  path: string,
  change: Change,
): Readonly<Record<string, string>> | null {
  return map === null
    ? null
    : Object.fromEntries(Object.entries(map).map(([key, text]) => [key, change(text, `${path}[${key}]`)]))
}
