import type { Clock } from '../lib/async/clock.js'
import { DeduplicatingLog, type Logger } from '../lib/telemetry/index.js'
import type { Conflict } from './agreement.js'
import type { Change, DeclaredKind, Failure } from './kind.js'

/** More changes or failures than this at once are only counted. */
const maxListed = 10

/** Logs what a reconciler does. Never logs a value. */
export class ReconcilerLog {
  readonly #kind: Pick<DeclaredKind, 'noun' | 'section'>
  readonly #log: Logger
  readonly #repeats: DeduplicatingLog

  constructor(kind: Pick<DeclaredKind, 'noun' | 'section'>, log: Logger, clock: Clock) {
    this.#kind = kind
    this.#log = log
    this.#repeats = new DeduplicatingLog(log, clock)
  }

  written(changes: readonly Change[]): void {
    const { noun, section } = this.#kind
    for (const { op, kind, name, location: at } of changes.length > maxListed ? [] : changes)
      this.#log.info(`${noun} was ${op === 'delete' ? 'deleted' : 'written'} to match the config files`, {
        kind,
        name,
        at,
      })
    if (changes.length > maxListed) {
      const deleted = changes.filter(({ op }) => op === 'delete').length
      this.#log.info('the catalog was changed to match the config files', {
        section,
        written: changes.length - deleted,
        deleted,
      })
    }
    const overwritten = changes.filter(({ isTakeover }) => isTakeover === true).map(({ name }) => name)
    if (overwritten.length > 0)
      this.#log.warn('the config files replaced values that were written through the API', {
        section,
        count: overwritten.length,
        names: overwritten.slice(0, maxListed).join(', '),
      })
  }

  failures(failures: readonly Failure[]): void {
    for (const { kind, name, location: at, cause: error, remedy: hint } of failures.slice(0, maxListed))
      this.#repeats.log('error', `${this.#kind.noun} does not match its config file`, `${at} ${name} ${error}`, {
        kind,
        name,
        at,
        error,
        hint,
      })
  }

  conflict({ cause, remedy: hint }: Conflict): void {
    this.#repeats.log('warn', 'the config files of the servers differ', cause, {
      section: this.#kind.section,
      found: cause,
      hint,
    })
  }

  held(count: number, servers: readonly string[]): void {
    this.#repeats.log('warn', 'not restoring removed objects while the files of the servers differ', '', {
      section: this.#kind.section,
      count,
      servers: servers.join(', '),
      hint: 'give all servers the same files',
    })
  }

  released(count: number): void {
    this.#log.info('keys that existed before they were declared stay, and are writable again', { count })
  }

  releasing(count: number): void {
    this.#repeats.log('warn', 'no server declares these objects any more; they stay, and become ordinary ones', '', {
      section: this.#kind.section,
      count,
      hint: 'restore the config files, or delete the objects through the API; the checks of such nodes no longer run',
    })
  }

  retrying(error: string): void {
    this.#repeats.log('warn', 'failed to apply the config files to the catalog; retrying', error, {
      section: this.#kind.section,
      error,
    })
  }
}
