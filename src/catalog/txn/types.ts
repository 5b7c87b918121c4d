import type { RegisterCheck, RegisterService } from '../commands/register.js'
import type { KvData, KvEntry } from '../kv/types.js'
import type { Check, Node, NodeData, Service } from '../types.js'

/** `index` is the ModifyIndex for `cas` and similar verbs. */
export interface KvOp {
  readonly kind: 'kv'
  readonly verb: string
  readonly data: KvData
  readonly index: number
  readonly session: string
}

export interface NodeOp {
  readonly kind: 'node'
  readonly verb: string
  readonly node: NodeData
  readonly index: number
}

export interface ServiceOp {
  readonly kind: 'service'
  readonly verb: string
  readonly node: string
  readonly service: RegisterService
  readonly index: number
}

export interface CheckOp {
  readonly kind: 'check'
  readonly verb: string
  readonly check: RegisterCheck
  readonly index: number
}

/** One operation of a transaction. The verb is not validated yet. */
export type TxnOp = KvOp | NodeOp | ServiceOp | CheckOp

/** The entry after an operation. If `withValue` is false, the KV value is omitted from the response. */
export type TxnResult =
  | { readonly kind: 'kv'; readonly entry: KvEntry; readonly withValue: boolean }
  | { readonly kind: 'node'; readonly entry: Node }
  | { readonly kind: 'service'; readonly entry: Service }
  | { readonly kind: 'check'; readonly entry: Check }

/** A failed operation, by its position in the transaction. */
export interface TxnError {
  readonly opIndex: number
  readonly what: string
}

/** The outcome of an atomic transaction. Both lists are in operation order. */
export type TxnOutcome = { readonly results: readonly TxnResult[] } | { readonly errors: readonly TxnError[] }
