import type { Change } from '../../model/changes.js'
import type { CatalogReads } from '../api.js'
import { decodeNode } from '../entry-codec.js'
import { keyComponents, memberKey } from '../keys.js'
import { decodeMember } from '../members/member-codec.js'
import type { MemberData } from '../members/types.js'
import { nodeNamed } from '../named-node.js'
import { changedFields, written, type PlannedRows } from './planned-rows.js'

/** Maximum service names in the change of a node. */
const maxListedServices = 200

/** See {@link Change.Services}. */
export function serviceNames({ services }: CatalogReads, node: string): readonly string[] | undefined {
  const names = new Set(services.ofNode(node).map(({ name }) => name))
  return names.size > maxListedServices ? undefined : [...names]
}

export function memberChange(plan: PlannedRows, key: string): Change | undefined {
  const before = plan.state.members.get(keyComponents(key)[0] ?? '')
  const after = written(plan, key, decodeMember)
  const action = memberAction(before, after)
  const node = (after ?? before)?.info.name
  if (action === undefined || node === undefined) return undefined
  const detail = action === 'joined' ? `at ${after?.info.address ?? ''}` : undefined
  const previous = before?.state === 'alive' ? (before.absence?.reason ?? 'alive') : before?.state
  return {
    Kind: 'node',
    Action: action,
    Previous: previous,
    Node: node,
    Services: serviceNames(plan.state, node),
    Detail: detail,
  }
}

function memberAction(before: MemberData | undefined, after: MemberData | undefined): string | undefined {
  const wasMember = before !== undefined && before.state !== 'left'
  if (after === undefined) return wasMember ? 'removed' : undefined
  if (after.state !== before?.state) return after.state === 'alive' && !wasMember ? 'joined' : after.state
  return after.absence?.reason === before.absence?.reason ? undefined : (after.absence?.reason ?? 'alive')
}

/** The action of the plan on the member with a node ID, if any. */
export const actionOnMember = (plan: PlannedRows, id: string): string | undefined =>
  plan.values.has(memberKey(id))
    ? memberAction(plan.state.members.get(id), written(plan, memberKey(id), decodeMember))
    : undefined

/** A node that comes or goes with its member has no change of its own. */
export function nodeChange(plan: PlannedRows, key: string): Change | undefined {
  const before = nodeNamed(plan.state, keyComponents(key)[0] ?? '')
  const after = written(plan, key, decodeNode)
  const node = after ?? before
  if (node === undefined) return undefined
  const common = { Kind: 'node', Node: node.node, Services: serviceNames(plan.state, node.node) } as const
  if (before !== undefined && after !== undefined)
    return { ...common, Action: 'updated', Detail: changedFields(before, after) }
  if (['joined', 'left', 'removed'].includes(actionOnMember(plan, node.id) ?? '')) return undefined
  return after === undefined
    ? { ...common, Action: 'deregistered' }
    : { ...common, Action: 'registered', Detail: `at ${after.address}` }
}
