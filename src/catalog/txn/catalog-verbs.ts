import { entryId } from '../entry-id.js'
import type { CatalogDraft } from '../commands/draft.js'
import { nodeIdError } from '../commands/node-id.js'
import { upsertNode } from '../commands/upsert-node.js'
import { assertWithinLimit, completeCheck, completeService } from '../commands/register.js'
import { checkKey, nodeKey, serviceKey } from '../keys.js'
import { assertNodeNotMirrored } from '../mirrored.js'
import type { Check, Node, Service } from '../types.js'
import { failure, invalidOp, quoted } from './failure.js'
import type { ResultsAfterWrite } from './kv-verbs.js'
import type { CheckOp, NodeOp, ServiceOp, TxnResult } from './types.js'
import { outputProblem, tagsProblem } from '../../model/catalog/entry-limits.js'

const none: ResultsAfterWrite = () => []

/**
 * Adds a node operation to a draft.
 * @throws MusterError if it fails
 */
export function runNodeOp(draft: CatalogDraft, { verb, node: data, index }: NodeOp): ResultsAfterWrite {
  const { node: name, id } = data
  if (verb === 'get') {
    const found = id === '' ? draft.nodeNamed(name) : draft.nodeWithId(id)
    if (found === undefined) throw failure(`node ${quoted(name)} doesn't exist`)
    draft.requireUnchanged(nodeKey(found.node), found.modified)
    return () => node(found)
  }
  if (name === '') throw invalidOp('Must provide node')
  const problem = id === '' ? undefined : nodeIdError(id)
  if (problem !== undefined) throw invalidOp(`Bad node ID: ${problem}`)
  if (!['set', 'cas', 'delete', 'delete-cas'].includes(verb)) throw failure(`unknown Node verb ${quoted(verb)}`)
  assertNodeNotMirrored(draft.state, name)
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
  const registeredName = upsertNode(draft, data)
  return state => node(state.nodes.find(registeredName))
}

/**
 * Adds a service operation to a draft.
 * @throws MusterError if it fails
 */
export function runServiceOp(
  draft: CatalogDraft,
  { verb, node: nodeName, service: input, index }: ServiceOp,
): ResultsAfterWrite {
  const id = entryId(input)
  const existing = draft.state.services.get(nodeName, id)
  const subject = `service ${quoted(id)} on node ${quoted(nodeName)}`
  verifyOp(draft, { verb, index }, { kind: 'Service', subject, key: serviceKey(nodeName, id), existing })
  if (verb === 'get') return () => service(existing)
  assertNodeNotMirrored(draft.state, nodeName)
  if (verb.startsWith('delete')) {
    if (existing !== undefined) draft.deleteService(existing)
    return none
  }
  assertWithinLimit(tagsProblem(input.tags))
  const complete = completeService(input)
  const owner = ownerOf(draft, nodeName)
  draft.putService({ ...complete, node: owner })
  return state => service(state.services.get(owner, complete.id))
}

/**
 * Adds a check operation to a draft.
 * @throws MusterError if it fails
 */
export function runCheckOp(draft: CatalogDraft, { verb, check: input, index }: CheckOp): ResultsAfterWrite {
  const nodeName = input.node ?? ''
  const id = entryId(input)
  const existing = draft.state.checks.get(nodeName, id)
  const subject = `check ${quoted(id)} on node ${quoted(nodeName)}`
  verifyOp(draft, { verb, index }, { kind: 'Check', subject, key: checkKey(nodeName, id), existing })
  if (verb === 'get') return () => check(existing)
  assertNodeNotMirrored(draft.state, nodeName)
  if (verb.startsWith('delete')) {
    if (existing !== undefined) draft.deleteCheck(existing)
    return none
  }
  const owner = ownerOf(draft, nodeName)
  const { serviceId = '' } = input
  if (serviceId !== '' && draft.state.services.get(owner, serviceId) === undefined)
    throw failure('Missing service registration')
  assertWithinLimit(outputProblem(input.output))
  // Unlike a registration, a transaction does not infer the check type.
  const complete = { ...completeCheck(input, nodeName), type: input.type ?? '', node: owner }
  draft.putCheck(complete)
  return state => check(state.checks.get(owner, complete.id))
}

/** The service or check that an operation refers to. `subject` names it in errors. */
interface OpTarget {
  readonly kind: 'Service' | 'Check'
  readonly subject: string
  readonly key: string
  readonly existing: Service | Check | undefined
}

/** Throws unless the verb is known and its precondition holds, which then becomes a condition of the commit. */
function verifyOp(
  draft: CatalogDraft,
  { verb, index }: Pick<ServiceOp | CheckOp, 'verb' | 'index'>,
  { kind, subject, key, existing }: OpTarget,
): void {
  switch (verb) {
    case 'get':
      if (existing === undefined) throw failure(`${subject} doesn't exist`)
      draft.requireUnchanged(key, existing.modified)
      return
    case 'delete-cas':
      if (index === 0 || !matches(draft, key, existing, index))
        throw failure(`failed to delete ${subject}, index is stale`)
      return
    case 'cas':
      if (!matches(draft, key, existing, index)) throw failure(`failed to set ${subject}, index is stale`)
      return
    case 'set':
    case 'delete':
      return
    default:
      throw failure(`unknown ${kind} verb ${quoted(verb)}`)
  }
}

/** Returns a node's name as registered, and requires that the node exists at commit. */
function ownerOf(draft: CatalogDraft, name: string): string {
  const found = draft.nodeNamed(name)
  if (found === undefined) throw failure('Missing node registration')
  draft.requireNode(found.node)
  return found.node
}

/** Whether an entry was last modified at `index`, or with 0 does not exist. If so, adds that as a condition. */
function matches(
  draft: CatalogDraft,
  key: string,
  existing: Node | Service | Check | undefined,
  index: number,
): boolean {
  if ((existing?.modified ?? 0) !== index) return false
  draft.requireUnchanged(key, existing?.modified)
  return true
}

const node = (entry: Node | undefined): readonly TxnResult[] => (entry === undefined ? [] : [{ kind: 'node', entry }])
const service = (entry: Service | undefined): readonly TxnResult[] =>
  entry === undefined ? [] : [{ kind: 'service', entry }]
const check = (entry: Check | undefined): readonly TxnResult[] =>
  entry === undefined ? [] : [{ kind: 'check', entry }]
