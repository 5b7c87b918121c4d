import { sameName } from '../../lib/text/same-name.js'
import type { DraftReads } from '../commands/kv/key-draft.js'
import type { Enrollment } from './enrollment-codec.js'

export type NodeIdReads = Pick<DraftReads, 'nodes' | 'members' | 'enrollments'>

/**
 * Returns the name of another machine that holds a node ID, as a node, a member or an enrollment. A machine that
 * reboots has no node, and after a restore it has only its enrollment.
 */
export function otherHolderOfId(state: NodeIdReads, id: string, node: string): string | undefined {
  if (id === '') return undefined
  const member = state.members.get(id)?.info.name
  const enrolled = member === undefined ? state.enrollments.allNamed(id).filter(one => holdsId(state, one)) : []
  return [state.nodes.withId(id)?.node, member, ...enrolled.map(one => one.node)].find(
    holder => holder !== undefined && !sameName(holder, node),
  )
}

/** For an ID that no member has. If the machine has become a member since it enrolled, it has a new ID. */
const holdsId = ({ members }: NodeIdReads, { node, removeTime, modified }: Enrollment): boolean =>
  removeTime === undefined && !members.named(node).some(({ created }) => created > modified)
