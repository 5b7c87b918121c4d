import fs from 'node:fs'
import fsp from 'node:fs/promises'
import path from 'node:path'
import { isSaved } from '../../catalog/index.js'
import { flushFolder } from '../../lib/fs/durable-files.js'
import { openLmdbStore, type Snapshot } from '../../store/index.js'

/**
 * Returns a snapshot of a single server's store for the cluster that it bootstraps, without the entries that apply only
 * to the single server. Returns undefined if there is nothing to import.
 */
export async function readSingleServerSnapshot(directory: string): Promise<Snapshot | undefined> {
  const store = await openLmdbStore({ directory })
  try {
    const { revision, entries } = await store.load()
    const kept = entries.filter(({ key }) => isSaved(key))
    return kept.length === 0 ? undefined : { revision, entries: kept }
  } finally {
    await store.close()
  }
}

/** Renames the store directory to `<directory>.imported` after a successful import. */
export async function moveAside(directory: string): Promise<void> {
  if (!fs.existsSync(directory)) return
  await fsp.rm(`${directory}.imported`, { recursive: true, force: true })
  await fsp.rename(directory, `${directory}.imported`)
  await flushFolder(path.dirname(directory))
}
