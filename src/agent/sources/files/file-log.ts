import { originOfChange, type DeclaredChange, type LoadedFile } from '../../../config/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { grouped } from '../../../lib/data/grouped.js'
import { BurstLog, type Logger } from '../../../lib/telemetry/index.js'
import type { ReloadReport } from '../../api.js'

/** Entries that a line names for each operation. */
const maxNames = 10

const fieldOf = { add: 'added', change: 'changed', remove: 'removed' } as const

/** Logs each config file that is loaded, changed or removed, with the entries that this affects. */
export class FileLog {
  readonly #log: BurstLog
  /** The files as last logged. A deleted file stays until its removal takes effect. */
  readonly #known = new Map<string, LoadedFile>()
  /** The files of the last load. Comparing the two lists in order saves a lookup for each unchanged file. */
  #files: readonly LoadedFile[] = []

  constructor(log: Logger, clock: Clock) {
    this.#log = new BurstLog(log, clock, {
      level: 'info',
      summary: 'more config files were loaded, changed or removed',
    })
  }

  record({ files, changes, removalsWait }: Pick<ReloadReport, 'files' | 'changes' | 'removalsWait'>): void {
    const changesByFile = grouped(changes, change => originOfChange(change).file)
    const log = (message: string, file: string): void => {
      this.#log.log(message, { file, ...affected(changesByFile.get(file) ?? []) })
      changesByFile.delete(file)
    }
    let matched = 0
    for (const file of files) {
      const previous = this.#files[matched]
      if (previous === file || previous?.path === file.path) matched++
      if (previous === file) continue
      const before = this.#known.get(file.path)
      this.#known.set(file.path, file)
      if (before?.hash !== file.hash || before.state !== file.state) log(messageOf(file, before), file.path)
    }
    this.#files = files
    if (this.#known.size > files.length) {
      const remaining = new Set([...files.map(({ path }) => path), ...removalsWait])
      for (const path of this.#known.keys())
        if (!remaining.has(path) && this.#known.delete(path)) log('config file removed', path)
    }
    // For example a removal that had to wait, or an overridden service that a reload restores.
    for (const path of changesByFile.keys()) log('config file applied', path)
  }

  close(): void {
    this.#log.flush()
  }
}

function messageOf({ state }: LoadedFile, before: LoadedFile | undefined): string {
  if (state === 'refused') return 'config file not loaded'
  if (state === 'last-good') return 'config file not loaded; using its last valid version'
  return before === undefined || before.state === 'refused' ? 'config file loaded' : 'config file changed'
}

/** For example `{ added: 'service web, service api' }`. */
const affected = (changes: readonly DeclaredChange[]): Readonly<Record<string, string>> =>
  Object.fromEntries(
    [...grouped(changes, ({ op }) => fieldOf[op])].map(([field, all]) => {
      const names = all.slice(0, maxNames).map(nameOf).join(', ')
      return [field, all.length > maxNames ? `${names} and ${all.length - maxNames} more` : names]
    }),
  )

function nameOf(change: DeclaredChange): string {
  if (change.kind !== 'check') return `${change.kind} ${change.id}`
  const { serviceId } = (change.op === 'remove' ? change.before : change.declared).definition
  return `check ${change.id}${serviceId === '' ? '' : ` of service ${serviceId}`}`
}
