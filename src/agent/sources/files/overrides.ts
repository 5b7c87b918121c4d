import { fileAndLine } from '../../../config/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { BurstLog, type Logger } from '../../../lib/telemetry/index.js'
import type { Override } from '../../api.js'
import type { LocalState } from '../../local-state.js'
import { isSameCheck, type FileEntries } from './file-entries.js'

type EntryId = Pick<Override, 'kind' | 'id'>
type Difference = Omit<Override, 'since'>

interface OverridesDeps {
  readonly local: LocalState
  readonly files: () => FileEntries
  /** Whether `deregister_critical_service_after` has removed a service, which is reported as a problem of its own. */
  readonly isReaped: (serviceId: string) => boolean
  readonly clock: Clock
  readonly log: Logger
}

const keyOf = ({ kind, id }: EntryId): string => `${kind} ${id}`

/** Tracks and logs the services and checks of config files that a client has deregistered or replaced. */
export class Overrides {
  readonly #deps: OverridesDeps
  readonly #log: BurstLog
  readonly #current = new Map<string, Override>()
  /** The entries that the request in progress has changed. */
  #changed: EntryId[] | undefined

  constructor(deps: OverridesDeps) {
    this.#deps = deps
    this.#log = new BurstLog(deps.log, deps.clock, {
      level: 'warn',
      summary: 'more services and checks are overridden through the API',
    })
    deps.local.subscribe(change => this.#changed?.push(change))
  }

  /** Oldest first. */
  get all(): readonly Override[] {
    return [...this.#current.values()]
  }

  /** Runs a client's write, and compares the entries that it changes synchronously with the files. */
  track<Result>(write: () => Result): Result {
    const changed: EntryId[] = (this.#changed = [])
    try {
      return write()
    } finally {
      this.#changed = undefined
      for (const entry of changed) {
        this.#update(entry)
        if (entry.kind === 'service')
          for (const { definition } of this.#deps.files().checksOfService(entry.id))
            this.#update({ kind: 'check', id: definition.id })
      }
    }
  }

  /** Compares the overridden entries again. Call it after they or their files may have changed in another way. */
  refresh(): void {
    for (const override of this.all) this.#update(override)
  }

  close(): void {
    this.#log.flush()
  }

  #update(entry: EntryId): void {
    const { clock } = this.#deps
    const { kind, id } = entry
    const found = kind === 'service' ? this.#serviceDifference(id) : this.#checkDifference(id)
    const before = this.#current.get(keyOf(entry))
    if (found === undefined) {
      this.#current.delete(keyOf(entry))
      return
    }
    const isNew = before?.action !== found.action
    this.#current.set(keyOf(entry), { ...found, since: before === undefined || isNew ? clock.now() : before.since })
    if (isNew)
      this.#log.log(`a ${kind} is overridden through the API, and differs from its file`, {
        [kind]: id,
        action: found.action,
        at: fileAndLine(found.at),
        hint: '"muster reload" restores it',
      })
  }

  #serviceDifference(id: string): Difference | undefined {
    const { local, files, isReaped } = this.#deps
    const declared = files().services.get(id)
    if (declared === undefined || isReaped(id)) return undefined
    const registered = local.registered(id)
    if (registered !== undefined && !files().isOtherService(declared.definition, registered)) return undefined
    const action = registered === undefined ? 'deregistered' : 'replaced'
    return { kind: 'service', id, serviceId: id, service: declared.definition.name, action, at: declared.origin }
  }

  #checkDifference(id: string): Difference | undefined {
    const { local, files } = this.#deps
    const declared = files().checks.get(id)
    if (declared === undefined) return undefined
    const { serviceId } = declared.definition
    const running = local.registered(serviceId)
    // The checks of a service go with it, so only the service is reported.
    if (serviceId !== '' && running === undefined) return undefined
    const registered = local.checks().get(id)?.definition
    if (registered !== undefined && isSameCheck(declared.definition, registered)) return undefined
    const service = (files().services.get(serviceId)?.definition ?? running)?.name ?? ''
    const action = registered === undefined ? 'deregistered' : 'replaced'
    return { kind: 'check', id, serviceId, service, action, at: declared.origin }
  }
}
