/*
 * LMDB trusts its file: a damaged page can crash the process that reads it. Unless the store was closed cleanly and has
 * not been touched since, a child process reads it first. Only a write reads the list of free pages, so the child also
 * starts one, and aborts it.
 */
import { statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { removeFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { runProcess } from '../../lib/process/process.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { platform } from '../../lib/platform/index.js'
import { dataFile, readOnlyError } from './file.js'
import { hasOverwrittenFreeList } from './pages.js'

const scanTimeoutMs = 600_000
const damagedExitCode = 65

/**
 * The child process's script. Its arguments are the paths of the lmdb package and of the store, and the mode. LMDB's
 * own error codes are negative; the system's are not. Reading records makes no system call, so any error there means
 * damage.
 */
const scanScript = `
process.on('SIGUSR1', () => {}) // It would open the debugger, or has while Node.js was starting.
if (process.features.inspector) require('node:inspector').close()
const [, lmdb, path, mode] = process.argv
const readOnly = mode === 'read-only'
const damaged = reason => { console.log(reason); process.exit(${damagedExitCode}) }
let isReading = false
try {
  const { open, ABORT } = require(lmdb)
  const db = open({ path, noSubdir: false, readOnly, overlappingSync: false, encoding: 'binary', keyEncoding: 'binary' })
  const { entryCount } = db.getStats()
  let count = 0
  isReading = true
  for (const { key, value } of db.getRange()) {
    if (++count > entryCount) break
    if (db.get(key)?.length !== value.length) damaged('a record cannot be found by its key')
  }
  isReading = false
  if (count !== entryCount) damaged('it has ' + count + ' readable records instead of ' + entryCount)
  if (!readOnly) db.transactionSync(() => {
    const key = Buffer.from('scan')
    db.putSync(key, key)
    db.get(key) // A failed write is reported by the next operation.
    return ABORT
  })
} catch (error) {
  if (isReading || !(error.code > 0)) damaged(error.message)
}`

const cleanCloseFile = (directory: string): string => join(directory, 'closed')

function fingerprint(directory: string): string {
  const { ino, size, ctimeNs } = statSync(dataFile(directory), { bigint: true })
  return `${ino} ${size} ${ctimeNs}\n`
}

/** Records a clean close by saving the data file's inode, size and change time, so the next start can skip the scan. */
export function markClosed(directory: string): void {
  try {
    writeFileSync(cleanCloseFile(directory), fingerprint(directory), { mode: 0o600 })
  } catch {
    // The disk is full or the directory is gone. The next start scans the store.
  }
}

/**
 * Returns what is wrong with the data file, or undefined if this process can open it. Consumes the record of a clean
 * close, so that the start after a crash scans the file. Rejects if the scan cannot run.
 */
export async function findDamage(directory: string): Promise<string | undefined> {
  const wasClosed = readSmallFile(cleanCloseFile(directory)) === fingerprint(directory)
  // If the disk fails, the record stays. The first write to the data file makes it outdated.
  writeOrRetry(cleanCloseFile(directory), () => {
    removeFileSync(cleanCloseFile(directory))
  })
  if (wasClosed) return undefined
  const lmdb = createRequire(import.meta.url).resolve('lmdb')
  const mode = readOnlyError(directory) === undefined ? 'read-write' : 'read-only'
  const { outcome, output } = await runProcess([process.execPath, '-e', scanScript, lmdb, directory, mode], {
    signal: new AbortController().signal,
    timeout: scanTimeoutMs,
    outputMaxSize: 1024,
    env: { ...process.env, NODE_OPTIONS: '' },
  })
  if (outcome.type === 'exit' && outcome.code === 0)
    return hasOverwrittenFreeList(directory) ? 'its list of free pages is invalid' : undefined
  if (outcome.type === 'exit' && outcome.code === damagedExitCode) return output.text().trim()
  if ((outcome.type === 'signal' || outcome.type === 'exit') && platform.processes.isCrash(outcome))
    return `reading it crashes with ${outcome.type === 'signal' ? outcome.signal : `exit code ${outcome.code}`}`
  throw new Error(
    `the scan for damage failed: ${outcome.type === 'no-start' ? outcome.error.message : JSON.stringify(outcome)}`,
  )
}
