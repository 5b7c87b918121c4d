import fs from 'node:fs'
import path from 'node:path'
import type { Clock } from '../../lib/async/clock.js'
import { yieldIfDue } from '../../lib/async/in-slices.js'
import { nextTurn } from '../../lib/async/next-turn.js'
import { readSignature, signatureOf } from '../../lib/fs/file-signature.js'
import { tryListFolder } from '../../lib/fs/folder.js'
import { platform } from '../../lib/platform/index.js'

let lastScan: Promise<unknown> = Promise.resolve()
let nextScan: Promise<ReadonlyMap<string, readonly string[]>> | undefined

/** Lists the descriptors in /proc that are open for writing, by file name. Other users' are visible only to root. */
async function scan(): Promise<ReadonlyMap<string, readonly string[]>> {
  nextScan = undefined
  const found = new Map<string, string[]>()
  for (const pid of platform.files.listKernelFolder('/proc').filter(name => /^\d+$/.test(name)))
    for (const descriptor of tryListFolder(`/proc/${pid}/fd`)) {
      await yieldIfDue()
      const link = `/proc/${pid}/fd/${descriptor}`
      try {
        const target = fs.readlinkSync(link)
        if (!target.startsWith('/') || (fs.lstatSync(link).mode & fs.constants.S_IWUSR) === 0) continue
        const name = path.basename(target)
        found.set(name, found.get(name) ?? [])
        found.get(name)?.push(link)
      } catch {
        // It has been closed.
      }
    }
  return found
}

/** Tells whether the source of a template is incomplete. */
export class SourceWriters {
  readonly #clock: Clock
  /** The last version of the file, and when it was written on the monotonic clock. */
  #last: { readonly stats: fs.Stats; readonly at: number } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @param maxPause a writer that has not written for this many milliseconds counts as finished */
  async isBeingWritten(file: string, maxPause: number): Promise<boolean> {
    try {
      const stats = fs.statSync(file)
      return this.#ageOf(stats) <= maxPause && (await isOpenOrChanging(file, stats))
    } catch {
      // Reading the file reports the error.
      return false
    }
  }

  /** Only the first version, which may be from before the start, takes its age from its timestamp. */
  #ageOf(stats: fs.Stats): number {
    const now = this.#clock.monotonic()
    this.#last ??= { stats, at: now - Math.abs(Date.now() - stats.mtimeMs) }
    if (signatureOf(stats) !== signatureOf(this.#last.stats)) this.#last = { stats, at: now }
    return now - this.#last.at
  }
}

/** Whether a process has a file open for writing, or changes it during the search. */
async function isOpenOrChanging(file: string, before: fs.Stats): Promise<boolean> {
  const name = path.basename(fs.realpathSync(file))
  // Concurrent callers share a scan, but only one that starts after their call.
  lastScan = nextScan ??= lastScan.then(nextTurn).then(scan)
  const isOpen = (await nextScan).get(name)?.some(link => {
    const stats = fs.statSync(link, { throwIfNoEntry: false })
    return stats?.dev === before.dev && stats.ino === before.ino
  })
  return isOpen === true || readSignature(file) !== signatureOf(before)
}
