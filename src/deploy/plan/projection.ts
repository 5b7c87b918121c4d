// Predicts the instances in the catalog after some hosts have received a commit.
import { instanceKey, lower, ownNode, type DeclaredInstance } from './declared-names.js'
import type { Host, LiveInstance } from './types.js'

export interface ProjectedInstance extends LiveInstance {
  /** What it is now. Undefined for a new instance, which is assumed to become healthy. */
  readonly live: LiveInstance | undefined
  /** The receiving hosts that declare it. */
  readonly hosts: readonly Host[]
}

interface Declaration {
  readonly hosts: Host[]
  before?: DeclaredInstance
  after?: DeclaredInstance
}

export class Projection {
  /** By instance key. Several servers declare the same external node. */
  readonly #declarations = new Map<string, Declaration>()
  /** The receiving hosts by their own nodes and by the external nodes that they declare. */
  readonly #owners = new Map<string, Host>()

  /** @param services those of interest */
  constructor(hosts: readonly Host[], services: ReadonlySet<string>) {
    for (const host of hosts)
      for (const side of ['before', 'after'] as const) {
        for (const node of host[side]?.nodeMeta.keys() ?? []) this.#owners.set(node || lower(host.name), host)
        for (const instance of host[side]?.instances.values() ?? []) {
          if (!services.has(instance.service)) continue
          const node = instance.node || host.name
          const key = instanceKey(node, instance.id)
          const declaration = this.#declarations.get(key) ?? { hosts: [] }
          if (!declaration.hosts.includes(host)) declaration.hosts.push(host)
          declaration[side] = { ...instance, node, origin: host.sourceOf(instance.origin) }
          this.#declarations.set(key, declaration)
        }
      }
  }

  /** Returns the receiving hosts that can change an instance, and where the base of one declares it. */
  sourceOf(instance: LiveInstance): { readonly hosts: readonly Host[]; readonly origin: string | undefined } {
    const { hosts, before } = this.#declarations.get(keyOf(instance)) ?? {}
    const owner = this.#owners.get(lower(instance.node.name))
    return { hosts: hosts ?? (owner === undefined ? [] : [owner]), origin: before?.origin }
  }

  /** Instances that no file declares, such as those from the API and from containers, remain. */
  of(live: readonly LiveInstance[]): readonly ProjectedInstance[] {
    const remaining = live.flatMap((instance): ProjectedInstance | [] => {
      const { hosts = [], before, after } = this.#declarations.get(keyOf(instance)) ?? {}
      const node = this.#nodeAfter(instance.node)
      if (after?.service !== lower(instance.service.name))
        return (before ?? after) === undefined ? { ...instance, node, live: instance, hosts } : []
      const tags = tagsAfter(instance.service.tags.map(lower), before, after)
      const meta = metaAfter(instance.service.meta, before?.meta, after.meta)
      return { ...instance, node, service: { ...instance.service, tags, meta }, live: instance, hosts }
    })
    const known = new Set(remaining.map(keyOf))
    const added = [...this.#declarations].flatMap(([key, { hosts, before, after }]): ProjectedInstance | [] => {
      // An unchanged instance that the catalog lacks has been deregistered, and may not return.
      // On a host that has not applied its last commit, that commit may have removed it instead.
      const isUnchanged = before?.service === after?.service && !hosts.some(({ isUnapplied }) => isUnapplied)
      if (after === undefined || known.has(key) || isUnchanged) return []
      const service = { id: after.id, name: after.service, tags: [...after.tags, ...after.checkTags], meta: after.meta }
      return { node: this.#nodeAfter({ name: after.node, meta: null }), service, checks: [], live: undefined, hosts }
    })
    return [...remaining, ...added]
  }

  #nodeAfter(node: LiveInstance['node']): LiveInstance['node'] {
    const name = lower(node.name)
    const { before, after, name: owner = '' } = this.#owners.get(name) ?? {}
    const key = name === lower(owner) ? ownNode : name
    return { ...node, meta: metaAfter(node.meta, before?.nodeMeta.get(key), after?.nodeMeta.get(key)) }
  }
}

/** A tag from a check remains while its key does. */
function tagsAfter(
  live: readonly string[],
  before: DeclaredInstance | undefined,
  after: DeclaredInstance,
): readonly string[] {
  if (after.hasTagOverride) return live
  const declared = before === undefined ? [] : [...before.tags, ...before.checkTags]
  return [...live.filter(tag => !declared.includes(tag) || after.checkTags.includes(tag)), ...after.tags]
}

type Meta = DeclaredInstance['meta']

/** Applies only the edit, since variables and files outside the repository may set other values. */
function metaAfter(live: Meta | null, before: Meta = {}, after: Meta = {}): Meta {
  const unedited = Object.entries(live ?? {}).filter(([key]) => before[key] === after[key])
  return { ...after, ...Object.fromEntries(unedited) }
}

const keyOf = ({ node, service }: LiveInstance): string => instanceKey(node.name, service.id)
