import fs from 'node:fs'
import path from 'node:path'
import {
  copiesDirectory,
  copyPath,
  previousSettingsKey,
  recordAmong,
  setupFilesIn,
  type LastGoodStore,
} from '../../config/index.js'
import { errorMessage } from '../../lib/errors.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import type { Logger } from '../../lib/telemetry/index.js'

const recordIn = (store: LastGoodStore) => recordAmong(store.all())

/** Whether `persisted` has a setup, or a setup file, that a load of the current files alone did not find. */
export function lacksSetup(current: LastGoodStore, persisted: LastGoodStore): boolean {
  const now = recordIn(current)
  const before = recordIn(persisted)
  const paths = setupFilesIn(now).map(file => file.path)
  const wasSetUp = (before?.setup ?? 'none') !== 'none'
  return (wasSetUp && now?.setup === 'none') || setupFilesIn(before).some(file => !paths.includes(file.path))
}

/** Maintains a plain copy of each setup file in the store, from which an operator can restore it. */
export function withSetupCopies(store: LastGoodStore, dataDir: string, log: Logger): LastGoodStore {
  const update = (): void => {
    const record = recordIn(store)
    const files = record?.setup === 'none' ? [] : setupFilesIn(record)
    const directory = copiesDirectory(dataDir)
    const texts = new Map(files.map(one => [copyPath(dataDir, one.path, one.text), one.text]))
    try {
      writeOrRetry(directory, () => {
        writeCopies(directory, texts)
      })
    } catch (error) {
      log.warn('cannot copy the setup files to the data directory', { error: errorMessage(error) })
    }
  }
  update()
  return {
    all: () => store.all(),
    set: (key, text) => {
      store.set(key, text)
      if (key === previousSettingsKey) update()
    },
  }
}

function writeCopies(directory: string, texts: ReadonlyMap<string, string>): void {
  if (texts.size === 0 && !fs.existsSync(directory)) return
  ensureFolder(directory, 0o700)
  const existing = fs.readdirSync(directory).map(name => path.join(directory, name))
  for (const file of existing) if (!texts.has(file)) fs.rmSync(file)
  for (const [file, text] of texts) if (!existing.includes(file)) replaceFileSync(file, text)
}
