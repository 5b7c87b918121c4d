import type { TxnOp } from '../../catalog/index.js'
import { base64ErrorOffset } from '../../lib/text/base64.js'
import { MusterError } from '../../lib/errors.js'
import { decodeBody, listOrNull, struct } from './decode.js'
import { BodyError, decodeFailed, parseJson } from './json-body.js'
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
import { integer, map, string, type Decoded, type Decoder } from '../../lib/json/decoders.js'
import { DecodeError } from '../../lib/json/decode-error.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { servicePortError } from '../../model/catalog/ports.js'

/**
 * Parses a JSON body without rounding integers, for {@link uint64}.
 * @throws MusterError 400
 */
function parseWithBigIntegers(body: Buffer): unknown {
  // Validate first with the parser that reports error positions.
  parseJson(body)
  return parseExactly(body.toString('utf8'))
}

const errorPrefix = 'Failed to parse body: '

/** Reads an unsigned 64-bit integer. */
const uint64: Decoder<bigint> = value => {
  const read = readUint64(value)
  if (read === undefined) throw new DecodeError(`: expected a whole number from 0 to ${0xffff_ffff_ffff_ffffn}`)
  return read
}

/** Reads a string as valid UTF-8: a lone surrogate becomes U+FFFD, as in Go. */
const utf8: Decoder<string> = value => string(value).toWellFormed()

/** Reads base64 bytes, with the error message of Go's decoder. */
const base64: Decoder<Buffer> = value => {
  const text = string(value).replace(/[\r\n]/g, '')
  const errorOffset = base64ErrorOffset(text)
  if (errorOffset !== undefined) throw decodeFailed(`illegal base64 data at input byte ${errorOffset}`)
  return Buffer.from(text, 'base64')
}

const kvOp = struct({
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

const nodeOp = struct({
  Verb: string,
  Node: struct({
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

const serviceOp = struct({ Verb: string, Node: string, Service: service })

const checkOp = struct({ Verb: string, Check: check })

const operations = listOrNull(struct({ KV: kvOp, Node: nodeOp, Service: serviceOp, Check: checkOp }))

type KvBody = Decoded<typeof kvOp>
type NodeBody = Decoded<typeof nodeOp>
type OperationBody = Decoded<typeof operations>[number]

/**
 * Parses the body of `PUT /v1/txn`.
 * @param maxValueSize `limits.kv_max_value_size` in bytes
 * @throws MusterError 400 for a malformed body; 413 for too many operations or an oversized value
 */
export function readTransaction(body: Buffer, maxValueSize: number, maxOps: number): readonly TxnOp[] {
  const input = decodeBody(body, operations, errorPrefix, parseWithBigIntegers)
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
    const given = registerService(entry)
    // The other verbs must still reach a stored service that has such a port.
    const badPort = verb === 'set' || verb === 'cas' ? servicePortError(given.port, given.taggedAddresses) : undefined
    if (badPort !== undefined) throw parseError(`operation ${position}: ${badPort}`)
    return { kind: 'service', verb, node: on, service: given, index: entry.ModifyIndex ?? 0 }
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

const parseError = (detail: string): MusterError => new BodyError(detail, undefined, errorPrefix)
const tooLarge = (message: string, hint?: string): MusterError =>
  new MusterError('HTTP_TOO_LARGE', message, { status: 413, hint })
