import { fieldsOf, isObject, type Fields } from '../lib/data/plain-data.js'
import type { ByteReader } from './byte-reader.js'
import { readValue, valueEnd } from './msgpack.js'
import type { ConsulRecord } from './types.js'

/** Flag in the type byte that lets older versions skip the record. */
const mayBeSkipped = 0x80
const readChunkBytes = 64 * 1024
/** Maximum record size; above any single Raft write, such as a KV value or the coordinates of all nodes. */
const maxRecordBytes = 32 * 1024 * 1024

/**
 * Reads a Consul state one record at a time, after `start` has been consumed.
 * @param left bytes remaining
 * @throws Error if the state is malformed
 */
export async function readConsulState(
  start: Buffer,
  bytes: ByteReader,
  left: number,
  on: (record: ConsulRecord) => void,
): Promise<void> {
  let buffered = start
  let remaining = left
  const readMore = async (): Promise<void> => {
    if (remaining === 0) throw new Error('unexpected EOF')
    if (buffered.length > maxRecordBytes) throw new Error('a record is too large')
    const count = Math.min(remaining, Math.max(readChunkBytes, buffered.length))
    buffered = Buffer.concat([buffered, await bytes.read(count)])
    remaining -= count
  }
  let at = 0
  /** Returns the value at `at`, reading until it is complete. */
  const value = async (): Promise<Buffer> => {
    for (;;) {
      const end = valueEnd(buffered, at)
      if (end !== undefined) {
        const found = buffered.subarray(at, end)
        at = end
        return found
      }
      buffered = buffered.subarray(at)
      at = 0
      await readMore()
    }
  }
  if (!startsWithMap(start) || !('LastIndex' in fieldsOf(readValue(await value(), binary))))
    throw new Error('its state was written by neither muster nor Consul')
  // A Consul state always has at least its index records.
  do {
    if (at === buffered.length) {
      buffered = Buffer.alloc(0)
      at = 0
      await readMore()
    }
    const type = (buffered[at++] ?? 0) & ~mayBeSkipped
    on({ type, value: await value() })
  } while (at < buffered.length || remaining > 0)
}

/** Whether the first value is a map. Anything else is rejected without further reading. */
const startsWithMap = ([code = 0]: Buffer): boolean => (code & 0xf0) === 0x80 || code === 0xde || code === 0xdf

/** Fields that hold bytes: KV keys and values, which need not be text, hashes and times. */
const binary: ReadonlySet<string> = new Set(['Key', 'Value', 'Hash', 'CreateTime', 'ExpirationTime'])

/**
 * Decodes a record into fields with the HTTP API's names. `Key`, `Value`, `Hash` and times are Buffers.
 * @throws Error if the record is not a map
 */
export function readConsulRecord(record: ConsulRecord): Fields {
  const fields = readConsulValue(record)
  if (!isObject(fields)) throw new Error('a record is not a map')
  return fields
}

/** Like {@link readConsulRecord}, for a record of any type. Coordinates, for example, are a list. */
export const readConsulValue = ({ value }: ConsulRecord): unknown => readValue(value, binary)

/** Record type names as in `consul snapshot inspect`, indexed by type number. */
const types: readonly string[] = [
  ...['Register', 'Deregister', 'KVS', 'Session', 'ACL', 'Tombstone', 'CoordinateBatchUpdate', 'PreparedQuery', 'Txn'],
  ...['Autopilot', 'Area', 'ACLBootstrap', 'Intention', 'ConnectCA', 'ConnectCAProviderState', 'ConnectCAConfig'],
  ...['Index', 'ACLToken', 'ACLTokenDelete', 'ACLPolicy', 'ACLPolicyDelete', 'ConnectCALeaf', 'ConfigEntry', 'ACLRole'],
  ...['ACLRoleDelete', 'ACLBindingRule', 'ACLBindingRuleDelete', 'ACLAuthMethod', 'ACLAuthMethodDelete'],
  ...['ChunkingState', 'FederationState', 'SystemMetadata', 'ServiceVirtualIP', 'FreeVirtualIP', 'KindServiceNames'],
  ...['PeeringWrite', 'PeeringDelete', 'PeeringTerminateByID', 'PeeringTrustBundleWrite', 'PeeringTrustBundleDelete'],
  ...['PeeringSecretsWrite', 'RaftLogVerifierCheckpoint', 'ResourceOperation', 'UpdateVirtualIP'],
  ...['Census', 'FeatureGate'],
]

/** Returns a type's name, or `Unknown(57)` for one added by a newer Consul. */
export const consulType = (type: number): string => types[type] ?? `Unknown(${type})`
