import type { Condition, Transaction, StoreWrite } from '../../../store.js'
import type { Keyspace } from '../keyspace.js'
import {
  compareResult,
  compareTarget,
  type Compare,
  type RequestOp,
  type TxnRequest,
} from '../protocol/etcd-messages.js'

/** An etcd transaction request and its size, for checking against etcd's limits. */
export interface EncodedTransaction {
  readonly request: TxnRequest
  /** Approximate size on the wire. */
  readonly bytes: number
  /** The number of conditions or of writes, whichever is greater. */
  readonly operations: number
}

/** Estimated encoding overhead per key and value, in bytes. */
const overheadBytes = 24

/** Converts a store transaction (`when` conditions, `then` writes) to an etcd Txn request. */
export function encodeTransaction({ when, then }: Transaction, keys: Keyspace): EncodedTransaction {
  const compare: Compare[] = []
  const success: RequestOp[] = []
  let bytes = overheadBytes
  for (const condition of when) {
    const encoded = encodeCondition(condition, keys)
    if (encoded === undefined) continue
    compare.push(encoded)
    bytes += overheadBytes + encoded.key.length + (encoded.rangeEnd?.length ?? 0)
  }
  for (const write of then) {
    const encoded = encodeWrite(write, keys)
    if (encoded === undefined) continue
    success.push(encoded)
    bytes +=
      overheadBytes
      + (encoded.requestPut === undefined
        ? (encoded.requestDeleteRange?.key.length ?? 0) + (encoded.requestDeleteRange?.rangeEnd?.length ?? 0)
        : encoded.requestPut.key.length + encoded.requestPut.value.length)
  }
  return { request: { compare, success }, bytes, operations: Math.max(compare.length, success.length) }
}

/** Returns undefined for a condition that always holds. */
function encodeCondition(condition: Condition, keys: Keyspace): Compare | undefined {
  if (condition.test === 'range-unmodified') {
    const range = keys.range(condition.from, condition.to)
    return (
      range && { result: compareResult.less, target: compareTarget.mod, ...range, modRevision: condition.since + 1 }
    )
  }
  const key = keys.key(condition.key)
  switch (condition.test) {
    case 'absent':
      return { result: compareResult.equal, target: compareTarget.create, key, createRevision: 0 }
    case 'present':
      return { result: compareResult.greater, target: compareTarget.create, key, createRevision: 0 }
    case 'unmodified':
      return { result: compareResult.equal, target: compareTarget.mod, key, modRevision: condition.modified }
  }
}

/** Returns undefined for a no-op. */
function encodeWrite(write: StoreWrite, keys: Keyspace): RequestOp | undefined {
  switch (write.kind) {
    case 'put': {
      const { lease } = write
      return { requestPut: { key: keys.key(write.key), value: write.value, ...(lease === undefined ? {} : { lease }) } }
    }
    case 'delete':
      return { requestDeleteRange: { key: keys.key(write.key) } }
    case 'delete-range': {
      const range = keys.range(write.from, write.to)
      return range && { requestDeleteRange: range }
    }
  }
}
