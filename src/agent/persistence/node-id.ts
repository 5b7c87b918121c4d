import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { MusterError } from '../../lib/errors.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { isUuid } from '../../lib/text/uuid.js'
import { hostNodeId } from './host-id.js'

/**
 * Returns the node ID from the settings, or else from the data directory, or else generates and persists one. Without a
 * data directory (`-dev`), every start gets a new ID. If `disable_host_node_id` is false, a new ID is derived from the
 * machine ID where available.
 * @throws MusterError NOT_A_FILE; AGENT_NODE_ID if `data_dir/node-id` is empty or invalid, since a new ID would make
 * this a different node
 */
export function resolveNodeId(settings: {
  readonly nodeId: string
  readonly dataDir: string
  readonly disableHostNodeId?: boolean
}): string {
  if (settings.nodeId !== '') return settings.nodeId.toLowerCase()
  if (settings.dataDir === '') return randomUUID()
  const path = join(settings.dataDir, 'node-id')
  const kept = readSmallFile(path)?.trim().toLowerCase()
  if (kept !== undefined) {
    if (isUuid(kept)) return kept
    const found = kept === '' ? 'is empty' : `contains ${JSON.stringify(kept.slice(0, 40))}, which is not a UUID`
    throw new MusterError('AGENT_NODE_ID', `${path} ${found}`, {
      hint: 'restore it from a backup, or delete it to become a new node',
    })
  }
  const made = (settings.disableHostNodeId === false ? hostNodeId() : undefined) ?? randomUUID()
  ensureFolder(settings.dataDir, 0o700)
  replaceFileSync(path, made)
  return made
}
