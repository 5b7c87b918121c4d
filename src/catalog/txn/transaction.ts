import { runAtOnce, visiting, type Work } from '../../lib/async/in-slices.js'
import { MusterError } from '../../lib/errors.js'
import type { Condition, Revision } from '../../store/index.js'
import { nodesWritten } from '../acl/authorize-registration.js'
import type { CatalogReads, CatalogWrites, CatalogCommand, PlannedWrite } from '../api.js'
import { assertNodeNotDeclared } from '../commands/declared/origin.js'
import { CatalogDraft } from '../commands/draft.js'
import type { DraftReads } from '../commands/kv/key-draft.js'
import { WriteSet } from '../commands/write-set.js'
import type { CapturedEntry } from '../kv/captured-entry.js'
import { runCheckOp, runNodeOp, runServiceOp } from './catalog-verbs.js'
import { isInvalidOp } from './failure.js'
import { assertValidKvOp, kvWriteVerbs, runKvOp, type ResultsAfterWrite } from './kv-verbs.js'
import { Overlay, pending } from './overlay.js'
import type { KvOp, TxnError, TxnOp, TxnOutcome, TxnResult } from './types.js'
import type { CauseSource } from '../../model/changes.js'

/** Whether an operation may write. Unknown verbs are classified as in Consul. */
export const isWriteOp = (op: TxnOp): boolean => (op.kind === 'kv' ? kvWriteVerbs.has(op.verb) : op.verb !== 'get')

/** Returns the names of the nodes that an operation is about. */
export function nodesOf(state: DraftReads, op: TxnOp): readonly string[] {
  if (op.kind === 'kv') return []
  if (op.kind === 'node') return nodesWritten(state, op.node)
  return [op.kind === 'service' ? op.node : (op.check.node ?? '')]
}

/** Authorizes an operation against the state that it is planned from. Returns the error if it is denied. */
export type Authorize = (op: TxnOp, state: CatalogReads) => string | undefined

const allowAll: Authorize = () => undefined

/** Bounds the results of a transaction: 64 `get-tree` operations can return the whole store 64 times. */
export interface ResultLimit {
  readonly maxBytes: number
  /** Bytes that a result adds to the response. */
  readonly sizeOf: (result: TxnResult) => number
}

/** The field names of a key's result alone are longer. */
const minResultBytes = 64

const unlimited: ResultLimit = { maxBytes: Infinity, sizeOf: () => 0 }

const tooLarge = (maxBytes: number): MusterError =>
  new MusterError(
    'TXN_TOO_LARGE',
    `Transaction response too large, max size: ${maxBytes} bytes (limits.txn_max_response_bytes).`,
    {
      status: 413,
      hint: 'nothing was applied; read less in one transaction, or raise the limit',
    },
  )

type PlannedOutcome =
  | { readonly errors: readonly TxnError[] }
  | { readonly resultsByOp: readonly (readonly TxnResult[])[] }

/**
 * Plans the operations in order, each seeing the earlier writes, as one atomic transaction. Entries that it writes have
 * revision {@link pending} in the results.
 */
const transaction =
  (
    ops: readonly TxnOp[],
    authorize: Authorize,
    { maxBytes, sizeOf }: ResultLimit,
    runOp = run,
  ): CatalogCommand<PlannedOutcome> =>
  state => {
    const forbidden = ops.flatMap((op, opIndex) => {
      const what = authorize(op, state)
      return what === undefined ? [] : [{ opIndex, what }]
    })
    if (forbidden.length > 0) return { when: [], then: [], result: { errors: forbidden } }
    const overlay = new Overlay(state)
    const when = new Map<string, Condition>()
    const then = new WriteSet(state.revision)
    const resultsByOp: (readonly TxnResult[])[] = []
    const errors: TxnError[] = []
    const invalid: TxnError[] = []
    let bytes = 0
    for (const [opIndex, op] of ops.entries()) {
      const draft = new CatalogDraft(overlay)
      try {
        const after = runOp(draft, op)
        const { changes } = draft
        // A key that an earlier operation wrote is covered by the conditions of that operation.
        for (const condition of changes.when) {
          const conditionKey = condition.test === 'range-unmodified' ? `quiet ${condition.from}` : condition.key
          if ((condition.test === 'range-unmodified' || !then.has(condition.key)) && !when.has(conditionKey))
            when.set(conditionKey, condition)
        }
        for (const write of changes.then) then.add(write)
        overlay.apply(changes.then)
        const results = after(overlay)
        for (const result of results) {
          bytes += sizeOf(result)
          if (bytes > maxBytes) return { rejection: tooLarge(maxBytes) }
        }
        resultsByOp.push(results)
      } catch (error) {
        if (!(error instanceof MusterError)) throw error
        const txnError = { opIndex, what: error.message }
        errors.push(txnError)
        if (isInvalidOp(error)) invalid.push(txnError)
      }
    }
    // As in Consul, if any operation is invalid, only the invalid ones are reported.
    if (invalid.length > 0) return { when: [], then: [], result: { errors: invalid } }
    if (errors.length > 0) return { when: [], then: [], result: { errors } }
    return {
      when: then.isEmpty ? [] : [...when.values(), ...then.conditions],
      then: then.list(),
      result: { resultsByOp },
    }
  }

/**
 * Runs a transaction. Results for written entries carry the commit revision.
 * @throws MusterError TXN_TOO_LARGE, or a store error
 */
export async function runTransaction(
  catalog: CatalogWrites,
  ops: readonly TxnOp[],
  authorize: Authorize = allowAll,
  limit = unlimited,
  cause: CauseSource = {},
): Promise<TxnOutcome> {
  const { result, revision } = await catalog.execute(transaction(ops, authorize, limit), cause)
  return 'errors' in result
    ? result
    : { results: result.resultsByOp.flat().map(one => withCommitRevision(one, revision)) }
}

/** Returns what each operation would write, or nothing if the transaction would fail. */
export function plannedWrites(
  state: CatalogReads,
  ops: readonly TxnOp[],
  authorize: Authorize,
): readonly (readonly PlannedWrite[])[] {
  const writesByOp: (readonly PlannedWrite[])[] = []
  const plan = transaction(ops, authorize, unlimited, (draft, op) => {
    run(draft, op)
    writesByOp.push(draft.changes.then)
    return () => []
  })(state)
  return 'rejection' in plan || 'errors' in plan.result ? [] : writesByOp
}

/**
 * Runs a read-only transaction on the state at the start of the work. Trees are decoded in later slices.
 * @throws MusterError TXN_TOO_LARGE; TypeError if it writes
 */
export function* readTransaction(
  state: CatalogReads,
  ops: readonly TxnOp[],
  authorize: Authorize = allowAll,
  limit = unlimited,
): Work<TxnOutcome> {
  if (ops.some(isWriteOp)) throw new TypeError('a transaction with writes must use runTransaction')
  const plan = transaction(ops, authorize, limit, runExceptTrees)(state)
  if ('rejection' in plan) throw plan.rejection
  if ('errors' in plan.result) return plan.result
  const trees = yield* captureTrees(state, ops, limit)
  const results: TxnResult[] = []
  let bytes = 0
  const add = (result: TxnResult): void => {
    bytes += limit.sizeOf(result)
    if (bytes > limit.maxBytes) throw tooLarge(limit.maxBytes)
    results.push(result)
  }
  for (const [opIndex, ofOp] of plan.result.resultsByOp.entries()) {
    ofOp.forEach(add)
    yield* visiting(trees.get(opIndex) ?? [], captured => {
      add({ kind: 'kv', entry: captured.decode(), withValue: true })
    })
  }
  return { results }
}

export const readsTree = (op: TxnOp): op is KvOp => op.kind === 'kv' && op.verb === 'get-tree'

function runExceptTrees(draft: CatalogDraft, op: TxnOp): ResultsAfterWrite {
  if (!readsTree(op)) return run(draft, op)
  assertValidKvOp(op)
  return () => []
}

/** Returns the entries of each operation's tree. All captures must start at one revision, so only the last yields. */
function* captureTrees(state: CatalogReads, ops: readonly TxnOp[], { maxBytes }: ResultLimit) {
  const lastIndex = ops.findLastIndex(readsTree)
  const trees = new Map<number, readonly CapturedEntry[]>()
  let count = 0
  for (const [opIndex, op] of ops.entries()) {
    if (!readsTree(op)) continue
    const capture = state.kv.captureBelow(op.data.key)
    const entries = opIndex === lastIndex ? yield* capture : runAtOnce(capture)
    count += entries.length
    if (count * minResultBytes > maxBytes) throw tooLarge(maxBytes)
    trees.set(opIndex, entries)
  }
  return trees
}

function run(draft: CatalogDraft, op: TxnOp): ResultsAfterWrite {
  const after = runVerb(draft, op)
  if (draft.size > 0) for (const node of nodesOf(draft.state, op)) assertNodeNotDeclared(draft, node)
  return after
}

function runVerb(draft: CatalogDraft, op: TxnOp): ResultsAfterWrite {
  switch (op.kind) {
    case 'kv':
      return runKvOp(draft, op)
    case 'node':
      return runNodeOp(draft, op)
    case 'service':
      return runServiceOp(draft, op)
    case 'check':
      return runCheckOp(draft, op)
  }
}

function withCommitRevision<Result extends TxnResult>(result: Result, revision: Revision): Result {
  const { created, modified } = result.entry
  if (created !== pending && modified !== pending) return result
  return {
    ...result,
    entry: {
      ...result.entry,
      created: created === pending ? revision : created,
      modified: modified === pending ? revision : modified,
    },
  }
}
