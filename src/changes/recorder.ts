import { plannedChanges, type CatalogReads, type CommitObserver } from '../catalog/index.js'
import type { Clock } from '../lib/async/clock.js'
import { errorMessage } from '../lib/errors.js'
import type { Logger } from '../lib/telemetry/index.js'
import type { SecretMask } from '../lib/text/secret-values.js'
import { withoutRequestSecrets } from '../lib/text/request-secrets.js'
import { uuidPattern } from '../lib/text/uuid.js'
import type { Cause, Change, ChangeActor, ChangeEntry, RecordChange } from '../model/changes.js'
import type { ChangeLog } from './change-log.js'

export interface RecorderDeps {
  readonly changeLog: Pick<ChangeLog, 'append' | 'drop' | 'settings'>
  readonly catalog: CatalogReads
  /** This server's node name. */
  readonly server: string
  readonly secrets: SecretMask
  readonly clock: Clock
  readonly log: Logger
}

/** More changes of one write would delay other requests. */
const maxChangesPerWrite = 20_000
/** Characters of a text that a user has written, such as a check's output. */
const maxTextLength = 200

/** Such as `changed meta`. It has no URL, header or token, and searching for those would double an entry's cost. */
const plainWords = /^[a-z][a-z ,]{0,99}$/i

type Mutable<Type> = { -readonly [Key in keyof Type]: Type[Key] }

/** Turns changes and their causes into the entries of a change log. */
export class ChangeRecorder {
  readonly #deps: RecorderDeps
  /** Formatting a time costs as much as the rest of an entry. */
  #time = { ms: 0, text: '' }

  constructor(deps: RecorderDeps) {
    this.#deps = deps
  }

  readonly record: RecordChange = (change, cause) => {
    this.#append([this.#entryOf(change, cause)], undefined)
  }

  /** Builds the entries before the commit, while the catalog still has what it deletes. */
  readonly observe: CommitObserver = (writes, source) => {
    const { changeLog, catalog, log } = this.#deps
    const entries: Mutable<ChangeEntry>[] = []
    let failure: string | undefined
    try {
      for (const change of plannedChanges(catalog, writes, changeLog.settings.keyPrefixes, maxChangesPerWrite + 1)) {
        if (entries.length === maxChangesPerWrite) {
          failure = `one write made more than ${maxChangesPerWrite} changes`
          break
        }
        entries.push(this.#entryOf(change, typeof source === 'function' ? source(change) : source))
      }
    } catch (error) {
      log.debug('failed to describe a write', { error: errorMessage(error) })
      failure = 'a write could not be described'
    }
    if (entries.length === 0 && failure === undefined) return undefined
    return revision => {
      if (revision === undefined) for (const entry of entries) entry.Uncertain = true
      this.#append(entries, revision)
      if (failure !== undefined) changeLog.drop(0, failure)
    }
  }

  #append(entries: readonly Mutable<ChangeEntry>[], revision: number | undefined): void {
    const { changeLog, clock } = this.#deps
    const ms = clock.now()
    if (ms !== this.#time.ms) this.#time = { ms, text: new Date(ms).toISOString() }
    for (const entry of entries) {
      entry.Time = this.#time.text
      entry.Index = revision
      changeLog.append(entry)
    }
  }

  #entryOf(change: Change, cause: Cause): Mutable<ChangeEntry> {
    return {
      Time: '',
      Index: undefined,
      Server: this.#deps.server,
      Kind: change.Kind,
      Action: change.Action.slice(0, maxTextLength),
      Previous: change.Previous?.slice(0, maxTextLength),
      Node: change.Node,
      Service: change.Service,
      ServiceID: change.ServiceID,
      Services: change.Services,
      ID: change.ID,
      // Permissions depend on the whole name of a key or a query.
      Name: change.Kind === 'key' || change.Kind === 'query' ? change.Name : this.#clean(change.Name),
      Detail: this.#clean(change.Detail),
      Reason: cause.reason,
      Request: cause.request,
      Actor: this.#actorOf(cause),
    }
  }

  #actorOf({ accessor, hasLocalCredential, address, agent }: Cause): ChangeActor | undefined {
    if (accessor === undefined && hasLocalCredential !== true && address === undefined) return undefined
    const description =
      hasLocalCredential === true
        ? 'local credential'
        : this.#clean(accessor && this.#deps.catalog.tokens.get(accessor)?.description)
    return { AccessorID: accessor, Description: description, Address: address, Agent: agent }
  }

  /** Masks the secrets in a user's text, and returns the start of its first line. */
  #clean(text: string | undefined): string | undefined {
    if (text === undefined || text === '') return undefined
    const { secrets, catalog } = this.#deps
    // A secret that the cut would split must still be recognized.
    const start = secrets.mask(text, 0, 10 * maxTextLength)
    if (plainWords.test(start)) return start
    const masked = withoutRequestSecrets(start).replace(uuidPattern, id =>
      catalog.tokens.withSecret(id) === undefined ? id : '<hidden>',
    )
    const [line = ''] = masked.trim().split(/[\r\n]/, 1)
    return line.length > maxTextLength ? `${line.slice(0, maxTextLength)}...` : line
  }
}
