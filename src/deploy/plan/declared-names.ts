// Reduces the configuration of a host to what decides about names in DNS.
import { memoizeWeakly } from '../../lib/data/memoize.js'
import { isDomainName } from '../../lib/net/domain-name.js'
import { isTemplate, type QueryData } from '../../model/queries/query.js'
import type { ConfigVersion, Origin, ServiceDefinition } from '../../config/index.js'

type StringMap = Readonly<Record<string, string>>

/** As in DNS, the case of a name does not matter, so the names of nodes, services and tags are in lower case. */
export interface DeclaredInstance {
  /** An external node that the host declares, or {@link ownNode}. */
  readonly node: string
  readonly id: string
  readonly service: string
  readonly tags: readonly string[]
  /** The keys of `tags_from_checks`. */
  readonly checkTags: readonly string[]
  /** With `enable_tag_override`, an edit does not change the tags in the catalog. */
  readonly hasTagOverride: boolean
  readonly meta: StringMap
  /** `common/web.json:4`, as the files were loaded. */
  readonly origin: string
}

export interface DeclaredQuery {
  readonly query: QueryData
  readonly origin: string
}

export interface DeclaredNames {
  /** By {@link instanceKey}. */
  readonly instances: ReadonlyMap<string, DeclaredInstance>
  /** By name, such as `db.query`. A template has a star after its prefix. */
  readonly queries: ReadonlyMap<string, DeclaredQuery>
  readonly nodeMeta: ReadonlyMap<string, StringMap>
}

/** Stands for the host itself, so that hosts with the same files can share their declarations. */
export const ownNode = ''

export const lower = (name: string): string => name.toLowerCase()

export const instanceKey = (node: string, id: string): string => `${lower(node)}\0${id}`

/** Returns `SERVICE` and each `TAG.SERVICE`. Tags such as a proxy's `key=value` are no names. */
export const namesOf = (service: string, tags: readonly string[]): readonly string[] =>
  [service, ...tags.filter(isDomainName).map(tag => `${tag}.${service}`)].map(lower)

const namesOfInstances = memoizeWeakly(
  (instances: DeclaredNames['instances']): ReadonlySet<string> =>
    new Set([...instances.values()].flatMap(one => namesOf(one.service, [...one.tags, ...one.checkTags]))),
)

/** Returns the names that the instances of a host may serve. */
export const instanceNames = (declared: DeclaredNames | undefined): ReadonlySet<string> =>
  declared === undefined ? new Set() : namesOfInstances(declared.instances)

type Service = Pick<ServiceDefinition, 'id' | 'name' | 'tags' | 'tagChecks' | 'enableTagOverride'> & {
  readonly meta: StringMap | null
}

export function declaredNames({ load, files }: ConfigVersion): DeclaredNames {
  const instances = new Map<string, DeclaredInstance>()
  const queries = new Map<string, DeclaredQuery>()
  const nodeMeta = new Map([[ownNode, load.settings?.nodeMeta ?? {}]])
  const position = ({ file, line }: Origin): string => `${files.nameOf(file)}:${line}`
  const add = (node: string, service: Service, origin: Origin): void => {
    instances.set(instanceKey(node, service.id), {
      node: lower(node),
      id: service.id,
      service: lower(service.name),
      tags: service.tags.map(lower),
      checkTags: (service.tagChecks ?? []).map(({ tag }) => lower(tag)),
      hasTagOverride: service.enableTagOverride,
      meta: service.meta ?? {},
      origin: position(origin),
    })
  }
  for (const { definition, origin } of load.declared.services.values()) add(ownNode, definition, origin)
  for (const { definition, origin } of load.declared.objects.values()) {
    if (definition.kind === 'query') {
      const { name, query } = definition
      queries.set(`${lower(name)}${isTemplate(query) ? '*' : ''}.query`, { query, origin: position(origin) })
    }
    if (definition.kind !== 'node') continue
    nodeMeta.set(lower(definition.name), definition.node.meta ?? {})
    for (const service of definition.services) add(definition.name, service, origin)
  }
  return { instances, queries, nodeMeta }
}
