import type { TxnOp } from '../../catalog/index.js'
import { base64ErrorOffset } from '../../lib/text/base64.js'
import { MusterError } from '../../lib/errors.js'
import { integer, list, map, object, string, type DecodedFields, type BodyReader } from './decode.js'
import { decodedAs, decodeFailed, parseJson } from './json-body.js'
import {
  locality,
  peerName,
  check,
  readOnlyFields,
  registerCheck,
  registerService,
  service,
} from './registration-body.js'
import { parseExactly, readUint64 } from '../../lib/data/big-numbers.js'
import { nodeFields } from '../../model/catalog/node-fields.js'

/**
 * Decodes a JSON body without rounding integers, for readers that use {@link uint64}.
 * @throws MusterError 400
 */
function decodeExactly<Value>(body: Buffer, reader: BodyReader<Value>): Value {
  // Validate first with the parser that reports error positions.
  parseJson(body)
  return reader(parseExactly(body.toString('utf8')), '')
}

/** Reads an unsigned 64-bit integer. Use it with {@link decodeExactly}. */
const uint64: BodyReader<bigint> = (value, where) => {
  const read = readUint64(value)
  if (read === undefined) throw decodeFailed(`${where}: expected a whole number from 0 to ${0xffff_ffff_ffff_ffffn}`)
  return read
}

/** Reads a string as valid UTF-8: a lone surrogate becomes U+FFFD, as in Go. */
const utf8: BodyReader<string> = (value, where) => string(value, where).toWellFormed()

/** Reads base64 bytes, with the error message of Go's decoder. */
const base64: BodyReader<Buffer> = (value, where) => {
  const text = string(value, where).replace(/[\r\n]/g, '')
  const errorOffset = base64ErrorOffset(text)
  if (errorOffset !== undefined) throw decodeFailed(`illegal base64 data at input byte ${errorOffset}`)
  return Buffer.from(text, 'base64')
}

const kvOp = object({
  Verb: string,
  Key: utf8,
  Value: base64,
  Flags: uint64,
  Index: uint64,
  Session: string,
  Namespace: string,
  // The fields of an entry that was read. `ModifyIndex` is the default of `Index`.
  LockIndex: integer,
  CreateIndex: integer,
  ModifyIndex: uint64,
})

const nodeOp = object({
  Verb: string,
  Node: object({
    ID: string,
    Node: string,
    Address: string,
    Datacenter: string,
    TaggedAddresses: map(string),
    Meta: map(string),
    Locality: locality,
    PeerName: peerName,
    ...readOnlyFields,
    ModifyIndex: uint64,
  }),
})

const serviceOp = object({ Verb: string, Node: string, Service: service })

const checkOp = object({ Verb: string, Check: check })

const operations = list(object({ KV: kvOp, Node: nodeOp, Service: serviceOp, Check: checkOp }))

type KvBody = typeof kvOp extends BodyReader<infer Body> ? Body : never
type NodeBody = typeof nodeOp extends BodyReader<infer Body> ? Body : never
type OperationBody = DecodedFields<{
  KV: typeof kvOp
  Node: typeof nodeOp
  Service: typeof serviceOp
  Check: typeof checkOp
}>

/**
 * Parses the body of `PUT /v1/txn`.
 * @param maxValueSize `limits.kv_max_value_size` in bytes
 * @throws MusterError 400 for a malformed body; 413 for too many operations or an oversized value
 */
export function readTransaction(body: Buffer, maxValueSize: number, maxOps: number): readonly TxnOp[] {
  const input = decodedAs('Failed to parse body: ', () => decodeExactly(body, operations))
  if (input.length > maxOps)
    throw tooLarge(
      `Transaction contains too many operations (${input.length} > ${maxOps})`,
      'split it; the limit depends on consul_version',
    )
  for (const { KV: kv } of input) {
    const size = kv?.Value?.length ?? 0
    if (size > maxValueSize)
      throw tooLarge(`Value for key ${JSON.stringify(kv?.Key ?? '')} is too large (${size} > ${maxValueSize} bytes)`)
  }
  return input.map(operation)
}

function operation(body: OperationBody, position: number): TxnOp {
  const { KV: kv, Node: node, Service: onService, Check: input } = body
  const kinds = Object.keys(body)
  // Reject items with several operations: running only one and reporting success would silently drop the others.
  if (kinds.length > 1)
    throw parseError(`operation ${position} has both ${kinds[0]} and ${kinds[1]}, one kind is allowed`)
  if (kv !== undefined) return kvOperation(kv)
  if (node !== undefined) return nodeOperation(node)
  if (onService !== undefined) {
    const { Verb: verb = '', Node: on = '', Service: entry = {} } = onService
    return { kind: 'service', verb, node: on, service: registerService(entry), index: entry.ModifyIndex ?? 0 }
  }
  if (input === undefined) throw parseError(`operation ${position} has none of KV, Node, Service and Check`)
  const { Verb: verb = '', Check: entry = {} } = input
  return { kind: 'check', verb, check: registerCheck(entry), index: entry.ModifyIndex ?? 0 }
}

const kvOperation = ({
  Verb: verb = '',
  Key: key = '',
  Value: value = Buffer.alloc(0),
  Flags: flags = 0n,
  ModifyIndex: modified = 0n,
  Index: index = modified,
  Session: session = '',
}: KvBody): TxnOp => ({ kind: 'kv', verb, data: { key, value, flags }, index: Number(index), session })

const nodeOperation = ({ Verb: verb = '', Node: input = {} }: NodeBody): TxnOp => ({
  kind: 'node',
  verb,
  index: Number(input.ModifyIndex ?? 0n),
  node: nodeFields.fromApi(input),
})

const parseError = (detail: string): MusterError =>
  new MusterError('HTTP_DECODE', `Failed to parse body: ${detail}`, { status: 400 })
const tooLarge = (message: string, hint?: string): MusterError =>
  new MusterError('HTTP_TOO_LARGE', message, { status: 413, ...(hint !== undefined && { hint }) })
