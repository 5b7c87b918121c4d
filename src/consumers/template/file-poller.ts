import fs from 'node:fs'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { identityIn, readSignature } from '../../lib/fs/file-signature.js'
import { kindOf } from '../../lib/fs/small-files.js'

const intervalMs = 500
/** A changed file must stay the same for this long, since it may be partly written. */
const settleMs = 100

/** Undefined if the file is missing or inaccessible. */
type Signature = string | undefined

interface WatchedFile {
  readonly file: string
  readonly onChange: () => void
  reported: Signature
  seen: Signature
  seenAt: number
  isReplaced: boolean
  readonly editMs: number
}

/** A change is reported only once the file can be opened, since its release is not another change. */
function isInUse(file: string): boolean {
  try {
    fs.closeSync(fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK))
    return false
  } catch (error) {
    return errorCode(error) === 'EBUSY'
  }
}

const isOtherFile = (a: Signature, b: Signature): boolean =>
  a !== undefined && b !== undefined && identityIn(a) !== identityIn(b)

/** Reports changes to files. Polling also sees replaced symbolic links, bind mounts and missing directories. */
export class TemplateFilePoller {
  readonly #clock: Clock
  readonly #watched = new Set<WatchedFile>()
  #timer: Timer | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Calls `onChange` after each later change, until `signal` aborts. Read the file after this call.
   * @param editMs how long a file must stay the same unless it was replaced in one step
   */
  watch(file: string, onChange: () => void, signal: AbortSignal, editMs = 0): void {
    const signature = readSignature(file)
    const watched = { file, onChange, reported: signature, seen: signature, seenAt: 0, isReplaced: false, editMs }
    this.#watched.add(watched)
    signal.addEventListener('abort', () => {
      this.#watched.delete(watched)
      if (this.#watched.size > 0) return
      this.#timer?.cancel()
      this.#timer = undefined
    })
    if (this.#timer === undefined) this.#schedule(intervalMs)
  }

  #schedule(delay: number): void {
    this.#timer = this.#clock.after(delay, () => {
      const now = this.#clock.monotonic()
      let isSettling = false
      const changed: WatchedFile[] = []
      for (const watched of this.#watched) {
        const signature = readSignature(watched.file)
        const isReported = watched.seen === watched.reported
        if (signature !== watched.seen) {
          isSettling = true
          watched.isReplaced = isReported && isOtherFile(watched.seen, signature)
          watched.seen = signature
          watched.seenAt = now
        } else if (!isReported && (watched.isReplaced || now >= watched.seenAt + watched.editMs)) changed.push(watched)
      }
      this.#schedule(isSettling ? settleMs : intervalMs)
      for (const watched of changed.filter(({ file }) => !isInUse(file))) {
        watched.reported = watched.seen
        watched.onChange()
      }
    })
  }
}

/**
 * Reads a regular file as a byte string.
 * @throws MusterError TEMPLATE_FILE, or the system error
 */
export function readBytes(file: string, maxBytes: number): string {
  const stats = fs.statSync(file)
  if (!stats.isFile()) throw new MusterError('TEMPLATE_FILE', `${file} is ${kindOf(stats)}`)
  if (stats.size > maxBytes) throw new MusterError('TEMPLATE_FILE', `${file} is larger than ${maxBytes} bytes`)
  return fs.readFileSync(file, 'latin1')
}
