import type { EtcdMethod } from './methods.js'
import { decodeMessage, readHeader, type MessageDecoder } from './read-messages.js'
import { encodeMessage, type MessageEncoder } from './write-messages.js'

interface HashRequest {
  /** 0 means the latest. */
  readonly revision: number
}

interface HashResponse {
  /** The member's latest revision, whichever revision it has hashed. */
  readonly latestRevision: number
  readonly hash: number
  /** -1 before the first compaction. */
  readonly compactRevision: number
}

const tags = { header: 1 * 8 + 2, hash: 2 * 8, compactRevision: 3 * 8 }

const writeHash: MessageEncoder<HashRequest> = (writer, { revision }) => {
  writer.integer(1, revision)
}

const readHash: MessageDecoder<HashResponse> = reader => {
  let latestRevision = 0
  let hash = 0
  let compactRevision = 0
  while (reader.more) {
    const tag = reader.tag()
    if (tag === tags.header) latestRevision = reader.message(readHeader).revision
    else if (tag === tags.hash) hash = reader.integer()
    else if (tag === tags.compactRevision) compactRevision = reader.integer()
    else reader.skip(tag)
  }
  return { latestRevision, hash, compactRevision }
}

export const hashKv: EtcdMethod<HashRequest, HashResponse> = {
  path: '/etcdserverpb.Maintenance/HashKV',
  encode: request => encodeMessage(writeHash, request),
  decode: bytes => decodeMessage(readHash, bytes),
}
