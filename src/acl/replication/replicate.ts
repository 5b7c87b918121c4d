import { sameData } from '../../lib/data/plain-data.js'
import type { ReplicatedObjects } from './replicated-objects.js'
import {
  encodeReplicationState,
  initialReplicationState,
  type ReplicatedKind,
  type ReplicationStateData,
} from '../../catalog/acl/replication-state.js'
import type { Token } from '../../catalog/acl/types.js'
import type { CatalogReads, CatalogCommand } from '../../catalog/api.js'
import { withoutRevisions } from '../../catalog/fields.js'
import { aclReplicationKey } from '../../catalog/keys.js'
import type { Revisions } from '../../catalog/types.js'
import { drafted } from '../../catalog/commands/draft.js'
import { policyWrites } from '../store/commands/policy.js'
import { roleWrites } from '../store/commands/role.js'
import { putToken, removeToken } from '../store/commands/token-writes.js'

/** Objects to replicate from the primary datacenter, and IDs of objects to delete. */
export interface ReplicationBatch<Kind extends ReplicatedKind> {
  readonly upserts: readonly ReplicatedObjects[Kind][]
  readonly deletes: readonly string[]
}

/**
 * Writes objects from the primary datacenter, with their IDs, where they differ. Skips validation, which the primary
 * has done. Returns the IDs that could not be written: either a local token has their accessor ID or secret, or a
 * conflicting global token was just removed and the next round will succeed.
 */
export const replicateObjects: {
  readonly [Kind in ReplicatedKind]: (batch: ReplicationBatch<Kind>) => CatalogCommand<readonly string[]>
} = {
  policies: ({ upserts, deletes }) =>
    drafted((draft, state) => {
      policyWrites.replicate(draft, state.policies, changed(upserts, state.policies), deletes)
      return []
    }),
  roles: ({ upserts, deletes }) =>
    drafted((draft, state) => {
      roleWrites.replicate(draft, state.roles, changed(upserts, state.roles), deletes)
      return []
    }),
  tokens: ({ upserts, deletes }) =>
    drafted((draft, state) => {
      const toRemove = new Set(deletes.flatMap(id => globalToken(state, id) ?? []))
      const conflicting = upserts.filter(token => {
        const existing = state.tokens.get(token.accessor)
        const holders = [existing, ...holdersOf(state, token)].filter(holder => holder !== undefined)
        const others = holders.filter(({ accessor }) => accessor !== token.accessor)
        for (const holder of others) if (!holder.local) toRemove.add(holder)
        if (existing?.local === true || others.length > 0) return true
        if (existing === undefined || differs(existing, token)) putToken(draft, withoutRevisions(token), existing)
        return false
      })
      for (const token of toRemove) removeToken(draft, token)
      return conflicting.map(({ accessor }) => accessor)
    }),
}

/** Returns the objects that are missing or different locally. */
const changed = <Row extends Revisions & { readonly id: string }>(
  upserts: readonly Row[],
  local: { get(id: string): Row | undefined },
): readonly Row[] =>
  upserts.filter(row => {
    const existing = local.get(row.id)
    return existing === undefined || differs(existing, row)
  })

const differs = (a: Revisions, b: Revisions): boolean => !sameData(withoutRevisions(a), withoutRevisions(b))

function globalToken({ tokens }: CatalogReads, accessor: string): Token | undefined {
  const token = tokens.get(accessor)
  return token?.local === false ? token : undefined
}

/** Returns the tokens whose IDs conflict with this one's. An accessor ID may equal another token's secret. */
const holdersOf = ({ tokens }: CatalogReads, { accessor, secret }: Token): readonly (Token | undefined)[] => [
  tokens.withSecret(secret),
  tokens.get(secret),
  tokens.withSecret(accessor),
]

/** A partial update of the replication status. */
export interface ReplicationStateUpdate extends Partial<Omit<ReplicationStateData, 'source' | 'copiedTo'>> {
  readonly copiedTo?: Partial<ReplicationStateData['copiedTo']>
}

/** Stores the replication status so that every server can report it. Each kind of object updates its own index. */
export const updateReplicationState = (
  source: string,
  { copiedTo, ...update }: ReplicationStateUpdate,
): CatalogCommand<true> =>
  drafted((draft, state) => {
    const existing = state.aclReplication.get(source)
    const before = existing ?? initialReplicationState(source)
    draft.requireUnchanged(aclReplicationKey(source), existing?.modified)
    const next = { ...before, ...update, copiedTo: { ...before.copiedTo, ...copiedTo } }
    // The later of the two times tells whether replication works, but the other may come from a clock that was ahead.
    if (update.lastSuccess !== undefined) next.lastError = Math.min(next.lastError, update.lastSuccess)
    if (update.lastError !== undefined) next.lastSuccess = Math.min(next.lastSuccess, update.lastError - 1)
    draft.put(aclReplicationKey(source), encodeReplicationState(next))
    return true as const
  })
