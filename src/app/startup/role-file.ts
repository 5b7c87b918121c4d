import fs from 'node:fs'
import path from 'node:path'
import { isLookup } from '../../auto-join/index.js'
import { hasEtcdData } from '../../store/etcd/supervisor/index.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { legacyClientFile, legacyClientRole } from './client-file.js'
import type { AgentHistory, Settings } from '../../config/index.js'
import { readBoundName } from './bound-name.js'
import { hasPersistedAgentToken, persistedAgentToken } from './persisted-tokens.js'
import { readAddressChoice } from './address-file.js'
import { readEnrollment } from '../../setup/index.js'
import { keyringPath, storeFolder } from './data-dir.js'
import { findStoredData, type StoredData } from './stored-data.js'

/** Written once the agent has an explicit role, from its settings or from a join. */
const roleFile = 'role.json'

/** The content of the role file. `joined` lists the addresses through which a client agent found its servers. */
interface SavedRole {
  readonly role: 'server' | 'client' | undefined
  readonly joined: readonly string[]
}

const noSavedRole: SavedRole = { role: undefined, joined: [] }

/** Marks a single server's store for import into etcd. The marker is moved aside with the store after the import. */
export const moveMarker = (dataDir: string): string => path.join(dataDir, storeFolder, 'move-to-etcd')

/** Reads what the data directory records about the agent's earlier runs. */
export const readHistory = (dataDir: string): AgentHistory => ({
  etcd: hasEtcdData(path.join(dataDir, 'etcd')) || fs.existsSync(moveMarker(dataDir)),
  mustRejoin: storedDataOf(dataDir) === 'in-cluster',
  role: readSavedRole(dataDir).role,
  enrollment: readEnrollment(dataDir),
  hasAgentToken: hasPersistedAgentToken(dataDir),
  hasKeyring: () => fs.existsSync(keyringPath(dataDir)),
  addressChoice: readAddressChoice(dataDir),
  boundName: configuredToken => readBoundName(dataDir, persistedAgentToken(dataDir) ?? configuredToken),
})

export const storedDataOf = (dataDir: string): StoredData =>
  findStoredData(dataDir, readSavedRole(dataDir).role === 'client')

/** Returns the addresses through which the agent joined as a client agent, if any. */
export const savedJoinAddresses = (dataDir: string): readonly string[] => readSavedRole(dataDir).joined

/** An unreadable file counts as empty. */
function readSavedRole(dataDir: string): SavedRole {
  try {
    const text = readSmallFile(path.join(dataDir, roleFile))
    const legacy = text === undefined ? readSmallFile(path.join(dataDir, legacyClientFile)) : undefined
    const { role, joined } = legacy === undefined ? fieldsOf(JSON.parse(text ?? '')) : legacyClientRole(legacy)
    if (role !== 'server' && role !== 'client') return noSavedRole
    return { role, joined: Array.isArray(joined) ? joined.filter(address => typeof address === 'string') : [] }
  } catch {
    return noSavedRole
  }
}

/**
 * Persists the client role, which the agent keeps even after it leaves.
 * @throws MusterError DATA_DIR
 */
export const persistClientRole = (dataDir: string, joined: readonly string[]): void => {
  writeRoleFile(dataDir, { role: 'client', joined }, 'now')
}

/**
 * Persists the configured role, so that a later start without a role keeps it. An agent that is a server only by
 * default is not recorded. A disk that fails only delays the write, because the settings name the role.
 * @throws MusterError DATA_DIR
 */
export function persistRole({ dataDir, dev, server, hasNoRole, enrollment, cluster }: Settings): void {
  if (dev || dataDir === '' || hasNoRole || enrollment === 'pending') return
  // A lookup may hold secrets, and must stop running once it is removed from the configuration.
  const configured = [...cluster.startJoin, ...cluster.retryJoin.filter(entry => !isLookup(entry))]
  writeRoleFile(
    dataDir,
    server
      ? { role: 'server', joined: [] }
      : { role: 'client', joined: configured.length > 0 ? configured : savedJoinAddresses(dataDir) },
    'once-possible',
  )
}

/** Writes the role file if it changed. With `now`, the write is durable on return. */
function writeRoleFile(dataDir: string, saved: SavedRole, when: 'now' | 'once-possible'): void {
  const file = path.join(dataDir, roleFile)
  const text = `${JSON.stringify(saved)}\n`
  const write = (): void => {
    if (readSmallFile(file) !== text) replaceFileSync(file, text)
  }
  try {
    if (when === 'now') write()
    else writeOrRetry(file, write)
  } catch (cause) {
    throw new MusterError('DATA_DIR', `cannot save the agent role to ${file}: ${errorMessage(cause)}`, {
      cause,
      hint: 'data_dir must be writable by the agent and have free space',
    })
  }
}
