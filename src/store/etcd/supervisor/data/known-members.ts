import { errorMessage } from '../../../../lib/errors.js'
import type { Logger } from '../../../../lib/telemetry/index.js'
import { readMembers, withPreviousUrls, writeMembers } from './member-file.js'
import type { Renumbering } from '../peers/renumbering.js'
import type { KnownPeer } from '../types.js'

/** `self` is this member's name and advertised peer URL. */
export interface KnownMembersOptions {
  readonly directory: string
  readonly own: { readonly name: string; readonly peerUrl: () => string }
  /** Notified of every change. */
  readonly renumbering: Renumbering
  readonly log: Logger
}

/** The last known members of the cluster, persisted across restarts. */
export class KnownMembers {
  readonly #options: KnownMembersOptions
  #list: readonly KnownPeer[]
  /** Whether the last change failed to persist. */
  #isUnsaved = false

  constructor(options: KnownMembersOptions) {
    this.#options = options
    this.#list = readMembers(options.directory)
    options.renumbering.know(this.#list)
  }

  get list(): readonly KnownPeer[] {
    return this.#list
  }

  /** This member's current and previous peer URLs as known to the cluster, newest first. */
  get ownUrls(): readonly string[] {
    const own = this.#list.find(({ name }) => name === this.#options.own.name)
    return own === undefined ? [] : [...own.peerUrls, ...[...(own.formerUrls ?? [])].reverse()]
  }

  /** Updates the member list and persists it if it changed. */
  remember(members: readonly KnownPeer[]): void {
    const { directory, own, renumbering, log } = this.#options
    const seen = withPreviousUrls(this.#list, members, { name: own.name, peerUrl: own.peerUrl() })
    if (JSON.stringify(seen) === JSON.stringify(this.#list) && !this.#isUnsaved) return
    this.#list = seen
    renumbering.know(seen)
    try {
      writeMembers(directory, seen)
      this.#isUnsaved = false
    } catch (error) {
      if (!this.#isUnsaved) log.warn('failed to persist the list of members; retrying', { reason: errorMessage(error) })
      this.#isUnsaved = true
    }
  }

  /** Clears the list after its file was moved aside with the data. */
  forget(): void {
    this.#list = []
    this.#options.renumbering.know([])
  }
}
