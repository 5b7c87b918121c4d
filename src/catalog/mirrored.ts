import { MusterError } from '../lib/errors.js'
import type { DraftReads } from './commands/kv/key-draft.js'
import { nodeNamed } from './named-node.js'

/**
 * Rejects writes to mirrored keys. They must be written in the source Consul cluster, or writes would be lost and a
 * lock could have two holders.
 * @param below treat `key` as a prefix
 * @throws MusterError CATALOG_MIRRORED
 */
export function assertKeyNotMirrored({ mirror }: Pick<DraftReads, 'mirror'>, key: string, below = false): void {
  if (!mirror.covers(key, below)) return
  throw mirroredFrom(
    mirror.get()?.address ?? '',
    `key ${JSON.stringify(key)}`,
    'or add its prefix to mirror.kv_exclude and release its locks there',
  )
}

/**
 * Rejects writes to a mirrored node.
 * @throws MusterError CATALOG_MIRRORED
 */
export function assertNodeNotMirrored(state: DraftReads, node: string): void {
  const origin = nodeNamed(state, node)?.origin
  // A restored snapshot may contain mirrored nodes even though mirroring has stopped.
  if (origin !== undefined && state.mirror.get() !== undefined)
    throw mirroredFrom(origin, `node ${JSON.stringify(node)}`, 'or run a muster agent on that node to take it over')
}

const mirroredFrom = (address: string, what: string, alternative: string): MusterError =>
  new MusterError('CATALOG_MIRRORED', `${what} is mirrored from ${address} and is read-only here`, {
    status: 409,
    hint: `write it at the source, ${alternative}`,
  })
