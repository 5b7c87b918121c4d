import { randomUUID, createHash } from 'node:crypto'
import { join } from 'node:path'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { MusterError } from '../../lib/errors.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { isUuid, uuidOf } from '../../lib/text/uuid.js'
import { platform } from '../../lib/platform/index.js'

/** Derives a node ID from the machine ID as Consul does. Returns undefined if there is no machine ID. */
export function hostNodeId(machineIds = platform.machineIds()): string | undefined {
  for (const text of machineIds) {
    const machineId = (text ?? '')
      .trim()
      .toLowerCase()
      .replace(/^[0-9a-f]{32}$/, uuidOf)
    if (!isUuid(machineId)) continue
    // Hashed, since the machine ID should not be published.
    return uuidOf(createHash('sha512').update(machineId).digest('hex'))
  }
  return undefined
}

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
  const persisted = readSmallFile(path)?.trim().toLowerCase()
  if (persisted !== undefined) {
    if (isUuid(persisted)) return persisted
    const problem =
      persisted === '' ? 'is empty' : `contains ${JSON.stringify(persisted.slice(0, 40))}, which is not a UUID`
    throw new MusterError('AGENT_NODE_ID', `${path} ${problem}`, {
      hint: 'restore it from a backup, or delete it to become a new node',
    })
  }
  const generated = (settings.disableHostNodeId === false ? hostNodeId() : undefined) ?? randomUUID()
  ensureFolder(settings.dataDir, 0o700)
  replaceFileSync(path, generated)
  return generated
}

/** Persists a new node ID for the next start. It is random, because a clone may have its original's machine ID too. */
export function replaceNodeId(dataDir: string, id: string = randomUUID()): string {
  replaceFileSync(join(dataDir, 'node-id'), id)
  return id
}
