import fs from 'node:fs'
import path from 'node:path'
import { isSingleServer, type Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { probeWrite } from '../../lib/fs/durable-files.js'
import { failedWritesIn, fileOfError, recordWrite, writeRemedy, type FailedWrite } from '../../lib/fs/failed-writes.js'
import type { Problem } from '../../lib/problem.js'
import { sandboxHint } from '../../lib/process/systemd-sandbox.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { count } from '../../lib/text/count.js'
import { storeFolder } from '../startup/data-dir.js'

const retryIntervalMs = 5000
/** A writer that retries does so within 10 s. A failure that has not recurred for this long has no such writer. */
const abandonedAfterMs = 15_000

/** Where an agent writes. */
export interface WriteLocations {
  /** Absolute paths of directories and files. */
  readonly paths: readonly string[]
  /** The directory of a single server's store. */
  readonly store?: string | undefined
}

export function writeLocations(settings: Settings): WriteLocations {
  const { dataDir, pidFile, log } = settings
  const paths = [dataDir, pidFile, log.file].filter(one => one !== '').map(one => path.resolve(one))
  return { paths, store: isSingleServer(settings) ? path.resolve(dataDir, storeFolder) : undefined }
}

/** Lists this agent's failed writes as problems, and ends each once the disk accepts writes, even on an idle agent. */
export class WriteProblems {
  readonly #locations: WriteLocations
  readonly #clock: Clock
  readonly #log: Logger
  readonly #task: { close(): void }
  /** In monotonic milliseconds. */
  readonly #firstSeenAt = new WeakMap<FailedWrite, number>()
  #isFailing = false

  constructor(locations: WriteLocations, clock: Clock, log: Logger) {
    this.#locations = locations
    this.#clock = clock
    this.#log = log
    this.#task = untilClosed(async closed => {
      for (;;) {
        this.#logChange()
        await pause(clock, retryIntervalMs, closed)
        if (closed.aborted) return
        await this.#retry()
      }
    })
  }

  readonly problems = (): readonly Problem[] => {
    const { paths, store } = this.#locations
    const listed = new Set<FailedWrite>()
    const problems: Problem[] = []
    for (const subject of paths) {
      // The pid file and the log file may be in the data directory.
      const failures = failedWritesIn(subject).filter(failure => !listed.has(failure))
      for (const failure of failures) listed.add(failure)
      const ofStore = failures.find(({ file }) => file === store)
      if (ofStore !== undefined) problems.push(storeProblem(ofStore))
      const [first, ...others] = failures.filter(({ file }) => file !== store).sort(byFile)
      if (first !== undefined) problems.push(fileProblem(subject, first, others.length))
    }
    return problems
  }

  /** Also forgets the failures, because a restart within the process must not repeat the writes of this run. */
  close(): void {
    this.#task.close()
    for (const location of this.#locations.paths)
      for (const { file } of failedWritesIn(location)) recordWrite(file, undefined)
  }

  async #retry(): Promise<void> {
    const { paths, store } = this.#locations
    const now = this.#clock.monotonic()
    for (const location of paths) {
      for (const failure of failedWritesIn(location)) {
        if (!this.#firstSeenAt.has(failure)) this.#firstSeenAt.set(failure, now)
        const isAbandoned = now - (this.#firstSeenAt.get(failure) ?? now) >= abandonedAfterMs
        if (!isCurrent(failure) || failure.file === store) continue
        if (failure.retry !== undefined) failure.retry()
        else if (isAbandoned) await endIfWritable(failure, location)
      }
    }
  }

  /** The store logs its own failures. */
  #logChange(): void {
    const problem = this.problems().find(({ code }) => code === 'write-failed')
    if (problem !== undefined && !this.#isFailing)
      this.#log.error('failed to write a file', { error: problem.cause, remedy: problem.remedy })
    if (problem === undefined && this.#isFailing) this.#log.info('files can be written again')
    this.#isFailing = problem !== undefined
  }
}

const isCurrent = (failure: FailedWrite): boolean => failedWritesIn(failure.file).includes(failure)

const byFile = (a: FailedWrite, b: FailedWrite): number => (a.file < b.file ? -1 : 1)

/** Ends a failure if a trial write next to its file succeeds, or in `location` if that directory has been deleted. */
async function endIfWritable(failure: FailedWrite, location: string): Promise<void> {
  const folder = path.dirname(failure.file)
  if ((await probeWrite(fs.existsSync(folder) ? folder : location)) && isCurrent(failure))
    recordWrite(failure.file, undefined)
}

const remedyOf = (error: unknown): string =>
  error instanceof MusterError && error.hint !== undefined
    ? error.hint
    : [writeRemedy(error), sandboxHint(error)].filter(Boolean).join('; ')

const storeProblem = ({ file, error }: FailedWrite): Problem => ({
  code: 'store-unwritable',
  subject: file,
  cause: `${errorMessage(error)}; this server serves the catalog as it was before`,
  remedy: remedyOf(error),
})

function fileProblem(subject: string, { file, error }: FailedWrite, others: number): Problem {
  const more = others === 0 ? '' : `; writes to ${count(others, 'other file')} have failed too`
  const cause = `cannot write ${fileOfError(error) ?? file}: ${errorMessage(error)}${more}; a restart would lose what is not written`
  return { code: 'write-failed', subject, cause, remedy: remedyOf(error) }
}
