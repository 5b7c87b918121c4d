import { MusterError } from '../common/errors.js'
import type { DraftReads } from './commands/key-draft.js'
import { nodeNamed } from './named-node.js'

/**
 * Keys that are mirrored are written in the Consul that they come from: two places that take writes would each lose the
 * other's, and a lock would have two holders.
 * @param below whether all keys below the name are meant
 * @throws MusterError CATALOG_MIRRORED
 */
export function assertKeyIsOwn({ mirror }: Pick<DraftReads, 'mirror'>, key: string, below = false): void {
  if (!mirror.covers(key, below)) return
  throw mirroredFrom(
    mirror.get()?.address ?? '',
    `key ${JSON.stringify(key)}`,
    'or remove its prefix from mirror.kv_prefixes',
  )
}

/** The same of what is registered on a node. @throws MusterError CATALOG_MIRRORED */
export function assertNodeIsOwn(state: DraftReads, node: string): void {
  const origin = nodeNamed(state, node)?.origin
  // A snapshot that was taken meanwhile may have brought one back.
  if (origin !== undefined && state.mirror.get() !== undefined)
    throw mirroredFrom(
      origin,
      `node ${JSON.stringify(node)}`,
      'or run a muster agent on that node to take it over',
    )
}

const mirroredFrom = (address: string, what: string, otherwise: string): MusterError =>
  new MusterError('CATALOG_MIRRORED', `${what} is mirrored from ${address} and is read-only here`, {
    status: 409,
    hint: `write it at the source, ${otherwise}`,
  })
