import { fieldsOf, isObject, type Fields } from '../common/plain-data.js'
import type { ByteReader } from './byte-reader.js'
import { readValue, valueEnd } from './msgpack.js'
import type { ConsulRecord } from './types.js'

/** Bit of a type byte that allows older versions to pass over the record. */
const mayBeSkipped = 0x80
/** How much is read at a time. */
const pieceBytes = 64 * 1024
/** Largest record: above what Raft takes in one write, a key's value or the coordinates of all nodes. */
const maxRecordBytes = 32 * 1024 * 1024

/**
 * Reads the rest of a state of which `start` was read already, a record at a time.
 * @param left bytes that are still to come
 * @throws Error saying what is wrong with it
 */
export async function readConsulState(
  start: Buffer,
  bytes: ByteReader,
  left: number,
  on: (record: ConsulRecord) => void,
): Promise<void> {
  let held = start
  let missing = left
  const more = async (): Promise<void> => {
    if (missing === 0) throw new Error('unexpected EOF')
    if (held.length > maxRecordBytes) throw new Error('a record is too large')
    const count = Math.min(missing, Math.max(pieceBytes, held.length))
    held = Buffer.concat([held, await bytes.take(count)])
    missing -= count
  }
  let at = 0
  /** The value at `at`, once all of it is there. */
  const value = async (): Promise<Buffer> => {
    for (;;) {
      const end = valueEnd(held, at)
      if (end !== undefined) {
        const found = held.subarray(at, end)
        at = end
        return found
      }
      held = held.subarray(at)
      at = 0
      await more()
    }
  }
  if (!beginsMap(start) || !('LastIndex' in fieldsOf(readValue(await value(), binary))))
    throw new Error('its state was written by neither muster nor Consul')
  // No state of Consul is without records: it always has those of its indexes.
  do {
    if (at === held.length) {
      held = Buffer.alloc(0)
      at = 0
      await more()
    }
    const type = (held[at++] ?? 0) & ~mayBeSkipped
    on({ type, value: await value() })
  } while (at < held.length || missing > 0)
}

/** Whether the first value is a map: all else is refused before more of it is read. */
const beginsMap = ([code = 0]: Buffer): boolean => (code & 0xf0) === 0x80 || code === 0xde || code === 0xdf

/** Keys whose values are bytes: of keys of the KV store, which need not be text either, hashes and times. */
const binary: ReadonlySet<string> = new Set(['Key', 'Value', 'Hash', 'CreateTime', 'ExpirationTime'])

/**
 * What a record says, under the names of the HTTP API; `Key`, `Value`, `Hash` and times are bytes.
 * @throws Error when it is no map
 */
export function readConsulRecord({ value }: ConsulRecord): Fields {
  const fields = readValue(value, binary)
  if (!isObject(fields)) throw new Error('a record is not a map')
  return fields
}

/** What records are about, as `consul snapshot inspect` names it, by the number of their type. */
const types: readonly string[] = [
  ...['Register', 'Deregister', 'KVS', 'Session', 'ACL', 'Tombstone', 'CoordinateBatchUpdate', 'PreparedQuery', 'Txn'],
  ...['Autopilot', 'Area', 'ACLBootstrap', 'Intention', 'ConnectCA', 'ConnectCAProviderState', 'ConnectCAConfig'],
  ...['Index', 'ACLToken', 'ACLTokenDelete', 'ACLPolicy', 'ACLPolicyDelete', 'ConnectCALeaf', 'ConfigEntry', 'ACLRole'],
  ...['ACLRoleDelete', 'ACLBindingRule', 'ACLBindingRuleDelete', 'ACLAuthMethod', 'ACLAuthMethodDelete'],
  ...['ChunkingState', 'FederationState', 'SystemMetadata', 'ServiceVirtualIP', 'FreeVirtualIP', 'KindServiceNames'],
  ...['PeeringWrite', 'PeeringDelete', 'PeeringTerminateByID', 'PeeringTrustBundleWrite', 'PeeringTrustBundleDelete'],
  ...['PeeringSecretsWrite', 'RaftLogVerifierCheckpoint', 'ResourceOperation', 'UpdateVirtualIP'],
]

/** The name of a type; `Unknown(57)` for one that a later version added. */
export const consulType = (type: number): string => types[type] ?? `Unknown(${type})`
