import type { AclAuthorizer } from '../../model/acl/access.js'
import { postWithoutToken, type ConsulApi } from '../mirror/consul-client.js'
import { publicAt, publicBy, type CopiedObject } from '../protection.js'
import type { NodeCopy } from './node-copy.js'
import type { ExportPlan } from './plan.js'

type Copies = ExportPlan['copies']

export interface ProtectedCopies {
  readonly copies: Copies
  /** What Consul would serve to anyone, although this cluster requires a token for it. It is not written. */
  readonly withheld: readonly CopiedObject[]
  /** The same, but Consul has it already. It is still updated, since a frozen copy would protect nothing. */
  readonly exposed: readonly CopiedObject[]
}

interface FilterContext {
  readonly consul: ConsulApi
  /** The permissions that anyone has in this cluster. */
  readonly anyone: readonly AclAuthorizer[]
  /** Monotonic milliseconds. */
  readonly now: number
}

const keyOf = ({ resource, name }: CopiedObject): string => `${resource} ${name}`

const objectsIn = ({ node, services }: NodeCopy): readonly CopiedObject[] => [
  { resource: 'node', name: node.Node },
  ...services.map(({ Service }): CopiedObject => ({ resource: 'service', name: Service })),
]

/** How long Consul's answer that it protects a name is cached, in milliseconds. */
const cacheMs = 60_000

/** Removes from the copies what only this cluster protects. */
export class ExportProtection {
  #protectedInConsul = new Set<string>()
  #cachedAt = -Infinity

  /** @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE */
  async filter(copies: Copies, { consul, anyone, now }: FilterContext, closed: AbortSignal): Promise<ProtectedCopies> {
    if (now - this.#cachedAt >= cacheMs) [this.#protectedInConsul, this.#cachedAt] = [new Set(), now]
    const all = new Map(copies.flatMap(({ wanted }) => objectsIn(wanted)).map(one => [keyOf(one), one]))
    const publicHere = new Set(await publicBy(...anyone)([...all.values()]))
    const candidates = [...all.values()].filter(one => !publicHere.has(one) && !this.#protectedInConsul.has(keyOf(one)))
    const found = await publicAt('destination', (path, body) => postWithoutToken(consul, path, body, closed))(
      candidates,
    )
    const publicThere = new Set(found.map(keyOf))
    for (const key of candidates.map(keyOf)) if (!publicThere.has(key)) this.#protectedInConsul.add(key)
    const written = new Set(copies.flatMap(({ existing }) => (existing ? objectsIn(existing.content).map(keyOf) : [])))
    const withheld = found.filter(one => !written.has(keyOf(one)))
    return {
      copies: withheld.length === 0 ? copies : without(copies, new Set(withheld.map(keyOf))),
      withheld,
      exposed: found.filter(one => written.has(keyOf(one))),
    }
  }
}

const without = (copies: Copies, withheld: ReadonlySet<string>): Copies =>
  copies.flatMap(({ wanted: { node, services, checks }, existing }) => {
    const isAllowed = (resource: CopiedObject['resource'], name: string): boolean =>
      !withheld.has(keyOf({ resource, name }))
    const wanted = {
      node,
      services: services.filter(({ Service }) => isAllowed('service', Service)),
      checks: checks.filter(({ ServiceName }) => isAllowed('service', ServiceName)),
    }
    return isAllowed('node', node.Node) ? [{ wanted, existing }] : []
  })
