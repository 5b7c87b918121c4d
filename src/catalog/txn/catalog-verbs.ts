import { entryId } from '../entry-id.js'
import type { Draft } from '../commands/draft.js'
import { nodeIdError } from '../commands/node-id.js'
import { upsertNode } from '../commands/upsert-node.js'
import { assertWithinLimit, completeCheck, completeService } from '../commands/register.js'
import { checkKey, nodeKey, serviceKey } from '../keys.js'
import { assertNodeIsOwn } from '../mirrored.js'
import type { Check, Node, Service } from '../types.js'
import { failure, invalidOp, quoted } from './failure.js'
import type { After } from './kv-verbs.js'
import type { CheckOp, NodeOp, ServiceOp, TxnResult } from './types.js'
import { outputProblem, tagsProblem } from '../model/entry-limits.js'

const none: After = () => []

/**
 * Adds a node operation to a draft.
 * @throws MusterError if it fails
 */
export function runNodeOp(draft: Draft, { verb, node: wanted, index }: NodeOp): After {
  const { node: name, id } = wanted
  if (verb === 'get') {
    const found = id === '' ? draft.nodeNamed(name) : draft.nodeWithId(id)
    if (found === undefined) throw failure(`node ${quoted(name)} doesn't exist`)
    draft.relyOnKey(nodeKey(found.node), found.modified)
    return () => node(found)
  }
  if (name === '') throw invalidOp('Must provide node')
  const fault = id === '' ? undefined : nodeIdError(id)
  if (fault !== undefined) throw invalidOp(`Bad node ID: ${fault}`)
  if (!['set', 'cas', 'delete', 'delete-cas'].includes(verb)) throw failure(`unknown Node verb ${quoted(verb)}`)
  assertNodeIsOwn(draft.state, name)
  const existing = draft.nodeNamed(name)
  if (verb === 'cas' && !matches(draft, nodeKey(name), existing, index))
    throw failure(`failed to set node ${quoted(name)}, index is stale`)
  if (verb === 'delete-cas' && (index === 0 || !matches(draft, nodeKey(name), existing, index))) {
    throw failure(`failed to delete node ${quoted(name)}, index is stale`)
  }
  if (verb.startsWith('delete')) {
    if (existing !== undefined) draft.deleteNode(existing)
    return none
  }
  const placed = upsertNode(draft, wanted)
  return state => node(state.nodes.find(placed))
}

/**
 * Adds a service operation to a draft.
 * @throws MusterError if it fails
 */
export function runServiceOp(draft: Draft, { verb, node: on, service: given, index }: ServiceOp): After {
  const id = entryId(given)
  const existing = draft.state.services.get(on, id)
  const which = `service ${quoted(id)} on node ${quoted(on)}`
  switch (verb) {
    case 'get':
      if (existing === undefined) throw failure(`${which} doesn't exist`)
      draft.relyOnKey(serviceKey(on, id), existing.modified)
      return () => service(existing)
    case 'delete-cas':
      if (index === 0 || !matches(draft, serviceKey(on, id), existing, index))
        throw failure(`failed to delete ${which}, index is stale`)
      break
    case 'cas':
      if (!matches(draft, serviceKey(on, id), existing, index)) throw failure(`failed to set ${which}, index is stale`)
      break
    case 'set':
    case 'delete':
      break
    default:
      throw failure(`unknown Service verb ${quoted(verb)}`)
  }
  assertNodeIsOwn(draft.state, on)
  if (verb.startsWith('delete')) {
    if (existing !== undefined) draft.deleteService(existing)
    return none
  }
  assertWithinLimit(tagsProblem(given.tags))
  const complete = completeService(given)
  const owner = ownerOf(draft, on)
  draft.putService({ ...complete, node: owner })
  return state => service(state.services.get(owner, complete.id))
}

/**
 * Adds a check operation to a draft.
 * @throws MusterError if it fails
 */
export function runCheckOp(draft: Draft, { verb, check: given, index }: CheckOp): After {
  const on = given.node ?? ''
  const id = entryId(given)
  const existing = draft.state.checks.get(on, id)
  const which = `check ${quoted(id)} on node ${quoted(on)}`
  switch (verb) {
    case 'get':
      if (existing === undefined) throw failure(`${which} doesn't exist`)
      draft.relyOnKey(checkKey(on, id), existing.modified)
      return () => check(existing)
    case 'delete-cas':
      if (index === 0 || !matches(draft, checkKey(on, id), existing, index))
        throw failure(`failed to delete ${which}, index is stale`)
      break
    case 'cas':
      if (!matches(draft, checkKey(on, id), existing, index)) throw failure(`failed to set ${which}, index is stale`)
      break
    case 'set':
    case 'delete':
      break
    default:
      throw failure(`unknown Check verb ${quoted(verb)}`)
  }
  assertNodeIsOwn(draft.state, on)
  if (verb.startsWith('delete')) {
    if (existing !== undefined) draft.deleteCheck(existing)
    return none
  }
  const owner = ownerOf(draft, on)
  const { serviceId = '' } = given
  if (serviceId !== '' && draft.state.services.get(owner, serviceId) === undefined)
    throw failure('Missing service registration')
  assertWithinLimit(outputProblem(given.output))
  // Unlike a registration, a transaction does not infer the check type.
  const complete = { ...completeCheck(given, on), type: given.type ?? '', node: owner }
  draft.putCheck(complete)
  return state => check(state.checks.get(owner, complete.id))
}

/** Returns a node's name as registered, and requires that the node exists at commit. */
function ownerOf(draft: Draft, name: string): string {
  const found = draft.nodeNamed(name)
  if (found === undefined) throw failure('Missing node registration')
  draft.requireNode(found.node)
  return found.node
}

/** Whether an entry was last modified at `index`, or with 0 does not exist. If so, adds that as a condition. */
function matches(draft: Draft, key: string, existing: Node | Service | Check | undefined, index: number): boolean {
  if ((existing?.modified ?? 0) !== index) return false
  draft.relyOnKey(key, existing?.modified)
  return true
}

const node = (entry: Node | undefined): readonly TxnResult[] => (entry === undefined ? [] : [{ kind: 'node', entry }])
const service = (entry: Service | undefined): readonly TxnResult[] =>
  entry === undefined ? [] : [{ kind: 'service', entry }]
const check = (entry: Check | undefined): readonly TxnResult[] =>
  entry === undefined ? [] : [{ kind: 'check', entry }]
